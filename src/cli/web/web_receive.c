// SPDX-License-Identifier: MIT
/*
 * web_receive.c - links through which an outsider adds files
 *
 * I1  Only a file's name, size, checksum and offset come from the outsider.  The file goes into the
 *     link's directory, and takes a numbered name if its own is in use.
 * I2  No answer depends on the entries of that directory, and none quotes the daemon.  A duplicate
 *     therefore counts towards the limits like any other file.
 * I3  A link takes one file at a time, under its lock, so it cannot pass its limits.
 */
#include "cli/web/web_receive.h"
#include "base/cleanup.h"
#include "base/escape.h"
#include "base/format.h"
#include "cli/web/web_link.h"
#include "cli/web/web_text.h"
#include "os/fdio.h"
#include "os/field.h"
#include "replica/special/repo.h"
#include "replica/special/tooldir.h"

/* ---- the rules ---- */

char *web_receive_name(const char *sent)
{
	const struct bytes whole = bytes_text(sent);
	char *name = calloc(1, whole.len + 1), *to = name;

	for (struct bytes rest = whole; name && rest.len;) {
		const uint8_t *at = rest.at;
		char safe[ESCAPE_CHAR_MAX];

		(void)escape_next_in_name(whole, &rest, safe);
		if (safe[0] == '\\')
			*to++ = '_';
		else
			to = mempcpy(to, at, (size_t)(rest.at - at));
	}
	return name;
}

static bool is_marker(void *name, const struct tooldir_marker *marker)
{
	return !marker->is_dir && strcmp(*(const char **)name, marker->name) == 0;
}

enum web_receive_verdict web_receive_judge(const struct web_receive_facts *facts)
{
	const char *name = facts->name;

	if (!name || !name_ok(bytes_text(name)))
		return WEB_RECEIVE_INVALID_NAME;
	if (name[0] == '.')
		return WEB_RECEIVE_HIDDEN_NAME;
	assert(repo_system_of(bytes_text(name)) == REPO_NONE);
	/* With two more plain files, the directory would count as a bare repository. */
	if (strcmp(name, "HEAD") == 0)
		return WEB_RECEIVE_MARKER_NAME;
	if (tooldir_find(is_marker, (void *)&name))
		return WEB_RECEIVE_MARKER_NAME;
	if (facts->files >= WEB_RECEIVE_FILES_MAX)
		return WEB_RECEIVE_TOO_MANY;
	if (facts->size > facts->limit - MIN(facts->limit, facts->bytes))
		return WEB_RECEIVE_TOO_LARGE;
	return WEB_RECEIVE_ACCEPTED;
}

/* Return NULL if the link takes the file, or the failure. */
static json_t *refusal_of(const struct web_receive_facts *facts)
{
	switch (web_receive_judge(facts)) {
	case WEB_RECEIVE_ACCEPTED:
		break;
	case WEB_RECEIVE_INVALID_NAME:
	case WEB_RECEIVE_MARKER_NAME:
		return web_backend_error(EXIT_REFUSED, "a file cannot have this name. Rename it.");
	case WEB_RECEIVE_HIDDEN_NAME:
		return web_backend_error(EXIT_REFUSED,
					 "a name cannot start with a dot. Rename it.");
	case WEB_RECEIVE_TOO_MANY:
		return web_backend_error(EXIT_NO_SPACE,
					 "this link takes only %s. Ask its sender for a new one.",
					 format_count(WEB_RECEIVE_FILES_MAX, "file", "files").text);
	case WEB_RECEIVE_TOO_LARGE:
		return web_backend_error(
			EXIT_NO_SPACE,
			"this link takes only %s more. Ask its sender for a new one.",
			format_bytes(facts->limit - MIN(facts->limit, facts->bytes)).text);
	}
	return nullptr;
}

/* ---- the calls ---- */

/* Replace a failure of the daemon, whose message may name paths and rules (I2). */
static json_t *without_details(enum exits x)
{
	if (x == EXIT_NO_SPACE)
		return web_backend_error(x, "the server has too little free space for this file");
	if (x == EXIT_TIME)
		return web_backend_error(x, "the upload was interrupted, or the server is busy");
	if (x == EXIT_NO_DAEMON)
		return web_backend_error(x, WEB_LINK_NOT_READY);
	return web_backend_error(EXIT_REFUSED, "the server has not accepted this file");
}

/* Return the parameters of the daemon's "upload" and "upload_check" (I1). */
static json_t *request_for(const struct web_call *call, const json_t *link, const char *name)
{
	char name_hex[2 * NAME_BYTES_MAX + 1];

	assert(name && strlen(name) <= NAME_BYTES_MAX);
	ids_hex(bytes_text(name), name_hex);
	return json_pack("{s:s++, s:I, s:I, s:s*, s:I, s:s, s:b, s:b}", "path_hex",
			 field_text(link, "path_hex"), "2f", name_hex, "size",
			 (json_int_t)field_number(call->parameters, "size"), "offset",
			 (json_int_t)field_number(call->parameters, "offset"), "checksum",
			 json_string_value(json_object_get(call->parameters, "checksum")), "umask",
			 (json_int_t)field_number(link, "umask"), "link", field_text(link, "id"),
			 "keep_both", true, "protect_settings", true);
}

/* One file that is offered to a link, which is locked meanwhile. */
struct offer {
	const struct web_call *call;
	const json_t *link;
	json_t *received; /* see web_link_received() */
	json_t *mark; /* the name and the checksum, or NULL without a checksum */
	struct web_receive_facts facts;
};

static json_t *check(const struct offer *o)
{
	/* The reply to the last upload may have been lost.  The file must not count twice then. */
	const bool has_arrived = json_equal(o->mark, json_object_get(o->received, "last"));

	if (has_arrived && field_flag(o->call->parameters, "was_sent"))
		return json_pack("{s:b}", "arrived", true);
	json_t *refusal = refusal_of(&o->facts);

	if (refusal)
		return refusal;
	json_auto_t *found = web_backend_ask(o->call->backend, "upload_check",
					     request_for(o->call, o->link, o->facts.name));

	if (!found || json_object_get(found, "error"))
		return without_details((enum exits)field_number(found, "exit"));
	return json_pack("{s:I, s:b}", "offset", (json_int_t)field_number(found, "offset"),
			 "cannot_resume", field_flag(found, "cannot_resume"));
}

static json_t *upload(const struct offer *o)
{
	json_t *refusal = refusal_of(&o->facts);

	if (refusal)
		return refusal;
	/* A link that cannot count its files takes none. */
	const enum err e = web_link_set_received(o->call, o->link, o->received);

	if (e)
		return without_details(exits_of(e));
	json_auto_t *result =
		web_backend_call(o->call->backend, "upload",
				 request_for(o->call, o->link, o->facts.name), o->call->fd, true);

	if (!result || json_object_get(result, "error"))
		return without_details((enum exits)field_number(result, "exit"));
	json_auto_t *now = json_pack("{s:O*}", "last", o->mark);

	field_set_number(now, "bytes", o->facts.bytes + o->facts.size);
	field_set_number(now, "files", o->facts.files + 1);
	(void)!web_link_set_received(o->call, o->link, now); /* The file is stored in any case. */
	return json_object();
}

static json_t *answer_offer(const struct web_call *call, json_t *(*answer)(const struct offer *o))
{
	json_auto_t *link = web_link_open_receiving(call);

	if (!link || json_object_get(link, "error"))
		return json_incref(link);
	auto_fd lock = web_link_lock(call, link); /* I3 */

	if (lock < 0)
		return web_backend_error(EXIT_TIME, "this link is still receiving another file");
	const char *name_hex = field_text(call->parameters, "name_hex");
	const char *checksum = field_text(call->parameters, "checksum");
	auto_free char *sent = web_text_from_hex(json_object_get(call->parameters, "name_hex"));
	auto_free char *name = sent ? web_receive_name(sent) : nullptr;
	json_auto_t *received = web_link_received(call, link);
	json_auto_t *mark = checksum[0] ? json_pack("[s, s]", name_hex, checksum) : nullptr;
	const struct web_receive_facts facts = {.name = name,
						.size = field_number(call->parameters, "size") +
							field_number(call->parameters, "offset"),
						.limit = field_number(link, "limit"),
						.bytes = field_number(received, "bytes"),
						.files = field_number(received, "files")};

	if (!received)
		return without_details(EXIT_FAILED);
	return answer(&(struct offer){call, link, received, mark, facts});
}

json_t *web_receive_check(const struct web_call *call)
{
	return answer_offer(call, check);
}

json_t *web_receive_upload(const struct web_call *call)
{
	return answer_offer(call, upload);
}

json_t *web_receive_open(const struct web_call *call)
{
	json_auto_t *link = web_link_open_receiving(call);

	if (!link || json_object_get(link, "error"))
		return json_incref(link);
	json_auto_t *received = web_link_received(call, link);
	const uint64_t limit = field_number(link, "limit");

	return json_pack("{s:I, s:I}", "expires_ms", (json_int_t)field_number(link, "expires_ms"),
			 "room", (json_int_t)(limit - MIN(limit, field_number(received, "bytes"))));
}
