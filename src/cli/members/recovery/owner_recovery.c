// SPDX-License-Identifier: MIT
/*
 * owner_recovery.c - choose the members that a recovery with the owner key keeps, and sign the list
 *
 * person/recovery.h has the rules.  A record that arrives while the user answers does not change
 * the list.
 */
#include "cli/members/recovery/owner_recovery.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/status/wording.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "replica/parts/peers/node_net.h"
#include "replica/parts/peers/node_owner.h"
#include "replica/parts/peers/node_people.h"

#define ID_DIGITS_MIN 8
#define FOLDERS_NAMED 4 /* in a question */

struct folders {
	struct owner_recovery *at, *end;
};

struct scope { /* ' in "docs", "pics"', or "" if only one folder is restored */
	char text[FOLDERS_NAMED * (MEMBER_NAME_MAX + 4) + 32];
	size_t folders;
};

static void add_to_scope(struct scope *scope, const struct owner_recovery *r)
{
	const size_t len = strlen(scope->text), room = sizeof(scope->text) - len;

	if (!r->folder[0])
		return;
	if (scope->folders < FOLDERS_NAMED)
		(void)snprintf(scope->text + len, room, "%s\"%s\"", len ? ", " : " in ", r->folder);
	else if (scope->folders == FOLDERS_NAMED)
		(void)snprintf(scope->text + len, room, " and others");
	scope->folders++;
}

/* ---- listing ---- */

/* people may be NULL. */
static void read_persons(struct recovery_folder *folder, const struct people *people)
{
	for (uint32_t k = 0; people && k < folder->count; k++) {
		struct recovery_member *m = &folder->at[k];
		const struct people_label label = roster_people_label_of(people, &m->device);

		if (!label.is_default)
			memcpy(m->person, label.person, sizeof(m->person));
	}
}

enum exits owner_recovery_list(struct owner_recovery *r, struct host *host,
			       const struct device_id *key, const struct device_id *local)
{
	struct device_id source = {{0}};

	assert(!r->members.at && !r->members.count);
	host_lock(host);
	const bool is_connected = node_net_first_peer(host_node(host), &source);
	const struct device_id needed[] = {*key, *local, source};
	const enum err e = recovery_list(node_people_roster(host_node(host)), needed,
					 ARRAY_LEN(needed), &r->members);

	read_persons(&r->members, node_people_get(host_node(host)));
	host_unlock(host);
	if (e)
		return client_fail(EXIT_FAILED, "out of memory");
	const struct recovery_member *survivor = recovery_find(&r->members, &source);

	if (!is_connected)
		return client_fail(EXIT_TIME, "the connection has ended. Run the command again");
	if (!survivor)
		return client_fail(EXIT_REFUSED, "that computer was removed before the folder had "
						 "an owner key. Give the address of another one");
	r->local = *local;
	memcpy(r->survivor, survivor->name, sizeof(r->survivor));
	return EXIT_DONE;
}

void owner_recovery_fini(struct owner_recovery *r)
{
	free(r->members.at);
	*r = (struct owner_recovery){.folder = ""};
}

/* ---- options ---- */

struct id_text {
	char text[2 * sizeof(struct device_id) + 1];
};

static struct id_text id_of(const struct recovery_member *m)
{
	struct id_text id;

	ids_hex(BYTES_OF(m->device.b), id.text);
	return id;
}

static bool is_named(const struct recovery_member *c, struct bytes word)
{
	static const char prefix[] = "id/";

	if (bytes_equal(word, bytes_text(c->name)))
		return true;
	if (word.len > strlen(prefix) && memcmp(word.at, prefix, strlen(prefix)) == 0)
		word = (struct bytes){word.at + strlen(prefix), word.len - strlen(prefix)};
	return word.len >= ID_DIGITS_MIN && bytes_prefix(bytes_text(id_of(c).text), word);
}

/* Find the one device, in any folder, that a word names. */
static enum exits find_named(struct folders all, struct bytes word, struct device_id *ret)
{
	const struct recovery_member *found = NULL;
	const char *text = (const char *)word.at;
	const int len = (int)word.len;

	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		for (uint32_t k = 0; k < r->members.count; k++) {
			const struct recovery_member *c = &r->members.at[k];

			if (!is_named(c, word))
				continue;
			if (found && !device_equal(&found->device, &c->device))
				return client_fail(EXIT_USAGE,
						   "several computers are named \"%.*s\": %.16s "
						   "and %.16s. Give an ID",
						   len, text, id_of(found).text, id_of(c).text);
			found = c;
		}
	}
	if (!found)
		return client_fail(EXIT_NO_SUCH,
				   "there is no computer \"%.*s\" that a recovery could keep", len,
				   text);
	*ret = found->device;
	return EXIT_DONE;
}

static enum exits decide_device(struct folders all, const struct device_id *device, bool keeps)
{
	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		struct recovery_member *c = recovery_find(&r->members, device);

		if (!c)
			continue;
		if (c->is_needed && !keeps)
			return client_fail(EXIT_USAGE, "cannot omit \"%s\": this recovery uses it",
					   c->name);
		c->answer = keeps ? RECOVERY_KEEP : RECOVERY_DROP;
	}
	return EXIT_DONE;
}

static bool belongs_to(const struct recovery_member *c, struct bytes word)
{
	char person[MEMBER_NAME_MAX + 2]; /* A word that is cut off matches no label. */

	(void)snprintf(person, sizeof(person), "%.*s", (int)word.len, (const char *)word.at);
	return c->person[0] && people_record_is_same_person(c->person, person);
}

/* Return true if a word is a person's name, and no device's. */
static bool is_person(struct folders all, struct bytes word)
{
	bool is_found = false;

	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		for (uint32_t k = 0; k < r->members.count; k++) {
			if (is_named(&r->members.at[k], word))
				return false;
			is_found |= belongs_to(&r->members.at[k], word);
		}
	}
	return is_found;
}

/* A computer of hers that was revoked long ago may be a thief's, so only one returns by her name.
 */
static enum exits check_returning(const struct recovery_member *c,
				  const struct recovery_member **earlier)
{
	if (c->is_member)
		return EXIT_DONE;
	if (*earlier && !device_equal(&(*earlier)->device, &c->device))
		return client_fail(
			EXIT_USAGE,
			"%s has several former computers, such as \"%s\" and \"%s\", and "
			"one may have been stolen. Name those that are to return",
			c->person, (*earlier)->name, c->name);
	*earlier = c;
	return EXIT_DONE;
}

static enum exits decide_person(struct folders all, struct bytes word, bool keeps)
{
	const struct recovery_member *returning = NULL;
	enum exits x = EXIT_DONE;

	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		for (uint32_t k = 0; !x && k < r->members.count; k++) {
			const struct recovery_member *c = &r->members.at[k];

			if (!belongs_to(c, word))
				continue;
			x = keeps ? check_returning(c, &returning) : EXIT_DONE;
			if (!x)
				x = decide_device(all, &c->device, keeps);
		}
	}
	return x;
}

static enum exits decide_named(struct folders all, struct bytes word, bool keeps)
{
	struct device_id device;

	if (is_person(all, word))
		return decide_person(all, word, keeps);
	const enum exits x = find_named(all, word, &device);

	return x ? x : decide_device(all, &device, keeps);
}

static enum exits decide_listed(struct folders all, const char *list, bool keeps)
{
	enum exits x = EXIT_DONE;

	while (list && *list && !x) {
		const size_t len = strcspn(list, ",");

		x = decide_named(all, (struct bytes){(const uint8_t *)list, len}, keeps);
		list += len + (list[len] == ',');
	}
	return x;
}

/* ---- questions ---- */

static bool is_undecided(const struct recovery_member *m)
{
	return !m->is_needed && m->answer == RECOVERY_UNASKED;
}

/* Ask about a device once for all folders in which it has this entry's standing. */
static void ask_about(struct folders all, const struct recovery_member asked)
{
	struct scope scope = {.folders = 0};
	enum role role = ROLE_NONE;

	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		const struct recovery_member *c = recovery_find(&r->members, &asked.device);

		if (!c || !is_undecided(c) || c->is_member != asked.is_member)
			continue;
		add_to_scope(&scope, r);
		role = MAX(role, c->role);
	}
	const bool keeps =
		confirm_ask(asked.is_member ? CONFIRM_NO_DEFAULT : CONFIRM_NO,
			    "%s %s (%.16s, %s)%s?", asked.is_member ? "Keep" : "Bring back",
			    asked.name, id_of(&asked).text, role_text(role), scope.text);

	for (struct owner_recovery *r = all.at; r < all.end; r++)
		recovery_answer(&r->members, &asked.device, asked.is_member, keeps);
}

/* Return an undecided present member, or former member, of any folder; or NULL. */
static const struct recovery_member *find_undecided(struct folders all, bool is_member)
{
	for (const struct owner_recovery *r = all.at; r < all.end; r++)
		for (uint32_t k = 0; k < r->members.count; k++)
			if (is_undecided(&r->members.at[k]) &&
			    r->members.at[k].is_member == is_member)
				return &r->members.at[k];
	return NULL;
}

static enum exits ask(struct folders all)
{
	const struct recovery_member *c;

	if (find_undecided(all, true))
		confirm_explain(
			"Answer no for a computer that may be stolen. That also removes any\n"
			"member who has joined without the surviving computer hearing of it.\n"
			"If a computer is only broken, you can keep it, and retire it later.");
	while ((c = find_undecided(all, true)))
		ask_about(all, *c);
	const bool brings_back =
		find_undecided(all, false) && confirm("Bring back a former member?");

	while (brings_back && (c = find_undecided(all, false)))
		ask_about(all, *c);
	if (confirm_has_ended()) /* That reads as "no", which would revoke the members. */
		return client_fail(EXIT_FAILED,
				   "a question was not answered, so no member was changed");
	return EXIT_DONE;
}

enum exits owner_recovery_decide(struct owner_recovery *all, size_t count,
				 const struct owner_choice *choice)
{
	const struct folders folders = {all, all + count};

	if (!choice->with && !choice->without)
		return confirm_is_possible() ? ask(folders) : EXIT_DONE;
	const enum exits x = decide_listed(folders, choice->with, true);

	return x ? x : decide_listed(folders, choice->without, false);
}

json_t *owner_recovery_repeat_drops(const struct owner_recovery *all, size_t count)
{
	json_t *option = json_string("");

	for (const struct owner_recovery *r = all; option && r < all + count; r++) {
		for (uint32_t k = 0; k < r->members.count; k++) {
			struct id_text id = id_of(&r->members.at[k]);

			id.text[16] = '\0';
			if (!recovery_drops(&r->members.at[k]) ||
			    strstr(json_string_value(option), id.text))
				continue;
			wording_append(option, "%s%s",
				       json_string_length(option) ? "," : " --without ", id.text);
		}
	}
	return option;
}

/* ---- signing ---- */

void owner_recovery_show(const struct owner_recovery *r)
{
	json_auto_t *names = json_string("");
	struct scope scope = {.folders = 0};

	if (!recovery_needs_list(&r->members))
		return;
	for (uint32_t k = 0; k < r->members.count; k++) {
		const struct recovery_member *m = &r->members.at[k];

		if (recovery_keeps(m) && !m->is_key && !device_equal(&m->device, &r->local))
			wording_append(names, "%s, ", m->name);
	}
	add_to_scope(&scope, r);
	output_say("only these will be members%s: %sthis computer. Any other is removed, also one "
		   "that %s has not heard of.",
		   scope.text, names ? json_string_value(names) : "", r->survivor);
}

/* Name the members that have become known only after the questions, which the list removes too. */
static void name_latecomers(const struct owner_recovery *r, struct host *host, const char *scope)
{
	host_lock(host);
	const struct roster *roster = node_people_roster(host_node(host));

	for (uint32_t k = 0; k < roster_count(roster); k++) {
		const struct roster_member *m = roster_at(roster, k);

		if (m->role != ROLE_NONE && !recovery_find(&r->members, &m->device))
			output_warn("removing %s%s too, which %s had not heard of. If it belongs "
				    "there, invite it again.",
				    m->name, scope, r->survivor);
	}
	host_unlock(host);
}

enum exits owner_recovery_sign(const struct owner_recovery *r, struct host *host)
{
	const struct recovery_member *const all = r->members.at, *const end =
									 all + r->members.count;
	struct owner_request request = {.action = OWNER_RECOVER};
	struct scope scope = {.folders = 0};
	auto_wr members = {0};

	if (!recovery_needs_list(&r->members))
		return EXIT_DONE;
	for (const struct recovery_member *c = all; c < end; c++)
		if (recovery_keeps(c))
			owner_record_add_member(&members, &c->device, c->role);
	if (members.len > MEMBERS_MAX * OWNER_ENTRY_LEN)
		return client_fail(EXIT_USAGE, "a folder can have at most %d members", MEMBERS_MAX);
	owner_record_sort(&members);
	request.record.members = wr_view(&members);
	enum err e = members.bad ? fail(ERR_NOMEM) : ERR_OK;

	add_to_scope(&scope, r);
	name_latecomers(r, host, scope.text);
	while (!e && !request.is_done)
		e = host_step(host, &(struct event){.kind = EV_OWNER, .owner = &request});
	if (e)
		return client_fail(exits_of(e), "cannot sign the list of members%s: %s", scope.text,
				   err_text(e));
	for (const struct recovery_member *c = all; c < end; c++)
		if (recovery_keeps(c) != c->is_member)
			output_say("%s %s%s", c->is_member ? "revoked" : "brought back", c->name,
				   scope.text);
	return EXIT_DONE;
}

/* ---- delivering ---- */

static bool awaits_list(const struct recovery_member *c, struct host *host)
{
	if (!recovery_keeps(c) || c->is_key)
		return false;
	if (c->is_needed) /* The recovery fails if this computer or the source lacks the list. */
		return false;
	host_lock(host);
	const bool has_list = node_owner_is_in_step(host_node(host), &c->device);

	host_unlock(host);
	return !has_list;
}

/* Count the devices that lack the list.  *ret_last is one of them. */
static uint32_t count_undelivered(const struct owner_recovery *r, struct host *host,
				  const struct recovery_member **ret_last)
{
	uint32_t count = 0;

	if (!recovery_needs_list(&r->members))
		return 0;
	for (uint32_t k = 0; k < r->members.count; k++) {
		if (!awaits_list(&r->members.at[k], host))
			continue;
		*ret_last = &r->members.at[k];
		count++;
	}
	return count;
}

bool owner_recovery_is_delivered(const struct owner_recovery *r, struct host *host)
{
	const struct recovery_member *last;

	return count_undelivered(r, host, &last) == 0;
}

void owner_recovery_report_undelivered(const struct owner_recovery *r, struct host *host)
{
	const struct recovery_member *last;
	const uint32_t count = count_undelivered(r, host, &last);
	struct scope scope = {.folders = 0};

	add_to_scope(&scope, r);
	if (count == 1)
		output_warn("%s has not received the list of members%s. If it is on and does not "
			    "connect, run this command again, with its address after --at.",
			    last->name, scope.text);
	else if (count)
		output_warn("%u computers, such as %s, have not received the list of members%s. If "
			    "one is on and does not connect, run this command again, with its "
			    "address after --at.",
			    count, last->name, scope.text);
}
