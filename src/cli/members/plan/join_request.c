// SPDX-License-Identifier: MIT
/* join_request.c - ask the daemon to join one folder */
#include "cli/members/plan/join_request.h"
#include "cli/client/client.h"
#include "cli/client/settings.h"
#include "cli/members/address.h"
#include "cli/status/firewall.h"
#include "cli/term/output.h"
#include "cli/term/terminal.h"
#include "os/field.h"

#define QUIET_MS 1500 /* before a join shows that it is waiting */

/* Send the request.  If the answer takes a while, say so on a terminal. */
static enum err ask_to_join(json_t *parameters, struct ctl *c, json_t **answer)
{
	enum err e = ctl_request(c, "join", json_incref(parameters), -1);

	if (e)
		return e;
	e = ctl_receive(c, terminal_is_smart(stderr) ? QUIET_MS : -1, answer);
	if (e != ERR_TIMEDOUT)
		return e;
	terminal_show_line("Waiting for the inviting computer...");
	e = ctl_receive(c, -1, answer);
	terminal_erase_line();
	return e;
}

/* Ask the daemon to join.  With --wait, a request that times out is repeated. */
static enum exits request(json_t *parameters, struct ctl *c, json_t **ret)
{
	for (bool warned = false;; warned = true) {
		json_t *answer = NULL;
		const enum err e = ask_to_join(parameters, c, &answer);
		const json_t *failure = json_object_get(answer, "parameters");

		if (e || field_number(failure, "exit") != EXIT_TIME)
			return client_result(e, answer, ret);
		if (!field_flag(parameters, "wait")) {
			output_error_lines(EXIT_TIME, field_text(failure, "text"));
			json_decref(answer);
			return EXIT_TIME;
		}
		if (!warned) {
			output_error_lines(EXIT_DONE, field_text(failure, "text"));
			firewall_warn();
			output_warn(
				"waiting for the inviting computer until the invitation expires");
		}
		json_decref(answer);
	}
}

static enum exits replace_address(struct invitation *i, const char *at)
{
	const char *port = strrchr(i->addr, ':');
	struct address address;
	const enum exits x = address_parse(at, &address);

	if (!x)
		address_format(&address, port ? (unsigned)strtoul(port + 1, NULL, 10) : CONF_PORT,
			       i->addr);
	return x;
}

enum exits join_request(const struct invite_join *given, const struct invitation *invitation,
			const char *name, struct joined *ret)
{
	static struct paths p; /* too large for the stack */
	char text[INVITATION_TEXT_MAX];
	struct ctl c;

	*ret = (struct joined){0};
	if (given->admit)
		return given->admit(&invitation->folder, name, ret);
	struct invitation i = *invitation;
	enum exits x = given->at ? replace_address(&i, given->at) : EXIT_DONE;

	if (!x)
		x = client_paths(&p);
	if (x)
		return x;
	if (invitation_print(&i, text))
		return client_fail(EXIT_USAGE, "\"%s\" is not a valid address", i.addr);
	json_auto_t *parameters = json_pack("{s:s, s:s*, s:b}", "invitation", text, "name", name,
					    "wait", given->wait);
	json_auto_t *answer = NULL;

	explicit_bzero(text, sizeof(text));
	explicit_bzero(i.secret, sizeof(i.secret));
	x = client_connect(&p, true, &c);
	if (x)
		return x;
	x = request(parameters, &c, &answer);
	ctl_close(&c);
	if (x == EXIT_TIME)
		firewall_warn();
	if (x)
		return x;
	(void)snprintf(ret->name, sizeof(ret->name), "%s", field_text(answer, "name"));
	ret->has_returned = field_flag(answer, "returned");
	settings_new_folder(&p, ret->name, answer);
	x = given->at && address_add_peer(i.addr) ? EXIT_PARTLY : EXIT_DONE;
	address_remember_names(&p, i.addr);
	return x;
}

json_t *join_request_find(const json_t *status, const struct folder_id *id)
{
	char hex[2 * sizeof(id->b) + 1];
	json_t *folder;
	size_t i;

	ids_hex(BYTES_OF(id->b), hex);
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		if (field_is(folder, "id", hex))
			return folder;
	}
	return NULL;
}

bool join_request_is_member(const json_t *folder)
{
	if (!folder || field_is(folder, "role", "none"))
		return false;
	/* A removed device may still have its old role in its own list of members. */
	return !field_flag(folder, "revoked") && !field_flag(folder, "retired");
}
