// SPDX-License-Identifier: MIT
/* inviting.c - issue and cancel invitations */
#include "cli/members/inviting.h"
#include "base/format.h"
#include "base/values.h"
#include "cli/bucket/bucket_progress.h"
#include "cli/client/client.h"
#include "cli/members/pair.h"
#include "cli/members/qr.h"
#include "cli/members/setup.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/nets.h"
#include <fcntl.h>
#include <poll.h>

/* Also for pairing: its invitation is used at once, but the other device's clock may be wrong. */
#define DEFAULT_SECONDS 86400
#define JOIN_WAIT_USEC (UINT64_C(20) * 1000 * 1000)
#define JOIN_POLL_MS 50

struct terms {
	const char *folder;
	enum role role;
	uint64_t seconds, uses;
	const json_t *before; /* for a pairing: the folder's status when it began */
};

static enum exits parse_expiry(const char *text, uint64_t *ret_seconds)
{
	const char *why = "it must be from 1 second to 100 years";
	uint64_t ms = 0;

	if (!values_duration(text, VALUES_NO_UNIT, &ms, &why) || ms < VALUES_SECOND ||
	    ms > 36500 * VALUES_DAY)
		return client_fail(EXIT_USAGE, "invalid --expires \"%s\": %s", text, why);
	*ret_seconds = ms / VALUES_SECOND;
	return EXIT_DONE;
}

static enum exits parse_terms(const struct inviting *options, struct terms *ret)
{
	*ret = (struct terms){options->folder, ROLE_WRITER, DEFAULT_SECONDS, 1, NULL};
	if (options->role && (!role_parse(options->role, &ret->role) || ret->role == ROLE_NONE))
		return client_fail(EXIT_USAGE,
				   "invalid role \"%s\": use reader, writer, admin or helper",
				   options->role);
	if (options->uses && (!values_count(options->uses, &ret->uses, NULL) || !ret->uses ||
			      ret->uses > MEMBERS_MAX))
		return client_fail(EXIT_USAGE, "invalid --uses \"%s\": use a number from 1 to %d",
				   options->uses, MEMBERS_MAX);
	return options->expires ? parse_expiry(options->expires, &ret->seconds) : EXIT_DONE;
}

static enum exits request_invitation(const void *terms, bool as_admin,
				     char ret[INVITATION_TEXT_MAX])
{
	const struct terms *t = terms;
	const char *text = "";
	json_t *answer;
	const enum exits x =
		client_once(true, "invite",
			    json_pack("{s:s, s:s, s:I, s:I}", "name", t->folder, "role",
				      role_text(as_admin ? ROLE_ADMIN : t->role), "seconds",
				      (json_int_t)t->seconds, "uses", (json_int_t)t->uses),
			    &answer);

	if (x)
		return x;
	(void)json_unpack(answer, "{s:s}", "invitation", &text);
	(void)snprintf(ret, INVITATION_TEXT_MAX, "%s", text);
	json_decref(answer);
	return EXIT_DONE;
}

static enum exits issue_to_file(const struct terms *terms, const char *path,
				char text[INVITATION_TEXT_MAX])
{
	/* An existing file may be readable by others. */
	auto_fd fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		return client_fail(EXIT_FAILED, "cannot create %s: %s. Name a new file.", path,
				   strerror(errno));
	enum exits x = request_invitation(terms, false, text);

	if (!x && (dprintf(fd, "%s\n", text) < 0 || fsync(fd) < 0))
		x = client_fail(EXIT_FAILED, "cannot write %s: %s", path, strerror(errno));
	if (x)
		(void)unlink(path);
	else
		output_set_text("file", path);
	return x;
}

static enum exits issue_to_output(const struct terms *terms, char text[INVITATION_TEXT_MAX])
{
	const enum exits x = request_invitation(terms, false, text);

	if (x)
		return x;
	if (output_is_json())
		output_set_text("invitation", text);
	else
		(void)puts(text);
	return EXIT_DONE;
}

/* Warn if a device on another network has no way to use an invitation. */
static void warn_if_local(const char *text)
{
	char address[WIRE_ADDR_MAX], peers[CONF_TEXT] = "", why[CONF_WHY];
	struct invitation i;
	static struct paths p; /* too large for the stack */

	if (invitation_parse(text, &i))
		return;
	explicit_bzero(i.secret, sizeof(i.secret));
	/* Loopback comes last in a list, so a list that starts with it is meant for one machine. */
	if (strncmp(i.addr, "127.", 4) == 0 || nets_first_public(i.addr, address, sizeof(address)))
		return;
	if (!paths_find(&p, why, sizeof(why)) &&
	    !conf_get(p.config, "device.peers", peers, sizeof(peers), why, sizeof(why)) &&
	    nets_first_public(peers, address, sizeof(address)))
		return; /* the daemon dials that address, where the joiner may be */
	output_warn("this invitation works only on the local network, because this device has no "
		    "public address and no helper. For other networks, see: peerfs help invite");
}

enum exits inviting_issue(const struct inviting *options)
{
	char text[INVITATION_TEXT_MAX];
	const bool draws = options->qr && !output_is_json();
	struct terms terms;
	enum exits x = parse_terms(options, &terms);

	if (!x && draws)
		x = qr_check();
	if (x)
		return x;
	if (terms.role == ROLE_ADMIN)
		return client_fail(EXIT_USAGE,
				   "cannot print an invitation for an admin: anybody who saw it "
				   "could take over the folder. Invite with a code, or invite a "
				   "writer and then run: peerfs role DEVICE admin");
	x = options->out ? issue_to_file(&terms, options->out, text)
			 : issue_to_output(&terms, text);
	if (!x && draws)
		x = qr_draw(text);
	if (!x)
		warn_if_local(text);
	explicit_bzero(text, sizeof(text));
	if (x)
		return x;
	output_set_text("role", role_text(terms.role));
	output_set("uses", json_integer((json_int_t)terms.uses));
	output_set("valid_seconds", json_integer((json_int_t)terms.seconds));
	return EXIT_DONE;
}

/* Wait until a device has joined or was refused for its version.  Returns true if it was refused.
 */
static bool await_refusal(const struct terms *t, const char *device)
{
	const uint64_t until = clock_usec() + JOIN_WAIT_USEC;
	bool refused = false, joined = false;
	json_t *now;

	while (!refused && !joined && clock_usec() < until) {
		if (client_once(false, "folder", json_pack("{s:s}", "name", t->folder), &now))
			return false;
		refused = field_number(now, "refusals") > field_number(t->before, "refusals") &&
			  field_is(now, "refused_device", device);
		joined = field_number(now, "members") > field_number(t->before, "members");
		json_decref(now);
		(void)poll(NULL, 0, JOIN_POLL_MS);
	}
	return refused;
}

/* Only the join itself shows the device's version, so wait for it if the version matters. */
static enum exits report_joining(const void *terms, const char *device)
{
	const struct terms *t = terms;

	if (t->role != ROLE_HELPER && json_array_size(json_object_get(t->before, "rules_needed")) &&
	    await_refusal(t, device))
		return client_fail(
			EXIT_VERSION,
			"\"%s\" cannot join: the folder's history depends on merge rules "
			"that its version of peerfs lacks. Upgrade peerfs on that device, "
			"then run: peerfs invite %s",
			device, output_quote(t->folder));
	output_say("\"%s\" is joining. To see the members, run: peerfs devices", device);
	return EXIT_DONE;
}

enum exits inviting_pair(const struct inviting *options)
{
	struct terms terms;
	json_t *folder;
	enum exits x = parse_terms(options, &terms);

	if (!x)
		x = client_once(true, "folder", json_pack("{s:s}", "name", terms.folder), &folder);
	if (x)
		return x;
	terms.before = folder;
	if (field_flag(bucket_progress_add(folder, terms.folder), "read_only"))
		x = client_fail(EXIT_REFUSED,
				"cannot invite to \"%s\": it was recovered with --read-only",
				terms.folder);
	else if (field_is(folder, "role", role_text(ROLE_ADMIN)))
		x = pair_invite(&(struct pair_offer){terms.folder, role_text(terms.role),
						     !options->role && setup_is_interactive(),
						     request_invitation, report_joining, &terms});
	else
		x = client_fail(EXIT_REFUSED,
				"cannot invite to \"%s\": only an admin may do that. To see who "
				"is one, run: peerfs devices",
				terms.folder);
	json_decref(folder);
	return x;
}

enum exits inviting_cancel(const char *folder)
{
	json_t *answer;
	const enum exits x =
		client_once(true, "uninvite", json_pack("{s:s}", "name", folder), &answer);

	if (x)
		return x;
	const json_int_t count = json_integer_value(json_object_get(answer, "revoked"));

	json_decref(answer);
	output_say("revoked %s that this device had issued",
		   format_count((uint64_t)count, "invitation", "invitations").text);
	output_set("revoked", json_integer(count));
	return EXIT_DONE;
}
