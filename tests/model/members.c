// SPDX-License-Identifier: MIT
/*
 * members.c - whole nodes whose members come and go, driven by a script
 *
 * Reads lines of tab-separated words, as members.py writes them, and prints what came of each.  B
 * founded the folder and is an admin, as is C; A may write, D is a reader.  Nobody is linked but
 * while two meet.  E is what somebody keeps of a store: an image, or another life of that device.
 *
 *	-	begin TITLE		a new folder with all four in it
 *	-	wait MS			time passes
 *	A	write PATH TEXT		a file is made, or gets other bytes; a version is cut
 *	A	mkdir PATH		and unlink, rmdir, rename FROM TO; prints ok or no
 *	B	meet A			if both are members: what one has, the other gets
 *	B	remove A		and retire, reader, writer, admin, accept, reject
 *	B	invite A		it comes in again, as one that may write
 *	A	brake			it holds whoever removes or rewrites anything
 *	A	kill			and starts again
 *	A	image | restore		into E, and back
 *	E	start			it is another life of A from now on
 *	A	view			all it shows; what it has set aside; the roles
 *
 * Operations and decisions print ok or no.
 */
#include "fake_suite.h"
#include "pair.h"
#include "replay.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define WORDS_MAX 8
#define LINE_MAX_BYTES 1024
#define ASIDE_MAX 16

static struct pair all;
static struct side *now_a; /* an image may have taken its place */
static bool made;

static struct side *side_of(const char *name)
{
	must(name[0] >= 'A' && name[0] <= 'E' && !name[1], "a device");
	return name[0] == 'A' ? now_a : name[0] == 'B' ? &all.a : all.more[name[0] - 'C'];
}

static void begin(void)
{
	if (made)
		pair_fini(&all);
	made = true;
	pair_init(&all, ROLE_WRITER);
	now_a = &all.b;
	pair_let_in(&all.a, pair_add(&all, "C"), ROLE_ADMIN);
	pair_let_in(&all.a, pair_add(&all, "D"), ROLE_READER);
	pair_unlink(&all);
}

/* ---- what programs do ---- */

/* The directory that holds path, and the last name. */
static enum err split(struct side *s, const char *path, struct inode_id *dir, struct bytes *name)
{
	struct replica r = {.view = node_view(s->node)};
	const char *slash = strrchr(path, '/');
	char head[PATH_BYTES];
	struct shown at;

	must(slash != NULL, "a path");
	snprintf(head, sizeof(head), "%.*s", (int)(slash - path), path);
	*name = bytes_text(slash + 1);
	enum err e = find(&r, head, &at);
	if (!e)
		*dir = at.id;
	return e;
}

static enum err make(struct side *s, const char *path, enum inode_type type, struct inode_id *ret)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.what = (struct make){.type = type, .mode = type == TYPE_DIR ? 0755 : 0644};
	enum err e = split(s, path, &ev.make.dir, &ev.make.name);
	if (!e)
		e = pair_step(s, &ev);
	*ret = ev.make.inode;
	return e;
}

static enum err write_text(struct side *s, const char *path, const char *text)
{
	struct replica r = {.view = node_view(s->node)};
	struct shown at;
	enum err e = find(&r, path, &at);

	if (e == ERR_NOENT)
		e = make(s, path, TYPE_FILE, &at.id);
	if (e)
		return e;
	uint64_t file = pair_open(s, at.id, true);
	e = pair_truncate(s, file, 0);
	if (!e)
		e = pair_write(s, file, 0, bytes_text(text));
	enum err closed = pair_close(s, file, true);
	return e ? e : closed;
}

static enum err take_away(struct side *s, const char *path, enum event_kind kind)
{
	struct event ev = {.kind = kind};
	enum err e = split(s, path, &ev.name.dir, &ev.name.name);

	return e ? e : pair_step(s, &ev);
}

static enum err rename_path(struct side *s, const char *from, const char *to)
{
	struct event ev = {.kind = EV_RENAME};
	enum err e = split(s, from, &ev.rename.from_dir, &ev.rename.from);

	if (!e)
		e = split(s, to, &ev.rename.to_dir, &ev.rename.to);
	return e ? e : pair_step(s, &ev);
}

/* One that programs do; false: it is none. */
static bool operation(struct side *s, char **arg, enum err *ret)
{
	struct inode_id made_now;

	if (strcmp(arg[0], "write") == 0)
		*ret = write_text(s, arg[1], arg[2]);
	else if (strcmp(arg[0], "mkdir") == 0)
		*ret = make(s, arg[1], TYPE_DIR, &made_now);
	else if (strcmp(arg[0], "unlink") == 0)
		*ret = take_away(s, arg[1], EV_UNLINK);
	else if (strcmp(arg[0], "rmdir") == 0)
		*ret = take_away(s, arg[1], EV_RMDIR);
	else if (strcmp(arg[0], "rename") == 0)
		*ret = rename_path(s, arg[1], arg[2]);
	else
		return false;
	return true;
}

/* ---- what members decide ---- */

static bool decision(struct side *s, char **arg, enum err *ret)
{
	static const struct {
		const char *word;
		enum member_kind what;
		enum role role;
	} kinds[] = {{"remove", MEMBER_REMOVE, ROLE_NONE}, {"retire", MEMBER_RETIRE, ROLE_NONE},
		     {"reader", MEMBER_ROLE, ROLE_READER}, {"writer", MEMBER_ROLE, ROLE_WRITER},
		     {"admin", MEMBER_ROLE, ROLE_ADMIN},   {"accept", MEMBER_ACCEPT, ROLE_NONE},
		     {"reject", MEMBER_REJECT, ROLE_NONE}};
	struct event ev = {.kind = EV_ADMIT};

	for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
		if (strcmp(arg[0], kinds[k].word) != 0)
			continue;
		ev.member.what = kinds[k].what;
		ev.member.role = kinds[k].role;
		ev.member.subject = side_of(arg[1])->config.device.pub;
		*ret = pair_step(s, &ev);
		return true;
	}
	return false;
}

/* By the word of s. */
static enum role role_of(struct side *s, struct side *whom)
{
	struct node_member m[8];
	uint32_t count = node_members(s->node, m, ARRAY_LEN(m));

	for (uint32_t k = 0; k < count; k++)
		if (memcmp(&m[k].device, &whom->config.device.pub, sizeof(m[k].device)) == 0)
			return m[k].role;
	return ROLE_NONE;
}

/* Until neither has anything more to say, also a moment later. */
static void meet(struct side *a, struct side *b)
{
	if (role_of(a, b) == ROLE_NONE || role_of(b, a) == ROLE_NONE)
		return;
	pair_meet(a, b);
	for (int k = 0; k < 3; k++) {
		pair_run(&all);
		pair_wait(&all, 1000000);
	}
	pair_run(&all);
	pair_unlink(&all);
}

/* ---- stores ---- */

static void start_again(struct side *s)
{
	if (s->node)
		pair_stop(s);
	pair_start(s);
}

/* The image takes its place. */
static void restore(void)
{
	pair_stop(now_a);
	now_a = side_of("E");
	pair_start(now_a);
}

/* ---- what is shown ---- */

static const char *letter(const struct device_id *d)
{
	static const char *const names[] = {"A", "B", "C", "D"};

	for (size_t k = 0; k < ARRAY_LEN(names); k++)
		if (memcmp(&side_of(names[k])->config.device.pub, d, sizeof(*d)) == 0)
			return names[k];
	return "?";
}

static void print(struct side *s)
{
	static const char *const whys[] = {
		[ASIDE_BRAKE] = "held", [ASIDE_LIMIT] = "set aside", [ASIDE_CAUSES] = "follows"};
	struct replica shown = {.view = node_view(s->node)};
	struct node_aside aside[ASIDE_MAX];
	struct wr w = {0};

	node_check(s->node);
	print_view(&shown, &w);
	print_stats(&shown, &w);
	fwrite(w.at, 1, w.len, stdout);
	wr_fini(&w);
	uint32_t count = node_aside(s->node, aside, ASIDE_MAX);
	for (uint32_t k = 0; k < count; k++)
		printf("~ %s\t%s\n", whys[aside[k].why], letter(&aside[k].device));
	for (const char *who = "ABCD"; *who; who++)
		printf("%c=%d%s", *who, (int)role_of(s, side_of((char[]){*who, 0})),
		       who[1] ? " " : "\n");
}

/* ---- the script ---- */

static void run(struct side *s, char **arg)
{
	enum err e = ERR_OK;

	if (strcmp(arg[0], "meet") == 0) {
		meet(s, side_of(arg[1]));
	} else if (strcmp(arg[0], "invite") == 0) {
		pair_let_in(s, side_of(arg[1]), ROLE_WRITER);
		pair_unlink(&all);
	} else if (strcmp(arg[0], "brake") == 0) {
		s->config.brake = (struct brake_limits){.percent = 1};
		start_again(s);
	} else if (strcmp(arg[0], "kill") == 0) {
		start_again(s);
	} else if (strcmp(arg[0], "image") == 0) {
		pair_copy(s);
	} else if (strcmp(arg[0], "restore") == 0) {
		restore();
	} else if (strcmp(arg[0], "start") == 0) {
		pair_start(s);
	} else if (strcmp(arg[0], "view") == 0) {
		print(s);
	} else {
		must(operation(s, arg, &e) || decision(s, arg, &e), arg[0]);
		printf("%s\n", e ? "no" : "ok");
	}
}

int main(void)
{
	char line[LINE_MAX_BYTES], *words[WORDS_MAX];

	seal_use_fake(true);
	while (fgets(line, sizeof(line), stdin)) {
		int count = 0;
		line[strcspn(line, "\n")] = 0;
		for (char *at = line; at && count < WORDS_MAX; count++) {
			words[count] = at;
			at = strchr(at, '\t');
			if (at)
				*at++ = 0;
		}
		must(count > 1, "a line has words");
		if (strcmp(words[0], "-") != 0) {
			run(side_of(words[0]), words + 1);
		} else if (strcmp(words[1], "wait") == 0) {
			pair_wait(&all, strtoull(words[2], NULL, 10) * 1000);
		} else {
			begin();
			printf("%s\n", words[2]);
		}
	}
	if (made)
		pair_fini(&all);
	return 0;
}
