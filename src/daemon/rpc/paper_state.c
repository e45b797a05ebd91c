// SPDX-License-Identifier: MIT
/*
 * paper_state.c - the public key of the user's paper, in the file paper.json
 *
 * The file has the hexadecimal strings "key", "source" and "former", and the flags "left" and
 * "only_reader".  It holds no secret.  Without it, the folders keep their owner key, and only later
 * folders lack one.
 */
#include "daemon/rpc/paper_state.h"
#include "base/cleanup.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/report.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>

#define FILE_NAME "paper.json"
#define FILE_BYTES_MAX 4096

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct paper state;
static bool is_loaded;

static bool get_id(const json_t *file, const char *name, struct device_id *ret)
{
	return ids_unhex(field_text(file, name), ret->b, sizeof(ret->b));
}

static void set_id(json_t *file, const char *name, const struct device_id *id)
{
	char text[2 * sizeof(id->b) + 1];

	ids_hex(BYTES_OF(id->b), text);
	field_set_text(file, name, text);
}

static void load(const struct paths *paths)
{
	if (is_loaded)
		return;
	is_loaded = true;
	auto_fd dir = open(paths->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_free char *text = NULL;
	size_t len = 0;
	const enum err e = fdio_slurp(dir, FILE_NAME, FILE_BYTES_MAX, &text, &len);
	json_auto_t *file = e ? NULL : json_loadb(text, len, 0, NULL);

	state.exists = get_id(file, "key", &state.key);
	if (state.exists) {
		state.is_received = get_id(file, "source", &state.source);
		state.is_only_reader = field_flag(file, "only_reader");
		state.has_former = get_id(file, "former", &state.former);
		state.has_left_folder = field_flag(file, "left");
	} else if (e != ERR_NOENT) {
		report(REPORT_WARN,
		       "cannot read %s/" FILE_NAME
		       ", so new folders do not get your recovery paper. Run: "
		       "peerfs recovery --paper",
		       paths->data);
	}
}

static enum err save(const struct paths *paths, const struct paper *paper)
{
	json_auto_t *file = json_object();

	assert(paper->exists);
	set_id(file, "key", &paper->key);
	if (paper->is_received)
		set_id(file, "source", &paper->source);
	if (paper->has_former)
		set_id(file, "former", &paper->former);
	field_set_flag(file, "left", paper->has_left_folder);
	field_set_flag(file, "only_reader", paper->is_only_reader);
	const size_t fields = (size_t)3 + paper->is_received + paper->has_former;
	auto_free char *text =
		json_object_size(file) == fields ? json_dumps(file, JSON_INDENT(1)) : NULL;

	if (!text)
		return fail(ERR_NOMEM);
	auto_fd dir = open(paths->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const enum err e =
		dir < 0 ? fdio_errno(errno) : fdio_replace(dir, FILE_NAME, bytes_text(text), 0600);

	if (!e)
		state = *paper;
	return e;
}

struct paper paper_state_get(const struct paths *paths)
{
	(void)pthread_mutex_lock(&mutex);
	load(paths);
	const struct paper paper = state;

	(void)pthread_mutex_unlock(&mutex);
	return paper;
}

enum err paper_state_choose(const struct paths *paths, const struct device_id *key)
{
	(void)pthread_mutex_lock(&mutex);
	load(paths);
	const struct paper paper = paper_choose(&state, key);
	const enum err e = save(paths, &paper);

	(void)pthread_mutex_unlock(&mutex);
	return e;
}

enum err paper_state_hear(const struct paths *paths, const struct paper_report *report)
{
	(void)pthread_mutex_lock(&mutex);
	load(paths);
	struct paper paper = state;
	const enum err e = paper_hear(&paper, report) ? save(paths, &paper) : ERR_OK;

	(void)pthread_mutex_unlock(&mutex);
	return e;
}

void paper_state_note_leaving(const struct paths *paths)
{
	(void)pthread_mutex_lock(&mutex);
	load(paths);
	state.has_left_folder = state.exists; /* even if it cannot be saved */
	const enum err e = state.exists ? save(paths, &state) : ERR_OK;

	(void)pthread_mutex_unlock(&mutex);
	if (e)
		report(REPORT_WARN, "cannot write %s/" FILE_NAME ": %s", paths->data, err_text(e));
}

void paper_state_forget(const struct paths *paths)
{
	auto_fd dir = open(paths->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	(void)pthread_mutex_lock(&mutex);
	is_loaded = true;
	state = (struct paper){.exists = false};
	if (dirsync_unlink(dir, FILE_NAME) < 0)
		report(REPORT_WARN, "cannot remove %s/" FILE_NAME ": %s", paths->data,
		       strerror(errno));
	(void)pthread_mutex_unlock(&mutex);
}
