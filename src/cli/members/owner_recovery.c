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

struct candidate {
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1], id[2 * sizeof(struct device_id) + 1];
	enum role role; /* that it has if it is kept */
	bool is_member, is_kept;
	bool is_needed; /* the recovery cannot do without it */
	bool is_decided;
};

struct candidates {
	struct candidate *at;
	uint32_t count;
};

static struct candidate candidate_of(const struct owner_recovery *r, const struct roster *roster,
				     const struct roster_member *m, const struct device_id *source)
{
	struct candidate c = {.device = m->device, .is_member = m->role != ROLE_NONE};

	memcpy(c.name, m->name, sizeof(c.name));
	ids_hex(BYTES_OF(m->device.b), c.id);
	c.role = c.is_member ? m->role : roster_owner_restorable_role(roster, &m->device);
	c.is_needed = device_equal(&c.device, &r->key) || device_equal(&c.device, &r->local) ||
		      device_equal(&c.device, source);
	c.is_kept = c.is_member || c.is_needed;
	c.is_decided = c.is_needed;
	return c;
}

static enum exits list_candidates(const struct owner_recovery *r, struct candidates *ret)
{
	struct device_id source = {{0}};

	host_lock(r->host);
	const struct roster *roster = node_people_roster(host_node(r->host));
	const bool is_connected = node_net_first_peer(host_node(r->host), &source);
	const bool can_return = roster_role(roster, &source) != ROLE_NONE ||
				roster_owner_restorable_role(roster, &source) != ROLE_NONE;

	ret->at = calloc(roster_count(roster), sizeof(*ret->at));
	for (uint32_t k = 0; ret->at && k < roster_count(roster); k++) {
		ret->at[ret->count] = candidate_of(r, roster, roster_at(roster, k), &source);
		ret->count += ret->at[ret->count].role != ROLE_NONE;
	}
	host_unlock(r->host);
	if (!ret->at)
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

static bool is_named(const struct candidate *c, struct bytes word)
{
	static const char prefix[] = "id/";

	if (bytes_equal(word, bytes_text(c->name)))
		return true;
	if (word.len > strlen(prefix) && memcmp(word.at, prefix, strlen(prefix)) == 0)
		word = (struct bytes){word.at + strlen(prefix), word.len - strlen(prefix)};
	return word.len >= ID_DIGITS_MIN && word.len <= strlen(c->id) &&
	       memcmp(word.at, c->id, word.len) == 0;
}

static enum exits decide_named(const struct owner_recovery *r, const struct candidates *all,
			       struct bytes word, bool keeps)
{
	const int len = (int)word.len;
	const char *text = (const char *)word.at;
	struct candidate *found = NULL;

	for (struct candidate *c = all->at; c < all->at + all->count; c++) {
		if (!is_named(c, word))
			continue;
		if (found)
			return client_fail(EXIT_USAGE,
					   "several devices are named \"%.*s\": %.16s and %.16s. "
					   "Give an ID",
					   len, text, found->id, c->id);
		found = c;
	}
	if (!found)
		return r->ignores_unknown ? EXIT_DONE
					  : client_fail(EXIT_NO_SUCH,
							"the folder has no device \"%.*s\" that a "
							"recovery could keep",
							len, text);
	if (found->is_needed && !keeps)
		return client_fail(EXIT_USAGE, "cannot omit \"%.*s\": this recovery uses it", len,
				   text);
	found->is_kept = keeps;
	found->is_decided = true;
	return EXIT_DONE;
}

static enum exits decide_listed(const struct owner_recovery *r, const struct candidates *all,
				const char *list, bool keeps)
{
	enum exits x = EXIT_DONE;

	while (list && *list && !x) {
		const size_t len = strcspn(list, ",");

		x = decide_named(r, all, (struct bytes){(const uint8_t *)list, len}, keeps);
		list += len + (list[len] == ',');
	}
	return x;
}

static void ask(const struct owner_recovery *r, const struct candidates *all)
{
	bool has_former = false;

	for (struct candidate *c = all->at; c < all->at + all->count; c++) {
		has_former |= !c->is_member && !c->is_decided;
		if (c->is_member && !c->is_decided)
			c->is_kept = confirm_ask(CONFIRM_NO_DEFAULT, "Keep %s (%.16s, %s)%s?",
						 c->name, c->id, role_text(c->role), r->scope);
	}
	if (!has_former || !confirm("Bring back a former member%s?", r->scope))
		return;
	for (struct candidate *c = all->at; c < all->at + all->count; c++)
		if (!c->is_member && !c->is_decided)
			c->is_kept = confirm("Bring back %s (%.16s, %s)%s?", c->name, c->id,
					     role_text(c->role), r->scope);
}

static enum exits sign(const struct owner_recovery *r, const struct candidates *all)
{
	struct owner_request request = {.action = OWNER_RECOVER};
	auto_wr members = {0};

	for (const struct candidate *c = all->at; c < all->at + all->count; c++)
		if (c->is_kept)
			owner_record_add_member(&members, &c->device, c->role);
	if (members.len > MEMBERS_MAX * OWNER_ENTRY_LEN)
		return client_fail(EXIT_USAGE, "a folder can have at most %d members", MEMBERS_MAX);
	owner_record_sort(&members);
	request.record.members = wr_view(&members);
	enum err e = members.bad ? fail(ERR_NOMEM) : ERR_OK;

	while (!e && !request.is_done)
		e = host_step(r->host, &(struct event){.kind = EV_OWNER, .owner = &request});
	if (e)
		return client_fail(exits_of(e), "cannot sign the list of members: %s", err_text(e));
	for (const struct candidate *c = all->at; c < all->at + all->count; c++)
		if (c->is_kept != c->is_member)
			output_say("%s %s%s", c->is_kept ? "brought back" : "revoked", c->name,
				   r->scope);
	return EXIT_DONE;
}

static bool needs_questions(const struct owner_recovery *r)
{
	if (r->choice.with || r->choice.without) /* The options have decided. */
		return false;
	return confirm_is_possible();
}

static enum exits decide(const struct owner_recovery *r, const struct candidates *all)
{
	enum exits x = decide_listed(r, all, r->choice.with, true);

	if (!x)
		x = decide_listed(r, all, r->choice.without, false);
	if (x)
		return x;
	clearerr(stdin); /* The words may have ended with Ctrl-D. */
	*r->is_asking = true; /* before the check, so that no interrupt is missed */
	if (!*r->is_interrupted && needs_questions(r))
		ask(r, all);
	*r->is_asking = false;
	if (feof(stdin) || ferror(stdin)) /* That reads as "no", which would revoke the members. */
		return client_fail(EXIT_FAILED,
				   "a question was not answered, so no member was changed%s",
				   r->scope);
	return *r->is_interrupted ? EXIT_FAILED : EXIT_DONE;
}

enum exits owner_recovery_run(const struct owner_recovery *r)
{
	struct candidates all = {NULL, 0};
	enum exits x = list_candidates(r, &all);

	if (!x)
		x = decide(r, &all);
	if (!x)
		x = sign(r, &all);
	free(all.at);
	return x;
}
