/* SPDX-License-Identifier: MIT */
/* savefix.h - programs on a pair save one document, in each way.  Include cmocka first. */
#ifndef SAVEFIX_H
#define SAVEFIX_H

#include "base/cleanup.h"
#include "pair_steps.h"
#include "replica/content/overtaken.h"
#include <stdio.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define LATE_USEC (OVERTAKEN_GRACE_USEC + 1)

/* The saved text is the shortest, so a save without truncation leaves the end of the other. */
#define START "start"
#define THEIRS "theirs"
#define MINE "mine"

enum way {
	TRUNCATE,
	OVERWRITE, /* and then truncate */
	RENAME_OVER,
	TWO_RENAMES, /* Word */
	UNLINK_CREATE,
	BACKUP_RENAME, /* vim */
	UNLINK_LINK, /* a rename from an ignored name */
	WAYS
};

static struct pair p;
static struct inode_id dir; /* of the document */
static const char *doc;
static bool restarts; /* A is restarted between the steps */
static struct process_id caller; /* of the steps on A; zeros: unknown */
static char label[80];

static inline void step(struct side *s, struct event ev)
{
	if (s == &p.a)
		ev.caller = caller;
	OK(pair_step(s, &ev));
}

static inline struct inode_id id_of(struct side *s, const char *name)
{
	struct shown entry;

	OK(view_lookup(node_view(s->node), dir, bytes_text(name), &entry));
	return entry.id;
}

static inline uint64_t open_document(struct side *s, bool write)
{
	struct event ev = {.kind = EV_OPEN,
			   .caller = s == &p.a ? caller : (struct process_id){0},
			   .open = {.inode = id_of(s, doc), .write = write, .may_load = !write}};

	OK(pair_step(s, &ev));
	return ev.open.file;
}

static inline void write_and_close(struct side *s, uint64_t file, const char *text)
{
	OK(pair_write(s, file, 0, bytes_text(text)));
	OK(pair_truncate(s, file, strlen(text)));
	OK(pair_close(s, file, true));
}

static inline void create(struct side *s, const char *name, const char *text)
{
	struct event ev = {.kind = EV_MAKE,
			   .caller = s == &p.a ? caller : (struct process_id){0},
			   .make = {dir,
				    bytes_text(name),
				    {.type = TYPE_FILE, .mode = 0644},
				    .open = true,
				    .write = true}};

	OK(pair_step(s, &ev));
	write_and_close(s, ev.make.file, text);
}

static inline void move(struct side *s, const char *from, const char *to)
{
	step(s, (struct event){.kind = EV_RENAME,
			       .rename = {dir, dir, bytes_text(from), bytes_text(to), 0}});
}

static inline void erase(struct side *s, const char *name)
{
	step(s, (struct event){.kind = EV_UNLINK, .name = {dir, bytes_text(name)}});
}

/* A restart takes longer than the grace period. */
static inline void pause_between_steps(struct side *s)
{
	if (!restarts || s != &p.a)
		return;
	auto_wr files = {0};

	pair_unlink(&p);
	node_hand_over(s->node, &files);
	s->files = wr_view(&files);
	pair_stop(s);
	p.now += LATE_USEC;
	pair_start(s);
	pair_link(&p);
}

static inline void save_in_place(struct side *s, bool truncates, const char *text)
{
	const uint64_t file = open_document(s, true);

	if (truncates)
		OK(pair_truncate(s, file, 0));
	pause_between_steps(s);
	write_and_close(s, file, text);
}

static inline void save(struct side *s, enum way way, const char *text)
{
	if (way == TRUNCATE || way == OVERWRITE) {
		save_in_place(s, way == TRUNCATE, text);
		return;
	}
	const bool has_backup = way == TWO_RENAMES || way == BACKUP_RENAME;

	if (way != UNLINK_CREATE && way != BACKUP_RENAME)
		create(s, "new", text);
	if (has_backup)
		move(s, doc, "old");
	else if (way != RENAME_OVER)
		erase(s, doc);
	pause_between_steps(s);
	if (way == UNLINK_CREATE || way == BACKUP_RENAME) {
		create(s, doc, text);
	} else if (way == UNLINK_LINK) {
		step(s, (struct event){.kind = EV_LINK,
				       .link = {id_of(s, "new"), dir, bytes_text(doc)}});
		erase(s, "new");
	} else {
		move(s, "new", doc);
	}
	if (has_backup)
		erase(s, "old");
}

static inline void arrive(enum way way, const char *text)
{
	save(&p.b, way, text);
	step(&p.b, (struct event){.kind = EV_CUT}); /* B may have the document open, too. */
	pair_run(&p);
}

static inline void read_start(struct side *s, uint64_t file, struct wr *ret)
{
	OK(pair_read(s, file, 0, 20, 0, ret));
}

/* Open the document and read it. */
static inline uint64_t load(struct side *s, bool write)
{
	const uint64_t file = open_document(s, write);
	auto_wr text = {0};

	read_start(s, file, &text);
	return file;
}

static inline void begin_in(const char *dir_name, const char *name)
{
	pair_fini(&p);
	pair_init(&p, ROLE_WRITER);
	OK(pair_mkdir(&p.a, dir_name, &dir));
	doc = name;
	caller = (struct process_id){0};
	create(&p.a, doc, START);
	pair_run(&p);
}

static inline void begin(void)
{
	begin_in("office", "plan");
}

/* Describe the files in the order of their names, as "TEXT" or, for conflict copies, "(TEXT)". */
static inline void describe(struct side *s, struct wr *ret)
{
	struct shown entry = {0};

	for (struct shown last = entry;
	     !view_next(node_view(s->node), dir, (struct bytes){last.name, last.name_len}, &entry);
	     last = entry) {
		const bool is_copy = strstr((const char *)entry.name, "(conflict ") != NULL;
		const uint64_t file = pair_open(s, entry.id, false);

		wr_bytes(ret, bytes_text(is_copy ? "(" : last.name_len ? " " : ""));
		read_start(s, file, ret);
		wr_bytes(ret, bytes_text(is_copy ? ")" : ""));
		OK(pair_close(s, file, false));
	}
	wr_u8(ret, 0);
}

static inline void expect(const char *wanted)
{
	auto_wr found = {0};
	uint32_t copies = 0;

	pair_run(&p);
	pair_same(&p);
	describe(&p.a, &found);
	if (strcmp((const char *)found.at, wanted) != 0)
		print_error("%s\n", label);
	assert_string_equal((const char *)found.at, wanted);
	for (const char *c = wanted; *c; c++)
		copies += *c == '(';
	assert_int_equal(pair_conflicts(&p.b), copies);
}

static inline bool shows(struct side *s, const char *text)
{
	auto_wr found = {0};

	describe(s, &found);
	return strstr((const char *)found.at, text) != NULL;
}

static inline void write_at(struct side *s, uint64_t file, uint64_t off, const char *text)
{
	OK(pair_write(s, file, off, bytes_text(text)));
	OK(pair_close(s, file, true));
	pair_run(&p);
}

static const struct process_id painter = {.program = 1, .pid = 10, .parent = 2};
static const struct process_id viewer = {.program = 2, .pid = 12, .parent = 2};

static inline void read_as(struct process_id who)
{
	caller = who;
	OK(pair_close(&p.a, load(&p.a, false), false));
}

static inline void exit_of(struct process_id who)
{
	step(&p.a, (struct event){.kind = EV_EXITED, .exited = {&who.pid, 1}});
}

static inline void save_as(struct process_id who, enum way way, const char *text)
{
	caller = who;
	save(&p.a, way, text);
}

static inline int reset(void **state)
{
	(void)state;
	restarts = false;
	label[0] = 0;
	pair_init(&p, ROLE_NONE);
	return 0;
}

#define TEST(name) cmocka_unit_test_prestate_setup_teardown(name, reset, pair_steps_teardown, &p)

#endif
