// SPDX-License-Identifier: MIT
/*
 * web_receive.c - links through which an outsider adds files
 *
 * I1  Only a file's name, size, time, checksum and offset come from the outsider.  The file goes
 *     into the link's directory, and takes a numbered name if its own is in use.
 * I2  No answer depends on the entries of that directory, and none quotes the daemon.  A file
 *     therefore counts towards the limits unless this link has received it before.
 * I3  A link takes one file at a time, under its lock, so it cannot pass its limits.
 */
#include "cli/web/web_receive.h"
#include "base/cleanup.h"
#include "base/escape.h"
#include "base/format.h"
#include "base/hash.h"
#include "cli/web/web_link.h"
#include "cli/web/web_text.h"
#include "os/fdio.h"
#include "os/field.h"
#include "replica/special/repo.h"
#include "replica/special/tooldir.h"

#define FINGERPRINT_BYTES 8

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
	if (name && name[0] == '.' && name_ok(bytes_text(name)))
		name[0] = '_';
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
	assert(name[0] != '.');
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
	return json_pack("{s:s++, s:I, s:I, s:I, s:s*, s:I, s:s, s:b, s:b}", "path_hex",
			 field_text(link, "path_hex"), "2f", name_hex, "size",
			 (json_int_t)field_number(call->parameters, "size"), "offset",
			 (json_int_t)field_number(call->parameters, "offset"), "modified_ms",
			 (json_int_t)field_number(call->parameters, "modified_ms"), "checksum",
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

/* Return the failure for an answer in which the daemon refuses a file. */
static json_t *explain_failure(const struct offer *o, const json_t *answer)
{
	const enum exits x = (enum exits)field_number(answer, "exit");
	json_auto_t *probe =
		x != EXIT_REFUSED ? nullptr
				  : web_backend_ask(o->call->backend, "edit_probe",
						    request_for(o->call, o->link, o->facts.name));

	if (!field_flag(probe, "ignored"))
		return without_details(x);
	return web_backend_error(x, "the server takes no files with such a name. Rename the file, "
				    "or make a zip of it.");
}

/* Count a file that has been stored, unless the link has had that name and those contents (I2). */
static void count_file(const struct offer *o, const char *digest)
{
	json_auto_t *file =
		json_sprintf("%s/%s", digest, field_text(o->call->parameters, "name_hex"));
	json_auto_t *seen = json_object();
	char fingerprint[2 * FINGERPRINT_BYTES + 1];
	struct hash hash;

	/* Without the key, the outsider could find two files with one fingerprint. */
	hash_keyed(o->call->own_key.b, bytes_text(file ? json_string_value(file) : ""), &hash);
	ids_hex((struct bytes){hash.b, FINGERPRINT_BYTES}, fingerprint);
	(void)json_object_update(seen, json_object_get(o->received, "seen"));
	const bool is_new = !file || !digest[0] || !json_object_get(seen, fingerprint);

	field_set_number(seen, fingerprint, 1);
	json_auto_t *now = json_pack("{s:O*, s:O*}", "last", o->mark, "seen", seen);

	field_set_number(now, "bytes", o->facts.bytes + (is_new ? o->facts.size : 0));
	field_set_number(now, "files", o->facts.files + is_new);
	(void)!web_link_set_received(o->call, o->link, now); /* The file is stored in any case. */
}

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
		return explain_failure(o, found);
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
		return explain_failure(o, result);
	count_file(o, field_text(result, "digest"));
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

void web_receive_add_room(const struct web_call *call, const json_t *link, json_t *to)
{
	json_auto_t *received = web_link_received(call, link);
	const uint64_t limit = field_number(link, "limit");
	const uint64_t room = limit - MIN(limit, field_number(received, "bytes"));
	json_auto_t *disk = web_backend_ask(
		call->backend, "upload_room",
		json_pack("{s:s, s:I, s:s}", "path_hex", field_text(link, "path_hex"), "size",
			  (json_int_t)room, "link", field_text(link, "id")));

	field_set_number(to, "room", room);
	if (json_object_get(disk, "room") && field_number(disk, "room") < room)
		field_set_number(to, "disk_room", field_number(disk, "room"));
}

json_t *web_receive_open(const struct web_call *call)
{
	json_auto_t *link = web_link_open_receiving(call);

	if (!link || json_object_get(link, "error"))
		return json_incref(link);
	json_t *answer =
		json_pack("{s:I}", "expires_ms", (json_int_t)field_number(link, "expires_ms"));

	web_receive_add_room(call, link, answer);
	return answer;
}
