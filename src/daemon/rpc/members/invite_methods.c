// SPDX-License-Identifier: MIT
/* invite_methods.c - the control methods that let others into a folder */
#include "daemon/rpc/method.h"

static enum exits on_invite(struct asked *a)
{
	const char *role_name = method_text(a, "role");
	json_int_t seconds = method_integer(a, "seconds");
	json_int_t uses = method_integer(a, "uses");
	char text[INVITATION_TEXT_MAX];
	enum role role;

	if (!role_name || !role_parse(role_name, &role) || role == ROLE_NONE || seconds <= 0)
		return folders_failed(&a->say, EXIT_USAGE,
				      "the role must be helper, reader, writer or admin");
	if (uses < 0 || uses > MEMBERS_MAX || seconds > INT32_MAX * (json_int_t)2)
		return method_lacks(a, "uses or seconds");
	const struct loop_terms terms = {role, seconds, uses ? (uint32_t)uses : 1};
	enum exits x = folders_invite(a->d, a->name, &terms, text, &a->say);

	if (!x)
		a->result = json_pack("{s:s}", "invitation", text);
	return x;
}

/* Cancel one invitation, or all if only is NULL. */
static enum exits cancel(struct asked *a, const struct invitation *only)
{
	struct event ev = {.kind = EV_INVITE, .invite.revoke = true};
	struct folder_id id;

	if (only)
		memcpy(ev.invite.secret, only->secret, sizeof(only->secret));
	enum exits x = folders_step(a->d, a->name, &ev, &id, &a->say);

	a->result = json_pack("{s:I}", "revoked", (json_int_t)ev.invite.revoked);
	return x;
}

static enum exits on_uninvite(struct asked *a)
{
	return cancel(a, NULL);
}

/* This is no parameter of "uninvite", because an older daemon would ignore it and cancel all. */
static enum exits on_uninvite_one(struct asked *a)
{
	const char *text = method_text(a, "invitation");
	struct invitation i;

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
	{"invite", WITH_NAME, on_invite, KEEPS_DATA},
	{"uninvite", WITH_NAME, on_uninvite, KEEPS_DATA},
	{"uninvite_one", WITH_NAME, on_uninvite_one, KEEPS_DATA},
	{"sheet", WITH_NAME, on_sheet, KEEPS_DATA},
	{0},
};
