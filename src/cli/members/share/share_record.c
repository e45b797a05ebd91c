// SPDX-License-Identifier: MIT
/* share_record.c - remember which folder is a copy of what, and whether it is finished */
#include "cli/members/share/share_record.h"
#include "base/cleanup.h"
#include "base/wr.h"
#include "cli/client/client.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/field.h"
#include <fcntl.h>

#define RECORD_BYTES_MAX (1u << 30) /* about ten million entries */

struct record_name {
	char text[64 + sizeof(".unfinished")];
};

static struct record_name name_of(const json_t *folder, enum share_state state)
{
	struct record_name name;

	(void)snprintf(name.text, sizeof(name.text), "%.64s%s", field_text(folder, "id"),
		       state == SHARE_UNFINISHED ? ".unfinished" : "");
	return name;
}

static int open_records(bool creates)
{
	static struct paths paths; /* too large for the stack */
	char dir[PATHS_MAX + sizeof("/copies")];

	if (client_paths(&paths))
		return -1;
	(void)snprintf(dir, sizeof(dir), "%s/copies", paths.data);
	if (creates && dirsync_mkdir(dir, 0700) < 0 && errno != EEXIST)
		return -1;
	return open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static struct share_record load(int dir, const json_t *folder, enum share_state state)
{
	auto_free char *text = NULL;
	size_t len;

	if (fdio_slurp(dir, name_of(folder, state).text, RECORD_BYTES_MAX, &text, &len) || !len ||
	    text[len - 1])
		return (struct share_record){.state = SHARE_NO_COPY};
	struct share_record record = {state, strdup(text), map_new()};
	bool is_sound = record.origin && record.keys;

	for (size_t at = strlen(text) + 1; is_sound && at < len; at += strlen(text + at) + 1)
		is_sound = !map_put(record.keys, bytes_text(text + at), bytes_text(""));
	if (!is_sound)
		share_record_fini(&record);
	return record;
}

struct share_record share_record_load(const json_t *folder)
{
	auto_fd dir = open_records(false);

	if (dir < 0 || !folder)
		return (struct share_record){.state = SHARE_NO_COPY};
	const struct share_record finished = load(dir, folder, SHARE_FINISHED);

	return finished.state == SHARE_FINISHED ? finished : load(dir, folder, SHARE_UNFINISHED);
}

void share_record_fini(struct share_record *record)
{
	free(record->origin);
	map_free(record->keys);
	*record = (struct share_record){.state = SHARE_NO_COPY};
}

static enum exits fail_to_save(const json_t *folder, enum err e)
{
	return client_fail(e == ERR_NOSPC ? EXIT_NO_SPACE : EXIT_FAILED,
			   "cannot save the progress of \"%s\" in the data directory: %s",
			   field_text(folder, "name"), err_text(e));
}

enum exits share_record_begin(const json_t *folder, const char *origin, const struct map *keys)
{
	auto_fd dir = open_records(true);
	struct bytes key = bytes_text(""), unused;
	auto_wr text = {0};

	if (dir < 0)
		return fail_to_save(folder, fdio_errno(errno));
	wr_raw(&text, origin, strlen(origin) + 1);
	while (keys && map_next(keys, key, true, &key, &unused)) {
		wr_bytes(&text, key);
		wr_u8(&text, 0);
	}
	const enum err e = text.bad ? fail(ERR_NOMEM)
				    : fdio_replace(dir, name_of(folder, SHARE_UNFINISHED).text,
						   wr_view(&text), 0600);

	return e ? fail_to_save(folder, e) : EXIT_DONE;
}

enum exits share_record_finish(const json_t *folder)
{
	auto_fd dir = open_records(false);

	if (dir < 0 ||
	    renameat(dir, name_of(folder, SHARE_UNFINISHED).text, dir,
		     name_of(folder, SHARE_FINISHED).text) < 0 ||
	    dirsync_fd(dir) < 0)
		return fail_to_save(folder, fdio_errno(errno));
	return EXIT_DONE;
}

static void put_key(struct wr *key, const struct adopt_entry *e)
{
	char stamp[64] = "directory/";

	if (!S_ISDIR(e->st.st_mode))
		(void)snprintf(stamp, sizeof(stamp), "%jd %jd.%09ld/", (intmax_t)e->st.st_size,
			       (intmax_t)e->st.st_mtim.tv_sec, (long)e->st.st_mtim.tv_nsec);
	wr_bytes(key, bytes_text(stamp));
	wr_bytes(key, bytes_text(e->path));
}

bool share_record_add_key(struct map *keys, const struct adopt_entry *entry)
{
	auto_wr key = {0};

	put_key(&key, entry);
	return !key.bad && !map_put(keys, wr_view(&key), bytes_text(""));
}

bool share_record_has_key(const struct map *keys, const struct adopt_entry *entry)
{
	auto_wr key = {0};
	struct bytes unused;

	put_key(&key, entry);
	return keys && !key.bad && map_get(keys, wr_view(&key), &unused);
}
