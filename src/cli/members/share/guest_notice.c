// SPDX-License-Identifier: MIT
/*
 * guest_notice.c - see guest_notice.h
 *
 * The file is written through the daemon, because the folder need not be mounted.  A file of that
 * name with another first line is the user's, and stays as it is.
 */
#include "cli/members/share/guest_notice.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/exchange_client.h"
#include "cli/client/peek.h"
#include "cli/status/show_dates.h"
#include "cli/status/show_guests.h"
#include "cli/status/wording.h"
#include "cli/term/output.h"
#include "os/fdio.h"
#include "os/field.h"
#include "replica/guests.h"
#include <fcntl.h>
#include <sys/socket.h>

#define HEADING "This directory is shared with guests.\n"

static constexpr size_t NOTICE_BYTES_MAX = 4096; /* It fits into any pipe or socket. */

static bool has_other_people(const char *name)
{
	json_auto_t *folder = peek_folder(name);

	return field_flag(folder, "has_colleagues") ||
	       field_is(folder, "for_own_computer", "other_people");
}

static void add_guest(json_t *text, const json_t *share)
{
	wording_append(text, "  %s can %s",
		       field_flag(share, "named") ? field_text(share, "guest") : "An invited guest",
		       field_is(share, "role", "reader") ? "read" : "read and change");
	wording_append(text, " the files");
	if (field_number(share, "until_ms"))
		wording_append(text, " until %s",
			       show_dates_format(field_number(share, "until_ms")).text);
	wording_append(text, ", through the computer %s.\n", field_text(share, "computer"));
}

/* Return the text for the directory of a share, or NULL if it needs no notice. */
static json_t *compose(const json_t *shares, const json_t *share)
{
	json_auto_t *text = json_string(HEADING "\n");
	bool has_guest = false;

	for (size_t i = 0; i < json_array_size(shares); i++) {
		const json_t *other = json_array_get(shares, i);

		if (!field_is(other, "folder_id", field_text(share, "folder_id")) ||
		    !json_equal(json_object_get(other, "path"), json_object_get(share, "path")))
			continue;
		if (!field_is(other, "state", "active") && !field_is(other, "state", "ended"))
			continue;
		if (json_string_length(text) < NOTICE_BYTES_MAX - 512)
			add_guest(text, other);
		has_guest = true;
	}
	if (!has_guest || !has_other_people(field_text(share, "folder")))
		return nullptr;
	wording_append(text,
		       "\n"
		       "Repositories, .env files and ignored files do not cross to a guest.\n"
		       "peerfs writes this file. For the present state, run: peerfs status\n");
	return json_incref(text);
}

/* Send a request that takes a descriptor, and return true if it succeeds. */
static bool ask_with(const char *method, json_t *take_parameters, int fd)
{
	static struct paths paths; /* too large for the stack */
	json_auto_t *parameters = take_parameters;
	struct ctl c;

	if (client_paths(&paths) || client_connect(&paths, false, &c))
		return false;
	json_auto_t *answer = nullptr;
	const enum err e = ctl_ask(&c, method, json_incref(parameters), fd, &answer);

	ctl_close(&c);
	return !e && !json_object_get(answer, "error");
}

static bool read_present(const char *path, const json_t *info, char ret[NOTICE_BYTES_MAX + 1])
{
	const uint64_t size = field_number(info, "size");
	int ends[2];

	if (!field_is(info, "type", "file") || size > NOTICE_BYTES_MAX ||
	    pipe2(ends, O_CLOEXEC) < 0)
		return false;
	auto_fd in = ends[0];
	const bool is_sent =
		ask_with("past_read",
			 client_path(json_pack("{s:s, s:s}", "inode", field_text(info, "inode"),
					       "version", field_text(info, "version")),
				     "path", path),
			 ends[1]);

	(void)close(ends[1]);
	return is_sent && read(in, ret, size) == (ssize_t)size;
}

static bool write_text(const char *path, const json_t *text, const json_t *stamp)
{
	const size_t size = json_string_length(text);
	int ends[2];

	assert(size <= NOTICE_BYTES_MAX);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return false;
	[[maybe_unused]] auto_fd ours = ends[0], theirs = ends[1];

	return write(ours, json_string_value(text), size) == (ssize_t)size &&
	       ask_with("upload",
			client_path(json_pack("{s:I, s:b, s:O*, s:i}", "size", (json_int_t)size,
					      "replace", stamp != nullptr, "stamp", stamp, "umask",
					      022),
				    "path", path),
			theirs);
}

static bool update(const char *path, const json_t *text)
{
	json_auto_t *info = peek_daemon("file_info", client_path(json_object(), "path", path));
	static char present[NOTICE_BYTES_MAX + 1];

	if (!info)
		return !text || write_text(path, text, nullptr);
	json_auto_t *entry = peek_daemon(
		"delete", client_path(json_pack("{s:b}", "dry_run", true), "path", path));
	const json_t *stamp = json_object_get(entry, "stamp");

	memset(present, 0, sizeof(present));
	if (!stamp || !read_present(path, info, present))
		return false;
	if (strncmp(present, HEADING, strlen(HEADING)) != 0)
		return !text;
	if (text)
		return strcmp(present, json_string_value(text)) == 0 ||
		       write_text(path, text, stamp);
	return ask_with("delete", client_path(json_pack("{s:O}", "stamp", stamp), "path", path),
			-1);
}

void guest_notice_update(const json_t *share)
{
	json_auto_t *shares = show_guests_list(nullptr);
	auto_free char *path = nullptr;
	char dir[PATHS_MAX];

	if (!shares || !client_read_path(share, "path", dir, sizeof(dir)))
		return;
	if (asprintf(&path, "%s/%s%s" GUESTS_NOTICE_NAME, field_text(share, "folder"), dir,
		     dir[0] ? "/" : "") < 0) {
		path = nullptr;
		return;
	}
	json_auto_t *text = compose(shares, share);

	if (!update(path, text))
		output_warn("cannot update %s, which tells the members about guests", path);
}

/* Return a new object with the place of a share's directory, as its record had it, or NULL. */
static json_t *find_directory(const json_t *terms, const json_t *folder)
{
	json_auto_t *feed =
		peek_daemon("tree_feed", json_pack("{s:s, s:s}", "name", field_text(folder, "name"),
						   "directory", field_text(terms, "directory")));
	json_t *place = json_incref(json_object_get(feed, "directory"));

	if (!place) /* It was removed. */
		return nullptr;
	field_set_text(place, "folder", field_text(folder, "name"));
	field_set_text(place, "folder_id", field_text(folder, "id"));
	return place;
}

void guest_notice_update_former(const char *id)
{
	json_auto_t *terms = exchange_client_terms(id), *status = peek_status();
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; terms && i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		if (!field_is(folder, "id", field_text(terms, "folder_id")))
			continue;
		json_auto_t *place = find_directory(terms, folder);

		if (place)
			guest_notice_update(place);
	}
}
