// SPDX-License-Identifier: MIT
/*
 * adopt_space.c - how much free space an adoption needs
 *
 * A file is written to the data log, then sealed into the packs, and only later freed in the data
 * log.  Adoption waits for that when it must, so only the file being copied counts twice.  The
 * estimate assumes that nothing compresses.
 */
#include "cli/adopt/adopt_space.h"
#include "base/format.h"
#include "base/map.h"
#include "cli/adopt/adopt_file.h"
#include "cli/adopt/adopt_walk.h"
#include "cli/client/client.h"
#include "cli/term/dialog.h"
#include "cli/term/progress.h"
#include "os/disk.h"
#include <unistd.h>

#define MIB (UINT64_C(1) << 20)
#define TOO_LARGE                                                                                  \
	"not enough free space for %s (%s), which takes twice its size while it is copied. The "   \
	"disk of %s has %s free. Free some space, or move that file elsewhere"
#define ENTRY_BYTES 1024 /* in the journal, the index and the adoption's log */

static uint64_t sealed_bytes(uint64_t bytes)
{
	return bytes + bytes / 128 + ENTRY_BYTES;
}

uint64_t adopt_space_to_write(uint64_t bytes)
{
	return bytes + sealed_bytes(bytes);
}

uint64_t adopt_space_reserve(uint64_t disk_size, uint64_t data_log)
{
	/* The last term is what the daemon itself keeps free for the index. */
	return 4 * MIB + MIN(disk_size / 100, 256 * MIB) + MIN(data_log / 8, 64 * MIB);
}

struct survey {
	struct adopt_size *size;
	uint64_t stored, freed;
	struct map *links; /* link key -> how many names of the file are still to come */
	struct progress bar;
};

/* Count one name of a file.  Returns true for its first name, and sets *last for its last. */
static bool count_name(struct survey *s, const struct adopt_entry *e, bool *last)
{
	uint64_t left = e->st.st_nlink;
	struct bytes value;

	*last = left <= 1;
	if (*last || !s->links)
		return true;
	const struct adopt_key key = adopt_log_link_key(e->volume, &e->st);
	const bool seen = map_get(s->links, BYTES_OF(key.bytes), &value);

	if (seen)
		memcpy(&left, value.at, sizeof(left));
	*last = --left == 0;
	(void)!map_put(s->links, BYTES_OF(key.bytes),
		       (struct bytes){(uint8_t *)&left, sizeof(left)});
	return !seen;
}

static void add_file(void *arg, const struct adopt_entry *e)
{
	struct survey *s = arg;
	struct adopt_size *size = s->size;
	bool last;
	const uint64_t bytes = count_name(s, e, &last) ? adopt_file_data_bytes(&e->st) : 0;
	const uint64_t peak = s->stored + adopt_space_to_write(bytes);

	s->bar.files = ++size->files;
	s->bar.bytes = size->bytes += bytes;
	size->to_copy = MAX(size->to_copy, peak);
	size->to_move = MAX(size->to_move, peak - MIN(peak, s->freed));
	if (bytes > size->largest) {
		size->largest = bytes;
		(void)snprintf(size->largest_path, sizeof(size->largest_path), "%s", e->path);
	}
	s->stored += sealed_bytes(bytes);
	if (last && (geteuid() == 0 || (e->st.st_uid == geteuid() && e->st.st_gid == getegid())))
		s->freed += adopt_file_data_bytes(&e->st);
	progress_draw(&s->bar);
}

static bool add_dir(void *arg, const struct adopt_entry *e)
{
	struct survey *s = arg;

	(void)e;
	s->stored += ENTRY_BYTES;
	return true;
}

void adopt_space_measure(const char *dir, struct adopt_size *ret)
{
	struct survey s = {.size = ret, .links = map_new(), .bar = progress_start("Scanning")};

	*ret = (struct adopt_size){0};
	adopt_walk(dir, &(struct adopt_visitor){.arg = &s, .enter = add_dir, .file = add_file});
	progress_end(&s.bar);
	map_free(s.links);
}

/* Find the store of a folder, or the nearest directory above it that exists. */
static enum exits find_store(const char *folder, char ret[PATHS_MAX])
{
	char store[PATHS_MAX], why[CONF_WHY];
	struct conf conf;
	static struct paths p; /* too large for the stack */
	const enum exits x = client_paths(&p);

	if (x)
		return x;
	if (conf_load(p.config, &conf, why, sizeof(why)))
		return client_fail(EXIT_USAGE, "%s", why);
	const struct conf_folder *f = conf_folder(&conf, folder);

	if (f && f->store[0])
		paths_nearest(f->store, ret);
	else
		paths_nearest(paths_store(&p, folder, store, sizeof(store)) ? p.data : store, ret);
	conf_free(&conf);
	return EXIT_DONE;
}

struct adopt_need adopt_space_need(const char *dir, const struct adopt_size *size,
				   const char *store)
{
	struct adopt_need need = {.available = UINT64_MAX};
	struct disk disk;

	paths_nearest(store, need.store);
	disk_find(need.store, &disk);
	if (disk.total_bytes == 0)
		return need;
	need.available = disk.free_bytes;
	need.reserve = adopt_space_reserve(disk.total_bytes, size->largest);
	need.to_copy = size->to_copy + need.reserve;
	need.to_move =
		disk_shares_space(dir, need.store) ? size->to_move + need.reserve : need.to_copy;
	return need;
}

enum exits adopt_space_check(const struct adopt_record *r, const char *dir,
			     const struct adopt_size *size)
{
	char store[PATHS_MAX];
	const enum exits x = find_store(r->folder, store);

	if (x)
		return x;
	const struct adopt_need need = adopt_space_need(dir, size, store);

	return adopt_space_require(&need, r->move, dir, size);
}

/* Return true if one file does not fit by itself.  A small one shows only that the disk is full. */
static bool is_too_large(const struct adopt_need *need, uint64_t bytes)
{
	return adopt_space_to_write(bytes) + need->reserve > need->available &&
	       bytes > need->reserve;
}

bool adopt_space_explain_unfit(const struct adopt_record *r, const struct adopt_unfit *file)
{
	char store[PATHS_MAX];

	if (!file->bytes || find_store(r->folder, store))
		return false;
	const struct adopt_need need =
		adopt_space_need(r->source, &(struct adopt_size){.largest = file->bytes}, store);

	if (is_too_large(&need, file->bytes))
		(void)client_fail(EXIT_PARTLY,
				  "the adoption of %s is not finished: " TOO_LARGE
				  ", then run: peerfs mount %s --adopt",
				  r->source, file->path, format_bytes(file->bytes).text, need.store,
				  format_bytes(need.available).text, r->folder);
	else
		(void)client_fail(
			EXIT_PARTLY,
			"the adoption of %s is not finished: the disk is full. %s (%s) takes twice "
			"its size while it is copied, and another %s must stay free. The disk of "
			"%s "
			"has %s free. Free some space, then run: peerfs mount %s --adopt",
			r->source, file->path, format_bytes(file->bytes).text,
			format_bytes(need.reserve).text, need.store,
			format_bytes(need.available).text, r->folder);
	return true;
}

enum exits adopt_space_require(const struct adopt_need *need, bool moves, const char *dir,
			       const struct adopt_size *size)
{
	const uint64_t needed = moves ? need->to_move : need->to_copy;
	const uint64_t available = need->available;
	const char *store = need->store;

	if (needed <= available)
		return EXIT_DONE;
	if (is_too_large(need, size->largest))
		return client_fail(EXIT_NO_SPACE, "cannot adopt %s: " TOO_LARGE " first.", dir,
				   size->largest_path, format_bytes(size->largest).text, store,
				   format_bytes(available).text);
	const char *advice = "Free some space, or choose a larger disk with --store DIR or "
			     "\"peerfs store move\".";

	if (need->to_move <= available)
		advice = "Add --move to remove each original as soon as the folder has it on this "
			 "disk.";
	if (dialog_is_open()) /* The page has no options. */
		advice = "Free some space, and try again.";
	return client_fail(
		EXIT_NO_SPACE,
		"cannot adopt %s: it needs %s of free space, and the disk of %s has %s. %s", dir,
		format_bytes(needed).text, store, format_bytes(available).text, advice);
}
