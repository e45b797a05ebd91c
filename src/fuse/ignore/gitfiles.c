// SPDX-License-Identifier: MIT
/* gitfiles.c - see gitfiles.h */
#include "fuse/ignore/gitfiles.h"
#include "base/text.h"
#include "fuse/ignore/rulefile.h"

constexpr uint64_t FILE_BYTES_MAX = 64 << 20; /* git's index of about 600,000 files */

/* Follow a path from the root.  Returns false if it does not exist.  The caller holds the lock. */
static bool follow(const struct gitfiles *f, struct bytes path, struct shown *ret)
{
	*ret = (struct shown){.id = f->root, .type = TYPE_DIR};
	if (bytes_prefix(path, bytes_text("/")))
		return false;
	while (path.len) {
		const uint8_t *slash = memchr(path.at, '/', path.len);
		const struct bytes name = {path.at, slash ? (size_t)(slash - path.at) : path.len};

		path = text_after(path, name.len + (slash != nullptr));
		if (!name.len || bytes_equal(name, bytes_text(".")))
			continue;
		if (ret->type != TYPE_DIR || !name_ok(name))
			return false;
		if (trees_lookup(f->trees, ret->id, name, ret))
			return false;
	}
	return true;
}

static struct gitwork_entry describe(const struct gitfiles *f, struct bytes path, struct shown *ret)
{
	struct gitwork_entry entry = {};
	struct node_stat st;

	trees_lock(f->trees);
	if (follow(f, path, ret)) {
		entry.type = ret->type == TYPE_DIR ? GITWORK_DIR : GITWORK_OTHER;
		entry.id = ret->id;
		if (ret->type == TYPE_FILE && !trees_stat(f->trees, ret->id, 0, &st))
			entry = (struct gitwork_entry){GITWORK_FILE, ret->id, st.a.version,
						       st.size};
	}
	trees_unlock(f->trees);
	return entry;
}

static bool on_find(void *files, struct bytes path, struct gitwork_entry *ret)
{
	*ret = describe(files, path, &(struct shown){});
	return true;
}

static bool on_read(void *files, struct bytes path, struct wr *to)
{
	const struct gitfiles *f = files;
	struct shown s;
	const struct gitwork_entry file = describe(f, path, &s);
	uint32_t len = 0;

	if (file.type != GITWORK_FILE || file.size > FILE_BYTES_MAX)
		return false;
	if (!file.size)
		return true;
	struct host *host = trees_host(f->trees, file.id);
	uint8_t *span = wr_span(to, file.size);

	if (!span)
		return false;
	const enum err e = rulefile_read_some(host, file.id, span, (uint32_t)file.size, &len);

	to->len -= file.size - (e ? 0 : len);
	if (e && f->fetches)
		(void)!host_step(
			host,
			&(struct event){.kind = EV_FETCH, .by_daemon = true, .hold.inode = s.file});
	return e == ERR_OK;
}

struct gitwork gitfiles_open(struct gitfiles *files)
{
	return (struct gitwork){.files = {.arg = files, .find = on_find, .read = on_read}};
}
