// SPDX-License-Identifier: MIT
/* adopt_rules.c - keep entries ignored when adoption gives them another path */
#include "cli/adopt/adopt_rules.h"
#include "base/cleanup.h"
#include "base/ignore.h"
#include "base/text.h"
#include "cli/client/client.h"
#include "fuse/ignore/rules.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/stat.h>

static const char *const names[] = {RULES_SHARED, RULES_LOCAL};

void adopt_rules_fini(struct adopt_rules *r)
{
	ignore_free(r->lists[0]);
	ignore_free(r->lists[1]);
	*r = (struct adopt_rules){0};
}

bool adopt_rules_read_open(int fd, struct wr *ret)
{
	uint64_t size;
	size_t len = 0;

	if (fdio_size(fd, &size) || size > IGNORE_BYTES_MAX)
		return false;
	auto_free uint8_t *text = malloc((size_t)size + 1);

	if (!text || fdio_read_some(fd, text, (size_t)size, 0, &len))
		return false;
	if (text_decode((struct bytes){text, len}, ret))
		return false;
	if (ret->len && ret->at[ret->len - 1] != '\n')
		wr_u8(ret, '\n');
	return !ret->bad;
}

bool adopt_rules_read(int root, const char *name, struct wr *ret)
{
	auto_fd fd = openat(root, name, O_RDONLY | O_CLOEXEC);

	return fd < 0 ? errno == ENOENT : adopt_rules_read_open(fd, ret);
}

bool adopt_rules_append(int root, const char *name, const struct wr *lines)
{
	auto_fd fd = openat(root, name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
	auto_free char *old = NULL;
	auto_wr added = {0};
	size_t len;

	if (fd < 0 || lines->bad || fdio_slurp(root, name, IGNORE_BYTES_MAX, &old, &len))
		return false;
	struct text_encoding encoding = text_detect((struct bytes){(const uint8_t *)old, len});

	encoding.has_mark = false;
	if (len && old[len - 1] != '\n')
		(void)text_encode(bytes_text("\n"), encoding, &added);
	if (!text_encode(wr_view(lines), encoding, &added) || added.bad)
		return false;
	if (len + added.len > IGNORE_BYTES_MAX) /* The folder would refuse the file. */
		return false;
	if (fdio_write(fd, &(struct iovec){added.at, added.len}, 1, len))
		return false;
	return fsync(fd) == 0;
}

static bool exists(int dir, const char *name)
{
	return faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

bool adopt_rules_differ(int source, int root)
{
	auto_free char *mine = NULL;
	auto_free char *theirs = NULL;
	size_t my_len, their_len;

	if (exists(root, RULES_LOCAL)) /* The local rules would differ next. */
		return false;
	if (fdio_slurp(source, RULES_SHARED, IGNORE_BYTES_MAX, &mine, &my_len))
		return false;
	if (fdio_slurp(root, RULES_SHARED, IGNORE_BYTES_MAX, &theirs, &their_len))
		return false;
	return my_len != their_len || memcmp(mine, theirs, my_len) != 0;
}

bool adopt_rules_make_local(int source)
{
	auto_wr shared = {0}, local = {0};

	if (!adopt_rules_read(source, RULES_SHARED, &shared) ||
	    !adopt_rules_read(source, RULES_LOCAL, &local))
		return false;
	wr_bytes(&shared, wr_view(&local));
	if (shared.bad || shared.len > IGNORE_BYTES_MAX)
		return false;
	if (fdio_replace(source, RULES_LOCAL, wr_view(&shared), 0644))
		return false;
	return unlinkat(source, RULES_SHARED, 0) == 0;
}

/* Write a pattern for one path. */
static void put_pattern(struct wr *to, const char *path)
{
	wr_u8(to, '/');
	ignore_escape(to, path);
}

static bool take_prefix(struct bytes *text, const char *prefix)
{
	const bool found = bytes_prefix(*text, bytes_text(prefix));

	*text = text_after(*text, found ? strlen(prefix) : 0);
	return found;
}

bool adopt_rules_repeat(struct adopt_rules *r, int root, const char *path, const char *new_path)
{
	auto_wr text = {0}, added = {0};

	if (!adopt_rules_read(root, RULES_SHARED, &text) ||
	    !adopt_rules_read(root, RULES_LOCAL, &text))
		return false;
	for (struct bytes rest = wr_view(&text), line; text_next_line(&rest, &line);) {
		struct bytes flags = {line.at, 0};

		while (take_prefix(&line, "!") || take_prefix(&line, "(?d)") ||
		       take_prefix(&line, "(?i)"))
			flags.len = (size_t)(line.at - flags.at);
		(void)take_prefix(&line, "/");
		if (!take_prefix(&line, path) || !bytes_prefix(line, bytes_text("/")))
			continue;
		wr_bytes(&added, flags);
		put_pattern(&added, new_path);
		wr_bytes(&added, line);
		wr_u8(&added, '\n');
	}
	adopt_rules_fini(r);
	return !added.len || adopt_rules_append(root, RULES_LOCAL, &added);
}

static bool load(struct adopt_rules *r, int root)
{
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		auto_wr text = {0};

		if (!r->lists[i] && adopt_rules_read(root, names[i], &text))
			r->lists[i] = ignore_parse(wr_view(&text));
	}
	return r->lists[0] && r->lists[1];
}

/* Parse the rule file in a directory below the root.  *ret stays NULL if it has none. */
static bool load_nested(int dir, struct ignore **ret)
{
	auto_wr text = {0};
	struct stat st;

	if (fstatat(dir, RULES_SHARED, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == ENOENT;
	if (!S_ISREG(st.st_mode))
		return true;
	if (!adopt_rules_read(dir, RULES_SHARED, &text))
		return false;
	*ret = ignore_parse(wr_view(&text));
	return *ret != NULL;
}

/* Append a struct ignore_layer for each rule file between the root and a path, which is as
 * ignore_match() takes it.  The caller frees their lists, also on failure. */
static bool add_nested(int root, struct bytes path, struct wr *layers)
{
	auto_fd dir = -1;

	for (size_t at = 0;;) {
		const char *name = (const char *)path.at + at;
		struct ignore *list = NULL;

		at += strlen(name) + 1;
		if (at == path.len)
			return true;
		const int below = openat(dir < 0 ? root : dir, name,
					 O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

		if (below < 0)
			return errno == ENOENT || errno == ENOTDIR || errno == ELOOP;
		fdio_cleanup(&dir);
		dir = below;
		if (!load_nested(dir, &list))
			return false;
		if (list)
			wr_raw(layers, &(struct ignore_layer){list, at},
			       sizeof(struct ignore_layer));
		if (layers->bad) {
			ignore_free(list);
			return false;
		}
	}
}

/* Returns 1 if a path is ignored, 0 if it is not, and -1 on error. */
static int match(struct adopt_rules *r, int root, const char *path, bool is_dir)
{
	struct ignore_match unused;
	auto_wr parts = {0}, stack = {0};

	for (const char *c = path; *c; c++)
		wr_u8(&parts, *c == '/' ? 0 : (uint8_t)*c);
	wr_u8(&parts, 0);
	if (parts.bad || !load(r, root))
		return -1;
	wr_raw(&stack, &(struct ignore_layer){r->lists[0], 0}, sizeof(struct ignore_layer));
	const bool is_read = add_nested(root, wr_view(&parts), &stack);

	wr_raw(&stack, &(struct ignore_layer){r->lists[1], 0}, sizeof(struct ignore_layer));
	const struct ignore_layers layers = {(const void *)stack.at,
					     (uint32_t)(stack.len / sizeof(struct ignore_layer))};
	const int result = is_read && !stack.bad
				   ? ignore_match_after(layers, wr_view(&parts), 0, is_dir, &unused)
				   : -1;

	for (uint32_t k = 0; k < layers.count; k++)
		if (layers.at[k].dir_len)
			ignore_free(layers.at[k].list);
	return result;
}

void adopt_rules_put_dir(struct wr *lines, const char *path)
{
	ignore_escape(lines, path);
	wr_bytes(lines, bytes_text("/\n"));
}

void adopt_rules_put_path(struct wr *lines, const char *path)
{
	put_pattern(lines, path);
	wr_u8(lines, '\n');
}

bool adopt_rules_ignore(struct adopt_rules *r, int root, const char *path, bool is_dir)
{
	return match(r, root, path, is_dir) > 0;
}

bool adopt_rules_protect(struct adopt_rules *r, int root, const char *path, const char *new_path,
			 bool is_dir)
{
	const int was_ignored = match(r, root, path, is_dir);
	auto_wr line = {0};

	if (was_ignored < 0) /* Without the rules, the entry may be private. */
		return false;
	if (!was_ignored)
		return true;
	const bool stays_ignored = match(r, root, new_path, is_dir) > 0;

	if (stays_ignored)
		return true;
	adopt_rules_put_path(&line, new_path);
	adopt_rules_fini(r);
	return adopt_rules_append(root, RULES_LOCAL, &line) && match(r, root, new_path, is_dir) > 0;
}
