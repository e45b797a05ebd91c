// SPDX-License-Identifier: MIT
/*
 * conf.c - reading and checking peerfs.conf
 *
 * Everything that is wrong becomes a problem with its line; conf_load() takes the first, and
 * conf_check() shows them all.  A line that is accepted but may be misread becomes a warning.
 */
#include "config/conf.h"
#include "base/format.h"
#include "base/suggest.h"
#include "base/text.h"
#include "config/conf_impl.h"
#include "config/conf_line.h"
#include "config/conf_literal.h"
#include "config/conf_normal.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define FILE_BYTES_MAX (1u << 20)
#define SAY_MAX (2 * PATHS_MAX + 200)

struct parse {
	struct conf *conf;
	unsigned line;
	const char *section; /* "device", "log" or "folder"; NULL before the first one */
	struct conf_folder *folder; /* of [folder NAME], or NULL */
	const struct conf_listener *listener;
	unsigned problems;
	bool had_device, had_log; /* sections that were begun */
	bool bad_section; /* what is in it has been said: nothing more about its keys */
	enum err e;
};

__attribute__((format(printf, 3, 0))) static void notify(const struct parse *p, conf_notify *to,
							 const char *format, va_list args)
{
	char text[SAY_MAX];

	(void)vsnprintf(text, sizeof(text), format, args);
	if (to)
		to(p->listener->arg, p->line, text);
}

__attribute__((format(printf, 2, 3))) static void say(struct parse *p, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	notify(p, p->listener->problem, format, args);
	va_end(args);
	p->problems++;
}

__attribute__((format(printf, 2, 3))) static void warn(const struct parse *p, const char *format,
						       ...)
{
	va_list args;

	va_start(args, format);
	notify(p, p->listener->warning, format, args);
	va_end(args);
}

/* ---- did you mean ---- */

struct guess {
	const char *wrong, *best;
	size_t best_distance;
};

static void guess(struct guess *g, const char *word)
{
	size_t d = suggest_distance(bytes_text(g->wrong), bytes_text(word));

	if (d <= strlen(word) / 3 + 1 && (!g->best || d < g->best_distance)) {
		g->best = word;
		g->best_distance = d;
	}
}

static void say_guess(struct parse *p, const char *what, const struct guess *g, const char *known)
{
	if (g->best)
		say(p, "unknown %s \"%s\": did you mean \"%s\"?", what, g->wrong, g->best);
	else
		say(p, "unknown %s \"%s\": expected one of %s", what, g->wrong, known);
}

/* ---- values ---- */

void conf_each_key(void (*visit)(void *arg, const struct conf_key_info *key), void *arg)
{
	for (size_t n = 0; n < conf_keys_count; n++) {
		const struct conf_key *k = &conf_keys[n];

		visit(arg, &(struct conf_key_info){k->section, k->name, k->doc, k->choices});
	}
}

enum conf_applies conf_when_applies(const char *key)
{
	struct conf_address a;

	return conf_address(key, &a) ? CONF_AT_RESTART : conf_keys[a.no].applies;
}

/* Put a checked value into its field; what is wrong with it is said. */
static void store(struct parse *p, const struct conf_key *k, void *base, const char *value)
{
	char *field = (char *)base + k->offset;
	struct conf_normal normal;

	if (!conf_normal_form(k, value, &normal)) {
		say(p, "invalid %s \"%.200s\": %s", k->name, value, normal.reason);
		return;
	}
	if (normal.lacks_unit)
		warn(p, "%s = %s has no unit, so it is read as bytes. Add a unit, as in %sM or %sG",
		     k->name, value, normal.text, normal.text);
	if (normal.is_misleading && strcmp(value, "0") != 0) /* Releases wrote 0 for "any". */
		warn(p, "%s = %.40s means no limit. Write \"any\" for that, or a size such as 100M",
		     k->name, value);
	if (k->kind == NUMBER || k->kind == CHOICE)
		memcpy(field, &normal.number, sizeof(normal.number));
	else
		memcpy(field, normal.text, strlen(normal.text) + 1);
}

static void read_value(struct parse *p, const struct conf_key *k, void *base, struct conf_line line)
{
	const enum conf_reading reading = conf_literal_choose(k, &line);
	char value[PATHS_MAX];

	if (reading == CONF_READ_LITERAL)
		line.value = line.literal;
	if (!conf_line_value(&line, value, sizeof(value))) {
		say(p, "invalid %s: it is longer than %s", k->name,
		    format_count(sizeof(value) - 1, "byte", "bytes").text);
		return;
	}
	if (reading == CONF_READ_LITERAL)
		warn(p,
		     "%s is read as \"%s\", including %s. Put the value that you mean in double "
		     "quotes",
		     k->name, value,
		     strchr(value, '#') ? "the # and the text after it"
					: "its invisible characters");
	if (reading == CONF_READ_DOUBTFUL)
		warn(p,
		     "%s is read as \"%s\", because # starts a comment. Put the value that you "
		     "mean in double quotes",
		     k->name, value);
	if (reading == CONF_READ_ODD_BLANK)
		warn(p,
		     "%s \"%s\" contains a no-break or other special space. Replace it, or put the "
		     "value in double quotes",
		     k->name, value);
	store(p, k, base, value);
}

static void fill_defaults(struct parse *p, const char *section, void *base)
{
	for (size_t n = 0; n < conf_keys_count; n++)
		if (strcmp(conf_keys[n].section, section) == 0)
			store(p, &conf_keys[n], base, conf_keys[n].fallback);
}

/* ---- sections ---- */

bool conf_folder_name_ok(const char *name)
{
	size_t len = strlen(name);

	for (size_t k = 0; k < len; k++) {
		unsigned char c = (unsigned char)name[k];
		bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
			     (c >= '0' && c <= '9') || c >= 0x80;
		if (!plain && !strchr("._-", c))
			return false;
	}
	return len >= 1 && len <= CONF_FOLDER_NAME_MAX && name[0] != '.';
}

static void enter_folder(struct parse *p, const char *name)
{
	struct conf *c = p->conf;

	if (!conf_folder_name_ok(name)) {
		say(p,
		    "invalid folder name \"%s\": use 1 to %d letters, digits, '.', '_' or '-', "
		    "and do not start with '.'",
		    name, CONF_FOLDER_NAME_MAX);
		return;
	}
	if (conf_folder(c, name)) {
		say(p, "section [folder %s] appears twice", name);
		return;
	}
	if (c->folder_count == CONF_FOLDERS_MAX) {
		say(p, "too many folders: the limit is %d", CONF_FOLDERS_MAX);
		return;
	}
	struct conf_folder *more = realloc(c->folders, (c->folder_count + 1) * sizeof(*more));
	if (!more) {
		p->e = fail(ERR_NOMEM);
		return;
	}
	c->folders = more;
	p->folder = &more[c->folder_count++];
	*p->folder = (struct conf_folder){.given = 0};
	memcpy(p->folder->name, name, strlen(name) + 1);
	fill_defaults(p, "folder", p->folder);
	p->section = "folder";
	p->bad_section = false;
}

/* name: what stands between the brackets. */
static void enter(struct parse *p, const char *name)
{
	struct guess g = {.wrong = name};

	p->folder = NULL;
	p->bad_section = true;
	if (strncmp(name, "folder ", 7) == 0) {
		enter_folder(p, name + 7);
		return;
	}
	bool device = strcmp(name, "device") == 0, log = strcmp(name, "log") == 0;
	if ((device && p->had_device) || (log && p->had_log)) {
		say(p, "section [%s] appears twice", name);
		return;
	}
	if (device || log) {
		p->had_device |= device;
		p->had_log |= log;
		p->section = device ? "device" : "log";
		p->bad_section = false;
		return;
	}
	guess(&g, "device");
	guess(&g, "log");
	guess(&g, "folder NAME");
	if (strcmp(name, "folder") == 0)
		g.best = "folder NAME";
	say_guess(p, "section", &g, "device, log, folder NAME");
}

/* ---- lines ---- */

/* A key is in no section of ours: it may be that of another. */
static void say_unknown_key(struct parse *p, const char *section, const char *name)
{
	struct guess g = {.wrong = name};
	char known[200] = "";
	size_t len = 0;

	for (size_t n = 0; n < conf_keys_count; n++) {
		if (strcmp(conf_keys[n].section, section) != 0)
			continue;
		guess(&g, conf_keys[n].name);
		if (len >= sizeof(known))
			continue;
		int w = snprintf(known + len, sizeof(known) - len, "%s%s", len ? ", " : "",
				 conf_keys[n].name);
		len += w > 0 ? (size_t)w : 0;
	}
	say_guess(p, "key", &g, len < sizeof(known) ? known : "the keys in peerfs.conf(5)");
}

static void read_key(struct parse *p, const struct conf_line *line)
{
	char name[CONF_TEXT];

	if (p->bad_section)
		return;
	(void)snprintf(name, sizeof(name), "%.*s", (int)line->name.len,
		       (const char *)line->name.at);
	if (!p->section) {
		say(p, "the key \"%s\" comes before the first [section]", name);
		return;
	}
	void *base = p->folder ? (void *)p->folder : (void *)p->conf;
	uint64_t *given = p->folder ? &p->folder->given : &p->conf->given;

	for (size_t n = 0; n < conf_keys_count; n++) {
		if (strcmp(conf_keys[n].section, p->section) != 0 ||
		    !text_is_one_of(line->name, conf_keys[n].name))
			continue;
		if (*given & UINT64_C(1) << n)
			say(p, "the key \"%s\" appears twice in this section", name);
		*given |= UINT64_C(1) << n;
		read_value(p, &conf_keys[n], base, *line);
		return;
	}
	say_unknown_key(p, p->section, name);
}

static void read_line(struct parse *p, struct bytes text)
{
	const struct conf_line line = conf_line_parse(text);
	char section[CONF_TEXT];

	p->line++;
	switch (line.kind) {
	case CONF_LINE_COMMENT:
		break;
	case CONF_LINE_INVALID:
		say(p, "%s", line.problem);
		p->bad_section |= line.starts_section;
		break;
	case CONF_LINE_SECTION:
		conf_line_section(&line, section, sizeof(section));
		enter(p, section);
		break;
	case CONF_LINE_KEY:
		read_key(p, &line);
		break;
	}
}

enum err conf_parse(struct bytes text, struct conf *ret, const struct conf_listener *listener,
		    unsigned *problems)
{
	struct conf c = {.given = 0};
	struct parse p = {.conf = &c, .listener = listener};
	struct bytes line;

	fill_defaults(&p, "device", &c);
	fill_defaults(&p, "log", &c);
	assert(p.problems == 0); /* the table's own defaults are sound */
	/* Where lines end with LF, prose after a lone CR in a comment is part of the comment. */
	const bool has_lf = text.len && memchr(text.at, '\n', text.len);

	for (bool in_comment = false; !p.e && text_next_line(&text, &line);) {
		const enum conf_line_kind kind = conf_line_parse(line).kind;

		if (!in_comment || kind != CONF_LINE_INVALID)
			read_line(&p, line);
		in_comment =
			has_lf && text.at[-1] == '\r' && (in_comment || kind == CONF_LINE_COMMENT);
	}
	if (p.e) {
		conf_free(&c);
		return p.e;
	}
	if (!c.name[0] && gethostname(c.name, sizeof(c.name) - 1) < 0)
		memcpy(c.name, "device", sizeof("device"));
	*problems = p.problems;
	*ret = c;
	return ERR_OK;
}

void conf_free(struct conf *c)
{
	free(c->folders);
	c->folders = NULL;
	c->folder_count = 0;
}

/* ---- whole files ---- */

enum err conf_read(const char *file, struct wr *text, struct text_encoding *encoding, char *why,
		   size_t why_len)
{
	char *raw = NULL;
	size_t len = 0;

	errno = 0;
	const enum err e = fdio_slurp(AT_FDCWD, file, FILE_BYTES_MAX, &raw, &len);

	if (e == ERR_TOOBIG) {
		(void)snprintf(why, why_len,
			       "cannot read %s: it is larger than the limit of %u MiB", file,
			       FILE_BYTES_MAX >> 20);
		return e;
	}
	if (e && e != ERR_NOENT) {
		(void)snprintf(why, why_len, "cannot read %s: %s", file,
			       errno ? strerror(errno) : err_text(e));
		return e;
	}
	const struct bytes content = e ? bytes_text("") : (struct bytes){(const uint8_t *)raw, len};
	const char *problem = text_decode(content, text);

	if (encoding)
		*encoding = text_detect(content);
	free(raw);
	if (!problem && !text->bad)
		return ERR_OK;
	(void)snprintf(why, why_len, "cannot read %s: %s%s", file,
		       problem ? problem : err_text(ERR_NOMEM),
		       problem ? ". Save it as UTF-8" : "");
	wr_fini(text);
	return problem ? fail(ERR_INVAL) : fail(ERR_NOMEM);
}

void conf_first(void *arg, unsigned line, const char *text)
{
	struct conf_first *f = arg;

	if (f->seen)
		return;
	f->seen = true;
	(void)snprintf(f->why, f->why_len, "%s:%u: %s", f->file, line, text);
}

/* Read and parse a file.  why is set on error; problems in its lines go to the listener. */
static enum err parse_file(const char *file, struct conf *ret, const struct conf_listener *listener,
			   unsigned *problems, char *why, size_t why_len)
{
	struct wr text = {0};
	enum err e = conf_read(file, &text, NULL, why, why_len);

	if (e)
		return e;
	e = conf_parse(wr_view(&text), ret, listener, problems);
	wr_fini(&text);
	if (e)
		(void)snprintf(why, why_len, "cannot read %s: %s", file, err_text(e));
	return e;
}

enum err conf_load(const char *file, struct conf *ret, char *why, size_t why_len)
{
	struct conf_first first = {.file = file, .why = why, .why_len = why_len};
	const struct conf_listener listener = {.problem = conf_first, .arg = &first};
	struct conf c;
	unsigned problems;
	const enum err e = parse_file(file, &c, &listener, &problems, why, why_len);

	if (e)
		return e;
	if (problems) {
		conf_free(&c);
		return fail(ERR_INVAL);
	}
	*ret = c;
	return ERR_OK;
}

unsigned conf_check(const char *file, const struct conf_listener *listener)
{
	char why[CONF_WHY];
	struct conf c;
	unsigned problems;

	if (parse_file(file, &c, listener, &problems, why, sizeof(why))) {
		if (listener->problem)
			listener->problem(listener->arg, 0, why);
		return 1;
	}
	conf_free(&c);
	return problems;
}

static void log_warning(void *arg, unsigned line, const char *text)
{
	const char *const *file = arg;

	report(REPORT_WARN, "%s:%u: %s", *file, line, text);
}

void conf_log_warnings(const char *file)
{
	(void)conf_check(file, &(struct conf_listener){.warning = log_warning, .arg = &file});
}

const struct conf_folder *conf_folder(const struct conf *c, const char *name)
{
	for (size_t k = 0; k < c->folder_count; k++)
		if (strcmp(c->folders[k].name, name) == 0)
			return &c->folders[k];
	return NULL;
}

/* ---- single keys ---- */

enum err conf_address(const char *key, struct conf_address *ret)
{
	const char *first = strchr(key, '.'), *last = strrchr(key, '.');
	size_t len = first ? (size_t)(first - key) : 0;

	*ret = (struct conf_address){.found = false};
	if (!first || strlen(key) >= sizeof(ret->section))
		return fail(ERR_NOENT);
	bool folder = len == 6 && memcmp(key, "folder", 6) == 0;
	if (!folder) {
		memcpy(ret->section, key, len);
	} else {
		if (last == first || !last[1])
			return fail(ERR_NOENT);
		memcpy(ret->section, "folder ", 7);
		memcpy(ret->section + 7, first + 1, (size_t)(last - first - 1));
		if (!conf_folder_name_ok(ret->section + 7))
			return fail(ERR_NOENT);
	}
	const char *name = folder ? last + 1 : first + 1;
	for (size_t n = 0; n < conf_keys_count; n++) {
		if (strcmp(conf_keys[n].section, folder ? "folder" : ret->section) == 0 &&
		    strcmp(conf_keys[n].name, name) == 0) {
			ret->name = conf_keys[n].name;
			ret->no = n;
			ret->found = true;
			return ERR_OK;
		}
	}
	return fail(ERR_NOENT);
}

void conf_value(const struct conf *c, const struct conf_address *a, char *value, size_t len)
{
	const struct conf_key *k = &conf_keys[a->no];
	const void *base = strcmp(k->section, "folder") == 0
				   ? (const void *)conf_folder(c, a->section + 7)
				   : (const void *)c;
	uint32_t number;

	if (!base) {
		(void)snprintf(value, len, "%s", k->fallback);
		return;
	}
	const char *field = (const char *)base + k->offset;
	if (k->kind == NUMBER || k->kind == CHOICE) {
		memcpy(&number, field, sizeof(number));
		if (k->kind == CHOICE)
			(void)snprintf(value, len, "%s", k->choices[number]);
		else
			(void)snprintf(value, len, "%u", number);
		return;
	}
	(void)snprintf(value, len, "%s", field);
}

void conf_no_key(const char *key, char *why, size_t why_len)
{
	const char *last = strrchr(key, '.');
	bool folder = strncmp(key, "folder.", 7) == 0;
	struct guess g = {.wrong = last ? last + 1 : key};

	for (size_t n = 0; n < conf_keys_count; n++) {
		const char *section = conf_keys[n].section;

		if (strcmp(conf_keys[n].name, g.wrong) != 0)
			continue;
		(void)snprintf(why, why_len, "unknown key \"%s\": did you mean \"%s.%s\"?", key,
			       strcmp(section, "folder") == 0 ? "folder.NAME" : section, g.wrong);
		return;
	}
	for (size_t n = 0; n < conf_keys_count; n++)
		if (folder == (strcmp(conf_keys[n].section, "folder") == 0))
			guess(&g, conf_keys[n].name);
	if (g.best)
		(void)snprintf(why, why_len, "unknown key \"%s\": did you mean \"%s\"?", key,
			       g.best);
	else
		(void)snprintf(why, why_len, "unknown key \"%s\". Run: peerfs config list", key);
}

bool conf_lookup(const struct conf *c, const char *key, struct conf_setting *ret, char *why,
		 size_t why_len)
{
	struct conf_address a;

	if (conf_address(key, &a)) {
		conf_no_key(key, why, why_len);
		return false;
	}
	*ret = (struct conf_setting){.name = a.name};
	conf_value(c, &a, ret->value, sizeof(ret->value));
	if (strcmp(conf_keys[a.no].section, "folder") != 0) {
		ret->is_given = c->given >> a.no & 1;
		return true;
	}
	const struct conf_folder *folder = conf_folder(c, a.section + 7);

	(void)snprintf(ret->folder, sizeof(ret->folder), "%.*s", CONF_FOLDER_NAME_MAX,
		       a.section + 7);
	ret->is_given = folder && (folder->given >> a.no & 1);
	return true;
}

enum err conf_get(const char *file, const char *key, char *value, size_t len, char *why,
		  size_t why_len)
{
	struct conf_address a;
	struct conf c;

	if (conf_address(key, &a)) {
		conf_no_key(key, why, why_len);
		return fail(ERR_NOENT);
	}
	enum err e = conf_load(file, &c, why, why_len);
	if (e)
		return e;
	if (strncmp(a.section, "folder ", 7) == 0 && !conf_folder(&c, a.section + 7)) {
		(void)snprintf(why, why_len, "%s has no section [%s]", file, a.section);
		e = fail(ERR_NOENT);
	} else {
		conf_value(&c, &a, value, len);
	}
	conf_free(&c);
	return e;
}
