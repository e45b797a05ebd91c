// SPDX-License-Identifier: MIT
/* reach.c - see reach.h */
#include "cli/status/reach.h"
#include "cli/status/dht_notes.h"
#include "cli/status/digest.h"
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/status/wording.h"
#include "os/addresses.h"
#include "os/field.h"

#define ONLY_LOCAL_FILES "nothing syncs, and only the files on this computer can be used"

/* From worst to best.  Most routers block connections to an IPv6 address. */
enum scope { SCOPE_NONE, SCOPE_LOCAL, SCOPE_IPV6, SCOPE_VPN, SCOPE_PUBLIC };

struct best {
	enum scope scope;
	const json_t *member; /* NULL for this device */
	char address[256];
};

static enum scope scope_of(const char *address)
{
	if (!address[0] || nets_is_loopback(address))
		return SCOPE_NONE;
	if (addresses_is_vpn(address))
		return SCOPE_VPN;
	if (nets_is_private(address))
		return SCOPE_LOCAL;
	return address[0] == '[' ? SCOPE_IPV6 : SCOPE_PUBLIC;
}

static void consider(struct best *best, const json_t *member, const char *list)
{
	for (const char *at = list; *(at += strspn(at, ", ")); at += strcspn(at, ", ")) {
		struct best one = {.member = member};

		(void)snprintf(one.address, sizeof(one.address), "%.*s", (int)strcspn(at, ", "),
			       at);
		one.scope = scope_of(one.address);
		if (one.scope > best->scope)
			*best = one;
	}
}

void reach_check_mapping(json_t *problems, const json_t *mapping)
{
	static const char by_hand[] = "Allow UPnP or PCP in the router's settings, or forward the "
				      "port there and set device.public_name.";
	static const char by_vpn[] = "A second NAT, at the provider or in another router, blocks "
				     "connections. Use a VPN or a rented server.";
	static const char *const rows[][3] = {
		{"no_answer", "the router does not answer", by_hand},
		{"refused", "the router refuses", by_hand},
		{"second_nat", "the router is behind a second NAT", by_vpn},
		{"no_address", "the router is offline, or behind a second NAT", by_vpn},
		{"no_router", "this computer has no default gateway", "Check its network."},
		{"not_listening", "the daemon does not listen there", "Check device.listen."}};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		if (!field_is(mapping, "state", rows[k][0]))
			continue;
		json_t *p = problem_add(problems, PROBLEM_PORT_MAPPING,
					"cannot map an IPv4 port on this network: %s", rows[k][1]);

		problem_explain(p, "%s", rows[k][2]);
		fix_offer(p, "To stop trying", FIX_UNMAP_PORT);
	}
}

static void check_removal(json_t *problems, const json_t *mapping)
{
	if (field_is(mapping, "state", "removing"))
		(void)problem_add(problems, PROBLEM_PORT_MAPPING,
				  "%s may still be open: close it in the router's settings",
				  field_text(mapping, "address"));
}

/* Return true if a list has another host of the same /24 as an IPv4 address.  An equal address
 * proves nothing: every computer with Docker has 172.17.0.1. */
static bool has_neighbour(const char *list, const char *address)
{
	const size_t host_len = strcspn(address, ":, ");
	const char *dot = memrchr(address, '.', host_len);

	for (const char *at = list; dot && *(at += strspn(at, ", ")); at += strcspn(at, ", ")) {
		if (strncmp(at, address, host_len + 1) == 0)
			continue;
		if (strncmp(at, address, (size_t)(dot - address) + 1) == 0)
			return true;
	}
	return false;
}

/* Return true if this device is on the network on which it last met a member.  If none answers,
 * they are then switched off or away, and advice would reach the wrong computer. */
static bool is_at_home(const json_t *folder, const json_t *members)
{
	for (const char *at = field_text(folder, "addresses"); *(at += strspn(at, ", "));
	     at += strcspn(at, ", "))
		for (size_t i = 0; i < json_array_size(members); i++)
			if (has_neighbour(field_text(json_array_get(members, i), "addresses"), at))
				return true;
	return false;
}

/* Add the note that nothing syncs from other networks.  It is quiet unless that matters now. */
static json_t *add_local_note(json_t *problems, bool is_cut_off, bool is_home)
{
	json_t *p = problem_add(problems, is_cut_off ? PROBLEM_OUT_OF_REACH : PROBLEM_LOCAL_ONLY,
				"away from home, " ONLY_LOCAL_FILES);

	if (!is_cut_off || is_home)
		digest_make_quiet(p);
	return p;
}

static void advise_address(json_t *p, const struct best *best, const json_t *dht)
{

	problem_explain(p, "No computer with a full copy has a public%s, mapped or VPN address.%s",
			best->scope == SCOPE_IPV6 ? " IPv4" : "",
			best->scope == SCOPE_IPV6
				? " Their IPv6 addresses work only from networks with "
				  "IPv6, and if the router lets connections in."
				: "");
	fix_offer(p, "Use a VPN, or run on a computer with a full copy", FIX_MAP_PORT);
	if (field_is(dht, "state", "off"))
		fix_offer(p, "Or let each computer find the others through BitTorrent", FIX_DHT_ON);
}

static void report_remote(json_t *problems, const struct best *best, bool is_cut_off)
{
	json_t *p =
		problem_add(problems, is_cut_off ? PROBLEM_OUT_OF_REACH : PROBLEM_REMOTE_ADDRESS,
			    "%s %s the %s address %s",
			    best->member ? wording_member(best->member) : "this computer",
			    is_cut_off ? "does not answer at" : "announces",
			    best->scope == SCOPE_VPN ? "VPN" : "public", best->address);

	if (!is_cut_off) {
		problem_fix(p, "To see whether it works, run on another network", "peerfs peers");
		digest_make_quiet(p);
		return;
	}
	problem_explain(p, "It may be switched off or behind a firewall, or %s.",
			best->scope == SCOPE_VPN
				? "the VPN may be down"
				: "its address may have changed. Only a DNS name in its "
				  "device.public_name lets absent computers follow");
	fix_offer(p, "If it has a new address", FIX_ADD_PORT);
}

static bool has_outside_address(const json_t *device)
{
	struct best best = {0};

	consider(&best, NULL, field_text(device, "addresses"));
	consider(&best, NULL, field_text(device, "address")); /* of a working connection */
	return best.scope >= SCOPE_VPN;
}

static bool can_search(const json_t *dht)
{
	json_auto_t *unused = json_array();

	return dht_notes_is_running(dht) && !dht_notes_check_device(unused, dht);
}

static void mark_devices(json_t *folder, const json_t *members)
{
	const bool searches = can_search(json_object_get(folder, "dht"));
	bool is_sought = false;

	for (size_t i = 0; i < json_array_size(members); i++) {
		json_t *member = json_array_get(members, i);
		const bool both_search = searches && field_is(member, "dht", "yes");

		field_set_flag(member, "outside", both_search || has_outside_address(member));
		is_sought |= both_search;
	}
	field_set_flag(folder, "self_outside", is_sought || has_outside_address(folder));
}

static bool stores_for_others(const json_t *member)
{
	return field_flag(member, "keeper") || field_is(member, "role", "helper");
}

/* Return true for a member that is a keeper or a helper, or that can use this device as one. */
static bool is_partner(const json_t *folder, const json_t *member)
{
	if (field_flag(folder, "keeps") || field_is(folder, "role", "helper"))
		return true;
	return stores_for_others(member);
}

/* Return a partner with device.dht, or NULL. */
static const json_t *find_dht_partner(const json_t *folder, const json_t *members)
{
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (field_is(member, "dht", "yes") && is_partner(folder, member))
			return member;
	}
	return NULL;
}

/* Return a partner to name as lacking device.dht, or NULL.  A keeper helps most. */
static const json_t *choose_partner(const json_t *folder, const json_t *members)
{
	const json_t *first = NULL;

	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (stores_for_others(member))
			return member;
		if (!first && is_partner(folder, member))
			first = member;
	}
	return first;
}

/* Explain that the DHT is on here, but on no partner. */
static void advise_half_on(json_t *p, json_t *folder, const json_t *partner)
{
	problem_explain(p, "The DHT is on here, but not on %s.", wording_member(partner));
	problem_fix(p, "Run there", "peerfs config set device.dht yes");
	field_set_text(folder, "dht_missing_on", wording_member(partner));
}

/* Explain why members are not found in the DHT.  Returns true if that needs no other note. */
static bool check_searches(json_t *problems, const json_t *folder, const json_t *members,
			   bool is_cut_off)
{
	const json_t *dht = json_object_get(folder, "dht");

	if (dht_notes_check_program(problems, dht))
		return is_cut_off;
	if (!dht_notes_is_running(dht) || field_flag(folder, "paused"))
		return false;
	return dht_notes_check_members(problems, dht, members, is_cut_off) && is_cut_off;
}

/* Report on a folder in which no keeper has an address that works from other networks. */
static void report_without_address(json_t *problems, json_t *folder, const json_t *members,
				   const struct best *best, bool is_cut_off)
{
	const json_t *dht = json_object_get(folder, "dht");
	const json_t *partner = find_dht_partner(folder, members);

	if (partner && dht_notes_is_running(dht)) {
		if (dht_notes_check_device(problems, dht)) /* Its next network may be better. */
			return;
		digest_make_quiet(problem_add(
			problems, PROBLEM_REMOTE_ADDRESS,
			"away from home, computers are found through the BitTorrent DHT"));
		field_set_text(folder, "outside", is_cut_off ? "unknown" : "yes");
		field_set_flag(folder, "outside_by_dht", true);
		return;
	}
	const json_t *lacking = dht_notes_is_running(dht) ? choose_partner(folder, members) : NULL;
	json_t *p = add_local_note(problems, is_cut_off, is_at_home(folder, members));

	field_set_text(folder, "outside", "no");
	if (lacking)
		advise_half_on(p, folder, lacking);
	else
		advise_address(p, best, dht);
}

void reach_diagnose(json_t *problems, json_t *folder, const json_t *members)
{
	bool is_cut_off = !field_flag(folder, "paused"), has_keeper = field_flag(folder, "keeps");
	bool spans_networks = false;
	struct best best = {0};

	mark_devices(folder, members);
	field_set_text(folder, "outside", "unknown");
	reach_check_mapping(problems,
			    json_object_get(json_object_get(folder, "port_mapping"), "ipv4"));
	check_removal(problems, json_object_get(json_object_get(folder, "port_mapping"), "ipv4"));
	check_removal(problems, json_object_get(json_object_get(folder, "port_mapping"), "ipv6"));
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);

		if (!stores_for_others(member))
			continue;
		consider(&best, member, field_text(member, "addresses"));
		has_keeper |= field_flag(member, "keeper");
		is_cut_off &= !dht_notes_is_reachable(member);
		spans_networks |= scope_of(field_text(member, "address")) >= SCOPE_VPN;
	}
	is_cut_off &= best.member != NULL;
	if (field_flag(folder, "keeps") || field_is(folder, "role", "helper"))
		consider(&best, NULL, field_text(folder, "addresses"));
	if (check_searches(problems, folder, members, is_cut_off))
		return;
	if (!has_keeper || !json_array_size(members))
		return;
	if (best.scope >= SCOPE_VPN) {
		const bool is_silent = is_cut_off && best.member;

		report_remote(problems, &best, is_silent);
		field_set_text(folder, "outside", is_silent ? "unknown" : "yes");
	} else if (spans_networks) {
		field_set_text(folder, "outside", "yes");
	} else if (best.scope != SCOPE_NONE) {
		report_without_address(problems, folder, members, &best, is_cut_off);
	}
}

/* ---- all folders ---- */

static json_t *outside(const char *state, json_t *take_text)
{
	return json_pack("{s:s, s:o}", "state", state, "text", take_text);
}

json_t *reach_sum_up(const json_t *folders)
{
	json_auto_t *cut_off = json_pack("{s:[]}", "folders");
	json_t *names = json_object_get(cut_off, "folders");
	size_t reachable = 0;
	bool needs_dht = false;
	const char *lacking = NULL;

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		reachable += field_is(folder, "outside", "yes");
		needs_dht |= field_flag(folder, "outside_by_dht");
		if (!lacking)
			lacking = json_string_value(json_object_get(folder, "dht_missing_on"));
		if (field_is(folder, "outside", "no"))
			(void)json_array_append(names, json_object_get(folder, "name"));
	}
	if (!json_array_size(names) && !reachable)
		return outside("unknown", json_string(""));
	if (!json_array_size(names) && needs_dht)
		return outside(
			"yes",
			json_string(
				"Away from home, computers are found through the BitTorrent DHT"));
	if (!json_array_size(names))
		return outside("yes", json_string("Away from home, a full copy can be reached"));
	json_t *text = reachable ? digest_prefix(cut_off) : json_string("");

	wording_append(text, "%s on the home network only", reachable ? "syncs" : "Syncs");
	if (lacking)
		wording_append(text, ". Turn on device.dht on %s too", lacking);
	return outside(reachable ? "some" : "no", text);
}
