// SPDX-License-Identifier: MIT
/* invite_methods.c - the control methods that let others into a folder */
#include "base/cleanup.h"
#include "daemon/rpc/members/date_methods.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/person_view.h"
#include "replica/parts/peers/node_people.h"

#define SECONDS_MAX (INT32_MAX * (json_int_t)2)

static bool parse_member_role(const char *text, enum role *ret)
{
	return text && role_parse(text, ret) && *ret != ROLE_NONE;
}

static enum exits on_invite(struct asked *a)
{
	const char *role_name = method_text(a, "role"), *person = method_text(a, "person");
	json_int_t seconds = method_integer(a, "seconds");
	json_int_t uses = method_integer(a, "uses");
	char text[INVITATION_TEXT_MAX];
	enum role role;

	if (!parse_member_role(role_name, &role))
		return folders_failed(&a->say, EXIT_USAGE,
				      "the role must be helper, reader, writer or admin");
	if (seconds <= 0 || seconds > SECONDS_MAX)
		return method_lacks(a, "seconds");
	if (uses < 0 || uses > MEMBERS_MAX)
		return method_lacks(a, "uses");
	if (person && !member_name_ok(bytes_text(person)))
		return method_lacks(a, "person");
	int64_t until_ms;
	enum exits x = date_methods_read_terms(a, role, &until_ms);

	if (x)
		return x;
	const struct loop_terms terms = {.role = role,
					 .until_ms = until_ms,
					 .seconds = seconds,
					 .uses = uses ? (uint32_t)uses : 1,
					 .person = person,
					 .is_local = field_flag(a->parameters, "local")};

	x = folders_invite(a->d, a->name, &terms, text, &a->say);
	if (x)
		return x;
	if (person) /* The next .env file must already stay here. */
		person_view_refresh(a->d);
	a->result = json_pack("{s:s}", "invitation", text);
	return EXIT_DONE;
}

static enum exits on_invitations(struct asked *a)
{
	a->result = json_pack("{s:s}", "name", a->folder->name);
	if (!people_status_add_access(a->folder, NULL, a->result))
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	return EXIT_DONE;
}

/* Append the terms of the open invitations whose tokens have a prefix.  Expired ones are included,
 * because another admin's clock may differ. */
static bool collect_open(struct host *h, struct bytes prefix, struct wr *list)
{
	const struct people_invitation *i;

	host_lock(h);
	const struct people *people = node_people_get(host_node(h));

	for (uint32_t k = 0; people && (i = roster_people_invitation_at(people, k)); k++)
		if (i->bar == BAR_NONE && bytes_prefix(BYTES_OF(i->terms.id.b), prefix))
			wr_raw(list, &i->terms, sizeof(i->terms));
	host_unlock(h);
	return people && !list->bad;
}

static enum exits cancel_recorded(struct asked *a, struct bytes prefix, uint64_t *count)
{
	const int64_t now_ms = host_wall_ms(a->folder->host);
	auto_wr list = {0};

	if (!collect_open(a->folder->host, prefix, &list))
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	const struct people_record *terms = (const void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*terms); k++) {
		const struct people_record record = {.action = PEOPLE_CANCEL, .id = terms[k].id};
		struct event ev = {.kind = EV_INVITE, .invite.record = &record};
		struct folder_id id;
		const enum exits x = folders_step(a->d, a->name, &ev, &id, &a->say);

		if (x)
			return x;
		*count += now_ms <= terms[k].expires_ms;
	}
	return EXIT_DONE;
}

static enum exits answer_cancelled(struct asked *a, uint64_t count)
{
	const enum exits x = on_invitations(a);

	field_set_number(a->result, "revoked", count);
	return x;
}

/* Cancel one invitation, or all if only is NULL.  That includes this device's unrecorded ones. */
static enum exits cancel(struct asked *a, const struct invitation *only)
{
	struct event ev = {.kind = EV_INVITE, .invite.revoke = true};
	struct hash token = {{0}};
	struct folder_id id;

	if (only) {
		memcpy(ev.invite.secret, only->secret, sizeof(only->secret));
		hash_blake(BYTES_OF(only->secret), &token);
	}
	enum exits x = folders_step(a->d, a->name, &ev, &id, &a->say);
	uint64_t count = ev.invite.revoked;

	if (x)
		return x;
	x = cancel_recorded(a, (struct bytes){token.b, only ? HASH_LEN : 0}, &count);
	/* These methods have always succeeded on any member.  The answer lists what is left. */
	return x && x != EXIT_REFUSED ? x : answer_cancelled(a, count);
}

static enum exits cancel_by_id(struct asked *a, const char *text)
{
	uint8_t id[PEOPLE_STATUS_ID_BYTES];
	uint64_t count = 0;
	const enum exits x = ids_unhex(text, id, sizeof(id))
				     ? cancel_recorded(a, BYTES_OF(id), &count)
				     : EXIT_DONE;

	return x ? x : answer_cancelled(a, count);
}

static enum exits on_uninvite(struct asked *a)
{
	return cancel(a, NULL);
}

static enum exits on_uninvite_one(struct asked *a)
{
	const char *text = method_text(a, "invitation");
	struct invitation i;

	if (method_text(a, "id"))
		return cancel_by_id(a, method_text(a, "id"));
	return !text || invitation_parse(text, &i) ? method_lacks(a, "invitation") : cancel(a, &i);
}

static enum exits on_sheet(struct asked *a)
{
	struct event ev = {.kind = EV_ADMIT, .member.what = MEMBER_ADD};
	const char *key = method_text(a, "key");
	char digits[2 * HASH_LEN + 1], sheet[MEMBER_NAME_MAX + 1];
	struct folder_id id;

	if (!key || !ids_unhex(key, ev.member.subject.b, sizeof(ev.member.subject.b)))
		return method_lacks(a, "key");
	enum exits x = folders_step(a->d, a->name, &ev, &id, &a->say);

	if (x)
		return x;
	ids_hex(BYTES_OF(id.b), digits);
	member_sheet_name(&ev.member.subject, sheet);
	a->result = json_pack("{s:s, s:s}", "id", digits, "name", sheet);
	return EXIT_DONE;
}

const struct method invite_methods[] = {
	{"invite", WITH_NAME | AT_ONCE, on_invite, KEEPS_DATA},
	{"invite_for", WITH_NAME | AT_ONCE, on_invite, KEEPS_DATA},
	{"invite_until", WITH_NAME | AT_ONCE, on_invite, KEEPS_DATA},
	{"invitations", BY_NAME | AT_ONCE, on_invitations, KEEPS_DATA},
	{"uninvite", BY_NAME | AT_ONCE, on_uninvite, KEEPS_DATA},
	{"uninvite_one", BY_NAME | AT_ONCE, on_uninvite_one, KEEPS_DATA},
	{"sheet", WITH_NAME | AT_ONCE, on_sheet, KEEPS_DATA},
	{0},
};
