// SPDX-License-Identifier: MIT
/* folder_methods.c - the control methods that add a folder to this device, and mount it */
#include "daemon/rpc/method.h"

static enum exits on_create(struct asked *a)
{
	return folders_create(a->d, a->name, &a->say);
}

static enum exits on_join(struct asked *a)
{
	struct folders_joining how = {.invitation = method_text(a, "invitation"),
				      .local = a->name,
				      .patient = field_flag(a->parameters, "wait")};
	char name[MEMBER_NAME_MAX + 1] = "";

	if (!how.invitation)
		return method_lacks(a, "invitation");
	enum exits x = folders_join(a->d, &how, name, &a->say);

	if (!x)
		a->result = json_pack("{s:s, s:b}", "name", name, "returned", how.has_returned);
	return x;
}

/* "recover_read_only" is a method of its own, because it cannot destroy data. */
static enum exits on_recover(struct asked *a)
{
	struct folders_recovery how = {.name = a->name,
				       .spool_fd = a->fd,
				       .read_only = strcmp(a->method, "recover_read_only") == 0,
				       .force = field_flag(a->parameters, "force")};
	const char *id = method_text(a, "id");
	uint64_t missing = 0;

	if (!id || !ids_unhex(id, how.id.b, sizeof(how.id.b)))
		return method_lacks(a, "id");
	const enum exits x = folders_recover(a->d, &how, &missing, &a->say);

	a->result = json_pack("{s:I}", "missing", (json_int_t)missing);
	return x;
}

static enum exits on_mount(struct asked *a)
{
	const char *dir = method_text(a, "dir");

	if (!dir)
		return method_lacks(a, "dir");
	json_int_t n = method_integer(a, "connection");

	return folders_mount(a->d, a->name, dir, method_take_fd(a),
			     n > 0 && n < UINT32_MAX ? (unsigned)n : 0, &a->say);
}

static enum exits on_end_mount(struct asked *a)
{

	return folders_end_idle_mount(a->d, a->name, &a->say);
}

static enum exits on_poke(struct asked *a)
{
	char nonce[MOUNT_NONCE_TEXT];
	enum exits x = folders_poke(a->d, a->name, method_take_fd(a), nonce, &a->say);

	if (!x)
		a->result = json_pack("{s:s}", "nonce", nonce);
	return x;
}

const struct method folder_methods[] = {
	{"create", WITH_NAME | AT_ONCE, on_create, KEEPS_DATA},
	{"join", AT_ONCE, on_join, KEEPS_DATA},
	{"recover", WITH_NAME | WITH_FD | AT_ONCE, on_recover, MAY_DESTROY},
	{"recover_read_only", WITH_NAME | WITH_FD | AT_ONCE, on_recover, KEEPS_DATA},
	{"mount", WITH_NAME | WITH_FD | AT_ONCE, on_mount, KEEPS_DATA},
	{"end_mount", WITH_NAME | AT_ONCE, on_end_mount, KEEPS_DATA},
	{"poke", WITH_NAME | WITH_FD | AT_ONCE, on_poke, KEEPS_DATA},
	{0},
};
