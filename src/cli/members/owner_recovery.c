// SPDX-License-Identifier: MIT
/*
 * owner_recovery.c - choose the members that a recovery with the owner key keeps, and sign the list
 *
 * The list starts as the present members.  This computer and the device that has supplied the
 * roster are always on it, because a thief may have revoked both.  A record that arrives while the
 * user answers does not change the list.
 */
#include "cli/members/owner_recovery.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "replica/parts/peers/node_net.h"
#include "replica/parts/peers/node_owner.h"
#include "replica/parts/peers/node_people.h"

#define ID_DIGITS_MIN 8
#define FOLDERS_NAMED 4 /* in a question */

struct owner_candidate {
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1], id[2 * sizeof(struct device_id) + 1];
	enum role role; /* that it has if it is kept */
	bool is_member, is_kept;
	bool is_key; /* a recovery key, which never connects */
	bool is_needed; /* the recovery cannot do without it */
	bool is_decided;
};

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

static struct owner_candidate candidate_of(const struct roster *roster,
					   const struct roster_member *m, bool is_needed)
{
	struct owner_candidate c = {.device = m->device, .is_member = m->role != ROLE_NONE};

	memcpy(c.name, m->name, sizeof(c.name));
	ids_hex(BYTES_OF(m->device.b), c.id);
	c.role = c.is_member ? m->role : roster_owner_restorable_role(roster, &m->device);
	c.is_key = m->sheet;
	c.is_needed = c.is_decided = is_needed;
	c.is_kept = c.is_member || is_needed;
	return c;
}

enum exits owner_recovery_list(struct owner_recovery *r, struct host *host,
			       const struct device_id *key, const struct device_id *local)
{
	struct device_id source = {{0}};

	assert(!r->at && !r->count);
	host_lock(host);
	const struct roster *roster = node_people_roster(host_node(host));
	const bool is_connected = node_net_first_peer(host_node(host), &source);
	const bool can_return = roster_role(roster, &source) != ROLE_NONE ||
				roster_owner_restorable_role(roster, &source) != ROLE_NONE;

	r->at = calloc(roster_count(roster), sizeof(*r->at));
	for (uint32_t k = 0; r->at && k < roster_count(roster); k++) {
		const struct roster_member *m = roster_at(roster, k);
		const bool is_needed = device_equal(&m->device, key) ||
				       device_equal(&m->device, local) ||
				       device_equal(&m->device, &source);

		r->at[r->count] = candidate_of(roster, m, is_needed);
		r->count += r->at[r->count].role != ROLE_NONE;
	}
	host_unlock(host);
	if (!r->at)
		return client_fail(EXIT_FAILED, "out of memory");
	if (!is_connected)
		return client_fail(EXIT_TIME, "the connection has ended. Run the command again");
	if (!can_return)
		return client_fail(
			EXIT_REFUSED,
			"that device was removed before the folder had an owner key. Give "
			"the address of another one");
	return EXIT_DONE;
}

void owner_recovery_fini(struct owner_recovery *r)
{
	free(r->at);
	*r = (struct owner_recovery){.at = NULL};
}

/* ---- options ---- */

static bool is_named(const struct owner_candidate *c, struct bytes word)
{
	static const char prefix[] = "id/";

	if (bytes_equal(word, bytes_text(c->name)))
		return true;
	if (word.len > strlen(prefix) && memcmp(word.at, prefix, strlen(prefix)) == 0)
		word = (struct bytes){word.at + strlen(prefix), word.len - strlen(prefix)};
	return word.len >= ID_DIGITS_MIN && word.len <= strlen(c->id) &&
	       memcmp(word.at, c->id, word.len) == 0;
}

/* Find the one device, in any folder, that a word names. */
static enum exits find_named(struct folders all, struct bytes word, struct device_id *ret)
{
	const struct owner_candidate *found = NULL;
	const char *text = (const char *)word.at;
	const int len = (int)word.len;

	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		for (uint32_t k = 0; k < r->count; k++) {
			if (!is_named(&r->at[k], word))
				continue;
			if (found && !device_equal(&found->device, &r->at[k].device))
				return client_fail(EXIT_USAGE,
						   "several devices are named \"%.*s\": %.16s and "
						   "%.16s. Give an ID",
						   len, text, found->id, r->at[k].id);
			found = &r->at[k];
		}
	}
	if (!found)
		return client_fail(EXIT_NO_SUCH,
				   "there is no device \"%.*s\" that a recovery could keep", len,
				   text);
	*ret = found->device;
	return EXIT_DONE;
}

static struct owner_candidate *find(const struct owner_recovery *r, const struct device_id *device)
{
	for (uint32_t k = 0; k < r->count; k++)
		if (device_equal(&r->at[k].device, device))
			return &r->at[k];
	return NULL;
}

static enum exits decide_named(struct folders all, struct bytes word, bool keeps)
{
	struct device_id device;
	const enum exits x = find_named(all, word, &device);

	for (const struct owner_recovery *r = all.at; !x && r < all.end; r++) {
		struct owner_candidate *c = find(r, &device);

		if (!c)
			continue;
		if (c->is_needed && !keeps)
			return client_fail(EXIT_USAGE, "cannot omit \"%s\": this recovery uses it",
					   c->name);
		c->is_kept = keeps;
		c->is_decided = true;
	}
	return x;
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

/* Ask about a device once for all folders in which it has this candidate's standing. */
static void ask_about(struct folders all, const struct owner_candidate asked)
{
	struct scope scope = {.folders = 0};
	enum role role = ROLE_NONE;

	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		const struct owner_candidate *c = find(r, &asked.device);

		if (!c || c->is_decided || c->is_member != asked.is_member)
			continue;
		add_to_scope(&scope, r);
		role = MAX(role, c->role);
	}
	const bool keeps =
		confirm_ask(asked.is_member ? CONFIRM_NO_DEFAULT : CONFIRM_NO,
			    "%s %s (%.16s, %s)%s?", asked.is_member ? "Keep" : "Bring back",
			    asked.name, asked.id, role_text(role), scope.text);

	for (const struct owner_recovery *r = all.at; r < all.end; r++) {
		struct owner_candidate *c = find(r, &asked.device);

		/* A no also settles the folders that the device has left. */
		if (!c || c->is_decided || (keeps && c->is_member != asked.is_member))
			continue;
		c->is_kept = keeps;
		c->is_decided = true;
	}
}

/* Return an undecided present member, or former member, of any folder; or NULL. */
static const struct owner_candidate *find_undecided(struct folders all, bool is_member)
{
	for (const struct owner_recovery *r = all.at; r < all.end; r++)
		for (uint32_t k = 0; k < r->count; k++)
			if (!r->at[k].is_decided && r->at[k].is_member == is_member)
				return &r->at[k];
	return NULL;
}

static enum exits ask(struct folders all)
{
	const struct owner_candidate *c;

	clearerr(stdin); /* The words may have ended with Ctrl-D. */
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

/* ---- signing ---- */

enum exits owner_recovery_sign(const struct owner_recovery *r, struct host *host)
{
	struct owner_request request = {.action = OWNER_RECOVER};
	struct scope scope = {.folders = 0};
	auto_wr members = {0};

	for (const struct owner_candidate *c = r->at; c < r->at + r->count; c++)
		if (c->is_kept)
			owner_record_add_member(&members, &c->device, c->role);
	if (members.len > MEMBERS_MAX * OWNER_ENTRY_LEN)
		return client_fail(EXIT_USAGE, "a folder can have at most %d members", MEMBERS_MAX);
	owner_record_sort(&members);
	request.record.members = wr_view(&members);
	enum err e = members.bad ? fail(ERR_NOMEM) : ERR_OK;

	while (!e && !request.is_done)
		e = host_step(host, &(struct event){.kind = EV_OWNER, .owner = &request});
	add_to_scope(&scope, r);
	if (e)
		return client_fail(exits_of(e), "cannot sign the list of members%s: %s", scope.text,
				   err_text(e));
	for (const struct owner_candidate *c = r->at; c < r->at + r->count; c++)
		if (c->is_kept != c->is_member)
			output_say("%s %s%s", c->is_kept ? "brought back" : "revoked", c->name,
				   scope.text);
	return EXIT_DONE;
}

/* ---- delivering ---- */

static bool changes_members(const struct owner_recovery *r)
{
	for (const struct owner_candidate *c = r->at; c < r->at + r->count; c++)
		if (c->is_kept != c->is_member)
			return true;
	return false;
}

static bool awaits_list(const struct owner_candidate *c, struct host *host)
{
	if (!c->is_kept || c->is_key)
		return false;
	if (c->is_needed) /* The recovery fails if this computer or the source lacks the list. */
		return false;
	host_lock(host);
	const bool has_list = node_owner_is_in_step(host_node(host), &c->device);

	host_unlock(host);
	return !has_list;
}

/* Count the devices that lack a list which changes the members.  *ret_last is one of them. */
static uint32_t count_undelivered(const struct owner_recovery *r, struct host *host,
				  const struct owner_candidate **ret_last)
{
	uint32_t count = 0;

	if (!changes_members(r))
		return 0;
	for (const struct owner_candidate *c = r->at; c < r->at + r->count; c++) {
		if (!awaits_list(c, host))
			continue;
		*ret_last = c;
		count++;
	}
	return count;
}

bool owner_recovery_is_delivered(const struct owner_recovery *r, struct host *host)
{
	const struct owner_candidate *last;

	return count_undelivered(r, host, &last) == 0;
}

void owner_recovery_report_undelivered(const struct owner_recovery *r, struct host *host)
{
	const struct owner_candidate *last;
	const uint32_t count = count_undelivered(r, host, &last);
	struct scope scope = {.folders = 0};

	add_to_scope(&scope, r);
	if (count == 1)
		output_warn("%s has not received the list of members%s. If it is on and does not "
			    "connect, run this command again, with its address after --at.",
			    last->name, scope.text);
	else if (count)
		output_warn("%u devices, such as %s, have not received the list of members%s. If "
			    "one is on and does not connect, run this command again, with its "
			    "address after --at.",
			    count, last->name, scope.text);
}
