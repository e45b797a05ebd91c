// SPDX-License-Identifier: MIT
/* exchange_client.c - see exchange_client.h */
#include "cli/client/exchange_client.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/client/peek.h"
#include "cli/term/progress.h"
#include "os/companion.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

constexpr int LOOK_MS = 200;
constexpr unsigned CONNECTS_MAX = 300; /* The supervisor restarts the process within moments. */

/* Return this device's paths, or NULL. */
static const struct paths *find_paths(void)
{
	static struct paths paths; /* too large for the stack */
	char why[256];

	return paths_find(&paths, why, sizeof(why)) ? nullptr : &paths;
}

/* Return the directory of a share, or "".  It is valid until the next call. */
static const char *share_directory(const char *id)
{
	static char dir[PATHS_MAX + 32 + EXCHANGE_ID_LEN];
	const struct paths *p = find_paths();

	if (!p || !exchange_place_is_id(id))
		return "";
	(void)snprintf(dir, sizeof(dir), "%s/%.64s", exchange_place_shares_directory(p), id);
	return dir;
}

bool exchange_client_start(const struct paths *p)
{
	char program[] = "peerfs", family[] = "daemon", command[] = "hook", event[] = "exchange";

	client_detach_and_wait(p, (char *[]){program, family, command, event, nullptr});
	return companion_is_running(exchange_place_process_directory(p));
}

/* Describe the directory of a share.  This also waits until the files saved there are versions. */
static json_t *ask_directory(const json_t *share)
{
	char path[PATHS_ENTRY_MAX];
	const int len = snprintf(path, sizeof(path), "%.255s/", field_text(share, "folder"));

	if (!client_read_path(share, "path", path + len, sizeof(path) - (size_t)len))
		return nullptr;
	return peek_daemon("file_info", client_path(json_object(), "path", path));
}

enum exits exchange_client_begin(const json_t *share)
{
	json_auto_t *existing = exchange_client_state(field_text(share, "id"));

	if (existing)
		return EXIT_DONE;
	json_auto_t *directory = ask_directory(share);

	if (!field_is(directory, "type", "dir"))
		return client_fail(EXIT_NO_SUCH, "cannot share the directory: it has been removed");
	json_auto_t *terms = json_pack("{s:s, s:s}", "folder_id", field_text(share, "folder_id"),
				       "directory", field_text(directory, "id"));
	auto_free char *text = json_dumps(terms, 0);
	const char *path = share_directory(field_text(share, "id"));
	enum err e = text ? paths_make(path) : fail(ERR_NOMEM);
	auto_fd dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (!e)
		e = fdio_replace(dir, EXCHANGE_TERMS_FILE, bytes_text(text), 0600);
	if (e)
		return client_fail(exits_of(e), "cannot record the share in %s: %s", path,
				   err_text(e));
	return EXIT_DONE;
}

json_t *exchange_client_state(const char *id)
{
	auto_fd dir = open(share_directory(id), O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0 || faccessat(dir, EXCHANGE_TERMS_FILE, F_OK, 0) < 0)
		return nullptr;
	json_t *state = exchange_place_load(dir, EXCHANGE_STATE_FILE);

	if (!state)
		state = json_object();
	field_set_flag(state, "running",
		       companion_is_running(exchange_place_process_directory(find_paths())));
	return state;
}

json_t *exchange_client_terms(const char *id)
{
	auto_fd dir = open(share_directory(id), O_PATH | O_DIRECTORY | O_CLOEXEC);

	return dir < 0 ? nullptr : exchange_place_load(dir, EXCHANGE_TERMS_FILE);
}

/* Send a request.  Returns the connection, or -1. */
static int send_request(const char *id)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert(exchange_place_is_id(id));
	if (!companion_connect(fd, exchange_place_process_directory(find_paths()),
			       EXCHANGE_SOCKET) &&
	    send(fd, id, EXCHANGE_ID_LEN, MSG_NOSIGNAL) == EXCHANGE_ID_LEN)
		return fd;
	fdio_cleanup(&fd);
	return -1;
}

/* Returns false if the process is not running, or ends before it answers. */
static bool await_answer(const char *id, struct progress *bar)
{
	auto_fd fd = send_request(id);
	char answer;

	while (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, LOOK_MS) <= 0 && fd >= 0) {
		json_auto_t *state = bar->visible ? exchange_client_state(id) : nullptr;

		bar->files = field_number(state, "files");
		bar->bytes = field_number(state, "bytes");
		progress_draw(bar);
	}
	return fd >= 0 && read(fd, &answer, 1) == 1;
}

static void await_saves(const char *id)
{
	json_auto_t *answer = peek_daemon("guests", json_object());
	const json_t *shares = json_object_get(answer, "guests");

	for (size_t i = 0; i < json_array_size(shares); i++)
		if (field_is(json_array_get(shares, i), "id", id))
			json_decref(ask_directory(json_array_get(shares, i)));
}

enum exits exchange_client_await(const char *id, json_t **ret_state)
{
	json_auto_t *before = exchange_client_state(id);
	bool has_answer = false;

	*ret_state = nullptr;
	if (!before)
		return client_fail(EXIT_NO_SUCH,
				   "this computer does not run a share of that directory");
	await_saves(id);
	struct progress bar = progress_start("Sharing");

	for (unsigned k = 0; k < CONNECTS_MAX && !has_answer; k++)
		has_answer = await_answer(id, &bar);
	progress_end(&bar);
	*ret_state = has_answer ? exchange_client_state(id) : nullptr;
	if (!*ret_state)
		return client_fail(EXIT_FAILED,
				   EXCHANGE_NAME " is not running. Run: peerfs daemon restart");
	if (!json_object_get(*ret_state, "files")) /* The process could not create the file. */
		field_set_text(*ret_state, "pause", "cannot_save");
	return EXIT_DONE;
}

void exchange_client_remove(const char *id)
{
	auto_fd dir = open(share_directory(id), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return;
	(void)dirsync_unlink(dir, EXCHANGE_TERMS_FILE);
	/* The answer says that the process has closed the share. */
	if (companion_is_running(exchange_place_process_directory(find_paths())))
		(void)await_answer(id, &(struct progress){});
	paths_remove(share_directory(id));
}

static bool has_id(const json_t *list, const char *id)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (field_is(json_array_get(list, i), "id", id))
			return true;
	return false;
}

/* A share's directory is made after its folder and its record, so ask after finding it. */
static bool is_unused(const char *id)
{
	json_auto_t *status = peek_status(), *records = peek_daemon("guests", json_object());

	if (!status || !records)
		return false;
	if (field_number(status, "folders_unopened")) /* One may be the guest's, or the original. */
		return false;
	if (has_id(json_object_get(status, "folders"), id))
		return false;
	return !has_id(json_object_get(records, "guests"), id);
}

json_t *exchange_client_list(void)
{
	const struct paths *p = find_paths();
	auto_dirlist list = dirlist_open(AT_FDCWD, p ? exchange_place_shares_directory(p) : "");
	json_t *ids = json_array();

	while (dirlist_next(&list))
		if (exchange_place_is_id(list.name))
			(void)json_array_append_new(ids, json_string(list.name));
	return ids;
}

bool exchange_client_remove_unused(void)
{
	json_auto_t *ids = exchange_client_list();
	bool has_removed = false;

	for (size_t i = 0; i < json_array_size(ids); i++) {
		const char *id = json_string_value(json_array_get(ids, i));

		if (!is_unused(id))
			continue;
		exchange_client_remove(id);
		has_removed = true;
	}
	return has_removed;
}
