// SPDX-License-Identifier: MIT
/* dht_notes.c - see dht_notes.h.  The daemon names each cause, and this module only words it. */
#include "cli/status/dht_notes.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "codec/reach_protocol.h"
#include "os/field.h"
#include "os/program.h"

#define CANNOT_SEARCH "cannot find computers away from home: "
#define OTHER_WAYS "Use another network, or a VPN."
#define MAP_PORT                                                                                   \
	.label = "Or run on a computer with a full copy",                                          \
	.command = "peerfs config set device.port_mapping yes"
#define LOOK_AGAIN .label = "To see whether it has connected", .command = "peerfs peers"
#define TURN_ON "peerfs config set device.dht yes"

static const struct cause {
	const char *id; /* the member's key "search" */
	const char *text, *detail;
	bool is_online; /* The member is known to be running. */
	const char *label, *command;
} causes[] = {
	{.id = "searching",
	 .text = "still searching the DHT",
	 .detail = "That can take a minute.",
	 LOOK_AGAIN},
	{.id = "declined",
	 .text = "the DHT was off there at the last contact",
	 .detail = "Its user has declined, or its peerfs is older. After turning it on, the two "
		   "computers must connect once in another way, such as at home.",
	 .label = "Run there",
	 .command = TURN_ON},
	{.id = "undecided",
	 .text = "the DHT is not known to be turned on there",
	 .detail = "It is found once that is done, also away from home.",
	 .label = "Run there",
	 .command = TURN_ON},
	{.id = "declined_here",
	 .text = "it does not search for this computer",
	 .detail = "The DHT was turned off here at the last contact. The two computers must "
		   "connect once in another way, such as at home.",
	 LOOK_AGAIN},
	{.id = "no_answer",
	 .text = "no answer in the DHT",
	 .detail = "It may be switched off or asleep, its network may block UDP, or one of the two "
		   "computers may have a wrong date.",
	 .label = "If it is running, run there",
	 .command = "peerfs doctor"},
	{.id = "no_path",
	 .text = "it answers in the DHT, but a router or firewall blocks the connection",
	 .detail = OTHER_WAYS,
	 .is_online = true,
	 MAP_PORT},
	{.id = "both_symmetric",
	 .text = "both networks have a symmetric NAT",
	 .detail = OTHER_WAYS,
	 .is_online = true,
	 MAP_PORT},
	{.id = "wrong_clock",
	 .text = "the clock of one of the two computers is wrong",
	 .is_online = true,
	 .label = "Run on both",
	 .command = "timedatectl set-ntp true"},
};

bool dht_notes_is_running(const json_t *dht)
{
	if (!dht)
		return false;
	if (field_is(dht, "state", "off"))
		return false;
	if (field_is(dht, "state", "no_program"))
		return false;
	return !field_is(dht, "state", "other_version");
}

bool dht_notes_check_program(json_t *problems, const json_t *dht)
{
	char path[PATHS_MAX];

	if (!dht || field_is(dht, "state", "off"))
		return false;
	if (dht_notes_is_running(dht))
		return false;
	if (!program_find(REACH_PROGRAM, path)) {
		problem_fix(problem_add(problems, PROBLEM_DHT_PROGRAM,
					CANNOT_SEARCH REACH_PROGRAM " is not installed"),
			    "Install the package " REACH_PROGRAM ", and run",
			    "peerfs daemon restart");
		return true;
	}
	json_t *p = problem_add(problems, PROBLEM_DHT_PROGRAM, CANNOT_SEARCH REACH_PROGRAM " %s",
				field_is(dht, "state", "no_program") ? "is not running"
								     : "is of another version");

	fix_offer(p, "Run", FIX_RESTART);
	return true;
}

bool dht_notes_check_device(json_t *problems, const json_t *dht)
{
	static const char *const rows[][3] = {
		{"no_network", "this computer has no IPv4 route to the internet",
		 "Check its network. The DHT does not work over IPv6 alone."},
		{"no_names", "the names of the first DHT nodes cannot be looked up",
		 "If this network has a login page, open it in a browser. Otherwise check its name "
		 "server, and device.dht_nodes."},
		{"udp_blocked",
		 "no DHT node answers, so this network probably blocks UDP or has a login page",
		 OTHER_WAYS}};

	if (field_flag(dht, "wrong_clock")) {
		problem_fix(problem_add(problems, PROBLEM_DHT_BLOCKED,
					CANNOT_SEARCH "the clock of this computer is wrong"),
			    "Run", "timedatectl set-ntp true");
		return true;
	}
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		if (!field_is(dht, "state", rows[k][0]))
			continue;
		json_t *p =
			problem_add(problems, PROBLEM_DHT_BLOCKED, CANNOT_SEARCH "%s", rows[k][1]);

		problem_explain(p, "%s", rows[k][2]);
		problem_fix(p, "To test it again", "peerfs doctor");
		return true;
	}
	return false;
}

bool dht_notes_is_reachable(const json_t *member)
{
	if (!field_flag(member, "connected"))
		return wording_is_reachable(member);
	return !dht_notes_describe(member) || field_is(member, "search", "searching");
}

static bool is_worth_a_note(const struct cause *cause, const json_t *member, bool is_cut_off)
{
	if (!field_is(member, "search", cause->id))
		return false;
	if (dht_notes_is_reachable(member))
		return false;
	if (cause->is_online)
		return true;
	if (!is_cut_off) /* The member is probably just switched off. */
		return false;
	return field_flag(member, "keeper") || field_is(member, "role", "helper");
}

/* Add one note for all members that have a cause. */
static bool check_cause(json_t *problems, const struct cause *cause, const json_t *members,
			bool is_cut_off)
{
	json_auto_t *names = json_string("");

	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (is_worth_a_note(cause, member, is_cut_off))
			wording_append(names, "%s%s", json_string_length(names) ? ", " : "",
				       wording_member(member));
	}
	if (!json_string_length(names))
		return false;
	json_t *p = problem_add(problems, PROBLEM_OUT_OF_REACH, "cannot reach %s: %s",
				json_string_value(names), cause->text);

	if (cause->detail)
		problem_explain(p, "%s", cause->detail);
	problem_fix(p, cause->label, "%s", cause->command);
	return true;
}

bool dht_notes_check_members(json_t *problems, const json_t *dht, const json_t *members,
			     bool is_cut_off)
{
	json_auto_t *unused = json_array();
	bool has_note = false;

	/* This device's own trouble explains all searches.  At home it does no harm. */
	if (dht_notes_check_device(is_cut_off ? problems : unused, dht))
		return is_cut_off;
	for (size_t k = 0; k < ARRAY_LEN(causes); k++)
		has_note |= check_cause(problems, &causes[k], members, is_cut_off);
	return has_note;
}

const char *dht_notes_describe(const json_t *member)
{
	if (field_is(member, "search", "this_device"))
		return "this computer cannot search the DHT. Run: peerfs doctor";
	for (size_t k = 0; k < ARRAY_LEN(causes); k++)
		if (field_is(member, "search", causes[k].id))
			return causes[k].text;
	return NULL;
}
