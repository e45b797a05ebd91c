// SPDX-License-Identifier: MIT
/* rename.c - see rename.h */
#include "cli/members/rename.h"
#include "cli/client/client.h"
#include "cli/client/settings.h"
#include "cli/term/output.h"
#include "codec/member.h"

/* Check one entry of the answer to "peers". */
static enum exits check_member(json_t *member, const char *name, enum exits code)
{
	const char *folder, *shown, *role;
	int self;

	if (json_unpack(member, "{s:s, s:s, s:s, s:b}", "folder", &folder, "name", &shown, "role",
			&role, "self", &self) ||
	    strcmp(role, role_text(ROLE_NONE)) == 0)
		return EXIT_DONE;
	const bool has_name = strcmp(shown, name) == 0;

	if (!self && has_name)
		output_warn(
			"another member of \"%s\" is also called \"%s\". Commands will need an ID "
			"to tell the two apart",
			folder, name);
	if (!self || has_name)
		return EXIT_DONE;
	return client_fail(
		code,
		"cannot rename this computer in \"%s\": it was renamed too often, or the store or "
		"the member list is full. To keep the old name, run: peerfs rename %s",
		folder, output_quote(shown));
}

enum exits rename_check(struct ctl *c, const char *name, enum exits code)
{
	json_t *answer, *member;
	size_t i;
	enum exits failed = client_ask(c, "peers", NULL, -1, &answer);

	if (failed)
		return failed;
	json_array_foreach(json_object_get(answer, "peers"), i, member)
	{
		const enum exits x = check_member(member, name, code);

		failed = x ? x : failed;
	}
	json_decref(answer);
	return failed;
}

enum exits rename_device(const char *name)
{
	struct paths p;
	struct ctl c;

	if (!member_name_ok(bytes_text(name)))
		return client_fail(
			EXIT_USAGE,
			"cannot use \"%s\" as a name: it must have 1 to %d bytes, and no "
			"slashes or control characters",
			name, MEMBER_NAME_MAX);
	enum exits x = client_paths(&p);

	if (!x)
		x = settings_set(&p, "device.name", name);
	if (x)
		return x;
	const bool running = client_connect_soon(&p, &c) == ERR_OK;

	if (running) {
		x = client_ask(&c, "reload", NULL, -1, NULL);
		if (!x)
			x = rename_check(&c, name, EXIT_FAILED);
		ctl_close(&c);
	}
	if (x)
		return x;
	output_set_text("name", name);
	output_set("announced", json_boolean(running));
	output_say("this computer is now called \"%s\"%s", name,
		   running ? "" : "; the other computers are told when the daemon starts");
	return EXIT_DONE;
}
