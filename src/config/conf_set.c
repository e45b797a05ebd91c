// SPDX-License-Identifier: MIT
/*
 * conf_set.c - change one key of peerfs.conf and leave everything else as its owner wrote it
 *
 * The file is text with comments, so it is edited line by line and never written anew from what was
 * parsed.  The outcome is parsed before it replaces the file: what would be refused later is
 * refused now, and the file stays as it was.
 */
#include "base/cleanup.h"
#include "base/text.h"
#include "config/conf.h"
#include "config/conf_impl.h"
#include "config/conf_line.h"
#include "config/conf_literal.h"
#include "config/conf_normal.h"
#include "os/fdio.h"
#include "os/paths.h"
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>

struct edit {
	const char *file;
	struct conf_address address; /* without a name, the whole section is removed */
	const char *value; /* in normal form; NULL removes the key */
	bool quotes;
	struct text_encoding encoding;
	struct bytes line_end;
	struct wr out;
	char *why;
	size_t why_len;
};

/* ---- the new text ---- */

static struct bytes line_end_of(struct bytes text)
{
	struct bytes rest = text, line;

	if (!text_next_line(&rest, &line) || line.len == text.len)
		return bytes_text("\n");
	return (struct bytes){line.at + line.len, text.len - rest.len - line.len};
}

static void put_text(struct edit *edit, const char *text)
{
	wr_bytes(&edit->out, bytes_text(text));
}

static void end_line(struct edit *edit)
{
	const struct wr *out = &edit->out;

	if (out->len && out->at[out->len - 1] != '\n' && out->at[out->len - 1] != '\r')
		wr_bytes(&edit->out, edit->line_end);
}

static void put_key(struct edit *edit)
{
	put_text(edit, edit->address.name);
	put_text(edit, " = ");
	if (edit->quotes)
		conf_line_quote(edit->value, &edit->out);
	else
		put_text(edit, edit->value);
}

/* Write the key in place of a line that ends at end, keeping its indentation, comment and line end.
 */
static void replace_key(struct edit *edit, const uint8_t *start, const struct conf_line *line,
			const uint8_t *end)
{
	const struct conf_key *key = &conf_keys[edit->address.no];
	const struct bytes old =
		conf_literal_choose(key, line) == CONF_READ_LITERAL ? line->literal : line->value;
	const uint8_t *rest = old.at + old.len;

	wr_raw(&edit->out, start, (size_t)(line->name.at - start));
	put_key(edit);
	if (rest < end && (*rest == ';' || *rest == '#'))
		put_text(edit, " ");
	wr_raw(&edit->out, rest, (size_t)(end - rest));
}

static bool starts_section(const struct conf_line *line, const char *section)
{
	char name[CONF_TEXT];

	if (line->kind != CONF_LINE_SECTION)
		return false;
	conf_line_section(line, name, sizeof(name));
	return strcmp(name, section) == 0;
}

/* Return the offset after the last line of the section that is not empty, or 0 if there is no such
 * section.  *has_key tells whether the key is in it. */
static size_t find_section_end(struct bytes text, const struct conf_address *a, bool *has_key)
{
	struct bytes rest = text, raw;
	bool inside = false;
	size_t end = 0;

	*has_key = false;
	while (text_next_line(&rest, &raw)) {
		const struct conf_line line = conf_line_parse(raw);

		if (line.starts_section)
			inside = starts_section(&line, a->section);
		if (inside && text_trim(raw).len)
			end = text.len - rest.len;
		if (inside && line.kind == CONF_LINE_KEY && text_is_one_of(line.name, a->name))
			*has_key = true;
	}
	return end;
}

/* Copy text with the key added after offset at, or in a new section if at is 0. */
static void add_key(struct edit *edit, struct bytes text, size_t at)
{
	wr_raw(&edit->out, text.at, at ? at : text.len);
	end_line(edit);
	if (!at) {
		if (text.len)
			wr_bytes(&edit->out, edit->line_end);
		put_text(edit, "[");
		put_text(edit, edit->address.section);
		put_text(edit, "]");
		end_line(edit);
	}
	put_key(edit);
	end_line(edit);
	if (at)
		wr_bytes(&edit->out, text_after(text, at));
}

/* Copy text with the key replaced or removed, or with the section removed. */
static void change_lines(struct edit *edit, struct bytes rest)
{
	const struct conf_address *a = &edit->address;
	struct bytes raw;
	bool inside = false;

	while (text_next_line(&rest, &raw)) {
		const struct conf_line line = conf_line_parse(raw);

		if (line.starts_section)
			inside = starts_section(&line, a->section);
		if (inside && !a->name)
			continue;
		if (!inside || line.kind != CONF_LINE_KEY || !text_is_one_of(line.name, a->name))
			wr_raw(&edit->out, raw.at, (size_t)(rest.at - raw.at));
		else if (edit->value)
			replace_key(edit, raw.at, &line, rest.at);
	}
}

static void apply(struct edit *edit, struct bytes text)
{
	bool has_key = false;
	const size_t end = edit->value ? find_section_end(text, &edit->address, &has_key) : 0;

	wr_reset(&edit->out);
	if (edit->value && !has_key)
		add_key(edit, text, end);
	else
		change_lines(edit, text);
}

/* ---- checking it ---- */

/* Return true if the value could be misread without quotes, whatever exists on disk. */
static bool needs_quotes(const struct edit *edit)
{
	struct bytes rest = wr_view(&edit->out), raw;
	bool inside = false;

	while (text_next_line(&rest, &raw)) {
		const struct conf_line line = conf_line_parse(raw);

		if (line.starts_section)
			inside = starts_section(&line, edit->address.section);
		if (inside && line.kind == CONF_LINE_KEY &&
		    text_is_one_of(line.name, edit->address.name))
			return line.is_quoted ||
			       !bytes_equal(line.value, bytes_text(edit->value)) ||
			       conf_literal_choose(&conf_keys[edit->address.no], &line) !=
				       CONF_READ_PLAIN;
	}
	return false;
}

static enum err cannot_write(const struct edit *edit, enum err e, const char *reason)
{
	(void)snprintf(edit->why, edit->why_len, "cannot write %s: %s", edit->file, reason);
	return e;
}

static enum err check(const struct edit *edit)
{
	struct conf_first first = {.file = edit->file, .why = edit->why, .why_len = edit->why_len};
	const struct conf_listener listener = {.problem = conf_first, .arg = &first};
	struct conf c;
	unsigned problems;
	const enum err e = edit->out.bad
				   ? fail(ERR_NOMEM)
				   : conf_parse(wr_view(&edit->out), &c, &listener, &problems);

	if (e)
		return cannot_write(edit, e, err_text(e));
	conf_free(&c);
	return problems ? fail(ERR_INVAL) : ERR_OK;
}

/* ---- the file ---- */

static enum err save(const struct edit *edit, int dirfd, const char *name)
{
	struct wr content = {0};

	if (!text_encode(wr_view(&edit->out), edit->encoding, &content)) {
		wr_fini(&content);
		return cannot_write(edit, fail(ERR_INVAL),
				    "its encoding cannot hold this value. Save it as UTF-8");
	}
	const enum err e =
		content.bad ? fail(ERR_NOMEM) : fdio_replace(dirfd, name, wr_view(&content), 0600);

	wr_fini(&content);
	return e ? cannot_write(edit, e, err_text(e)) : ERR_OK;
}

static enum err rewrite(struct edit *edit, int dirfd, const char *name)
{
	struct wr text = {0};
	enum err e = conf_read(edit->file, &text, &edit->encoding, edit->why, edit->why_len);

	if (e)
		return e;
	/* Without a mark, UTF-16 is recognized only as long as most of it is ASCII. */
	edit->encoding.has_mark |= edit->encoding.unit_size > 1;
	edit->line_end = line_end_of(wr_view(&text));
	apply(edit, wr_view(&text));
	if (edit->value && needs_quotes(edit)) {
		edit->quotes = true;
		apply(edit, wr_view(&text));
	}
	e = check(edit);
	if (!e)
		e = save(edit, dirfd, name);
	wr_fini(&text);
	wr_fini(&edit->out);
	return e;
}

/* Replace the file itself, not a symbolic link to it. */
static enum err lock_and_rewrite(struct edit *edit)
{
	auto_free char *real = malloc(PATH_MAX);

	if (!real)
		return cannot_write(edit, fail(ERR_NOMEM), strerror(ENOMEM));
	if (!realpath(edit->file, real)) {
		if (errno != ENOENT || strlen(edit->file) >= PATH_MAX)
			return cannot_write(edit, fail(fdio_errno(errno)), strerror(errno));
		memcpy(real, edit->file, strlen(edit->file) + 1);
	}
	char *slash = strrchr(real, '/');
	const char *dir = !slash ? "." : slash == real ? "/" : real;

	if (slash)
		*slash = 0;
	const enum err e = paths_make(dir);

	if (e)
		return cannot_write(edit, e, err_text(e));
	auto_fd dirfd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dirfd < 0)
		return cannot_write(edit, fail(fdio_errno(errno)), strerror(errno));
	/* Two commands must not undo each other's change.  NFS cannot lock a directory, and there
	 * they can. */
	(void)flock(dirfd, LOCK_EX);
	return rewrite(edit, dirfd, slash ? slash + 1 : real);
}

enum err conf_validate(const char *key, const char *value, char ret[PATHS_MAX], char *why,
		       size_t why_len)
{
	struct conf_address a;
	struct conf_normal normal;

	if (conf_address(key, &a)) {
		conf_no_key(key, why, why_len);
		return fail(ERR_NOENT);
	}
	if (!conf_normal_form(&conf_keys[a.no], value, &normal)) {
		(void)snprintf(why, why_len, "cannot set %s to \"%.120s\": %s", key, value,
			       normal.reason);
		return fail(ERR_INVAL);
	}
	if (strpbrk(normal.text, "\n\r")) {
		(void)snprintf(why, why_len, "cannot set %s: the value contains a line break", key);
		return fail(ERR_INVAL);
	}
	if (normal.lacks_unit) {
		(void)snprintf(why, why_len,
			       "cannot set %s to %.12s: the unit is missing. Write %.12sM or "
			       "%.12sG, or %.12sB for bytes",
			       key, normal.text, normal.text, normal.text, normal.text);
		return fail(ERR_INVAL);
	}
	memcpy(ret, normal.text, strlen(normal.text) + 1);
	return ERR_OK;
}

bool conf_is_misleading(const char *key, const char *value)
{
	struct conf_address a;
	struct conf_normal normal;

	return !conf_address(key, &a) && conf_normal_form(&conf_keys[a.no], value, &normal) &&
	       normal.is_misleading;
}

static enum err address_of(const char *key, const char *value, struct conf_address *ret)
{
	enum err e = conf_address(key, ret);

	if (!e || value || strncmp(key, "folder.", 7) != 0 || !conf_folder_name_ok(key + 7))
		return e;
	*ret = (struct conf_address){.name = NULL}; /* a whole section */
	(void)snprintf(ret->section, sizeof(ret->section), "folder %s", key + 7);
	return ERR_OK;
}

enum err conf_set(const char *file, const char *key, const char *value, char *why, size_t why_len)
{
	char normal[PATHS_MAX];
	struct edit edit = {
		.file = file, .value = value ? normal : NULL, .why = why, .why_len = why_len};

	if (address_of(key, value, &edit.address)) {
		conf_no_key(key, why, why_len);
		return fail(ERR_NOENT);
	}
	const enum err e = value ? conf_validate(key, value, normal, why, why_len) : ERR_OK;

	return e ? e : lock_and_rewrite(&edit);
}
