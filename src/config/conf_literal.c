// SPDX-License-Identifier: MIT
/*
 * conf_literal.c - decide between the two readings of an unquoted name or path
 *
 * The daemon and the command must reach the same decision.  So this uses only what Landlock leaves
 * to the daemon: stat(), access() and /proc.
 */
#include "config/conf_literal.h"
#include "base/text.h"
#include "os/mountinfo.h"
#include "os/paths.h"
#include "store/files.h"
#include <sys/stat.h>

static bool to_path(struct bytes text, char ret[PATHS_MAX])
{
	if (!text.len || text.at[0] != '/' || text.len >= PATHS_MAX)
		return false;
	memcpy(ret, text.at, text.len);
	ret[text.len] = 0;
	return true;
}

static bool is_directory(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

struct search {
	const char *path;
	bool is_mounted, is_inside;
};

static void note_mount(void *search, const struct mountinfo *mount)
{
	struct search *s = search;

	if (!text_is_one_of(bytes_text(mount->type), "fuse.peerfs fuse.sshfs"))
		return;
	s->is_mounted |= strcmp(s->path, mount->on) == 0;
	s->is_inside |= paths_is_within(s->path, mount->on);
}

/* The daemon must not touch a path on one of its mounts, so the table of mounts is asked first.  A
 * directory inside such a mount counts as missing. */
static bool is_mount_point_in_use(const char *path)
{
	struct search s = {.path = path};

	mountinfo_each(note_mount, &s);
	return s.is_mounted || (!s.is_inside && is_directory(path));
}

static bool holds_store(const char *path)
{
	return is_directory(path) && files_are_in(path);
}

static bool literal_is_in_use(const struct conf_key *key, const struct conf_line *line)
{
	char literal[PATHS_MAX], plain[PATHS_MAX];

	if (key->kind != PATH || !to_path(line->literal, literal))
		return false;
	if (strcmp(key->name, "store") != 0)
		return is_mount_point_in_use(literal);
	if (holds_store(literal))
		return true;
	/* An empty directory may be the mount point of the store's disk. */
	return is_directory(literal) && !(to_path(line->value, plain) && holds_store(plain));
}

/* Return the text after the # that starts the line's comment.  It is empty if there is none. */
static struct bytes hash_comment(const struct conf_line *line)
{
	const uint8_t *start = line->value.at + line->value.len;
	const uint8_t *end = line->literal.at + line->literal.len;
	struct bytes rest =
		text_skip_blanks((struct bytes){start, end > start ? (size_t)(end - start) : 0});

	return text_take(&rest, '#') ? rest : (struct bytes){start, 0};
}

static enum conf_reading plain_reading(struct bytes value)
{
	for (size_t k = 0; k < value.len; k++)
		if (text_blank(text_after(value, k)) > 1)
			return CONF_READ_ODD_BLANK;
	return CONF_READ_PLAIN;
}

/* "/media/a # b/store" could be the whole path, unless "/media/a" holds the store. */
static bool may_be_on_absent_disk(const struct conf_key *key, const struct conf_line *line,
				  struct bytes comment)
{
	const struct bytes words = text_skip_blanks(comment);
	char plain[PATHS_MAX];
	size_t len = 0;

	while (len < words.len && words.at[len] != '/' && words.at[len] != ' ')
		len++;
	return strcmp(key->name, "store") == 0 && len > 0 && len < words.len &&
	       words.at[len] == '/' && to_path(line->value, plain) && !holds_store(plain);
}

enum conf_reading conf_literal_choose(const struct conf_key *key, const struct conf_line *line)
{
	if ((key->kind != NAME && key->kind != PATH) || line->is_quoted)
		return CONF_READ_PLAIN;
	if (bytes_equal(line->value, line->literal))
		return plain_reading(line->value);
	if (literal_is_in_use(key, line))
		return CONF_READ_LITERAL;
	const struct bytes comment = hash_comment(line);

	if (!comment.len || text_blank(comment) || comment.at[0] == '#')
		return may_be_on_absent_disk(key, line, comment) ? CONF_READ_DOUBTFUL
								 : plain_reading(line->value);
	/* "laptop #2" and "/media/Disk #b/store" keep their meaning even if the disk is absent. */
	if (text_starts_with_digit(comment) ||
	    (key->kind == PATH && line->value.len && memchr(comment.at, '/', comment.len)))
		return CONF_READ_LITERAL;
	return CONF_READ_DOUBTFUL;
}
