// SPDX-License-Identifier: MIT
/* test_alerts.c - alerts about mass changes, decisions on them, and members with other settings */
#include "brakefix.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/tree/query/past.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/harm.h"

#define SECOND (UINT64_C(1000) * 1000)
#define HOUR (3600 * SECOND)
#define DAY (24 * HOUR)
#define MASS 30 /* of the FILES, which is over both limits */
#define MANY 99

static void restart_with(struct side *s, bool warn)
{
	s->config.brake = (struct brake_limits){.percent = 30, .files = LIMIT, .warn = warn};
	s->config.keep_ms = (int64_t)(DAY / 1000);
	pair_stop(s);
	pair_start(s);
}

/* Let time pass in steps, so that the devices exchange acknowledgements and collect garbage. */
static void pass(struct pair *p, uint64_t usec)
{
	for (unsigned k = 0; k < 4; k++) {
		pair_wait(p, usec / 4);
		pair_run(p);
	}
}

static void keep_history_for(struct pair *p, uint64_t usec)
{
	struct side *const sides[] = {&p->a, &p->b};

	pair_unlink(p);
	for (size_t k = 0; k < ARRAY_LEN(sides); k++) {
		pair_stop(sides[k]);
		sides[k]->config.keep_ms = (int64_t)(usec / 1000);
		pair_start(sides[k]);
	}
	pair_link(p);
}

/* A has made the files.  B warns, and A warns or holds. */
static void begin_with(struct pair *p, bool a_warns)
{
	begin(p);
	pair_unlink(p);
	restart_with(&p->a, a_warns);
	restart_with(&p->b, true);
	pair_link(p);
	pass(p, HOUR);
}

static const struct device_id *id_of(const struct side *s)
{
	return &s->config.device.pub;
}

static struct alert alert_about(struct side *on, const struct side *author)
{
	struct alert alert = {0};
	const enum err e = alerts_find(node_view(on->node), id_of(author), &alert);

	assert_true(e == ERR_OK || e == ERR_NOENT);
	return e ? (struct alert){0} : alert;
}

static void assert_no_alerts(struct pair *p)
{
	struct alert alert;

	assert_int_equal(alerts_next(node_view(p->a.node), NULL, &alert), ERR_NOENT);
	assert_int_equal(alerts_next(node_view(p->b.node), NULL, &alert), ERR_NOENT);
}

static void accept_alert(struct side *on, const struct side *author)
{
	const struct alert alert = alert_about(on, author);

	assert_true(alert.changes > 0);
	assert_int_equal(pair_step(on, &(struct event){.kind = EV_DECIDE, .decide.alert = &alert}),
			 ERR_OK);
}

/* Take at most so many steps of a rejection.  The result is valid until the next call. */
static const struct revert_result *reject_steps(struct side *on, const struct side *author,
						unsigned steps)
{
	static struct revert_result result;
	const struct alert alert = alert_about(on, author);
	struct revert *revert = revert_new(&alert);

	assert_true(alert.changes > 0);
	while (steps-- && !revert_is_done(revert))
		assert_int_equal(pair_step(on, &(struct event){.kind = EV_DECIDE,
							       .decide = {&alert, revert}}),
				 ERR_OK);
	result = *revert_result(revert);
	revert_free(revert);
	return &result;
}

static const struct revert_result *reject(struct side *on, const struct side *author)
{
	return reject_steps(on, author, UINT32_MAX);
}

static void assert_file(struct side *s, const char *name, const char *text)
{
	struct wr bytes = {0};
	struct shown shown;

	assert_int_equal(pair_lookup(s, name, &shown), ERR_OK);
	const uint64_t file = pair_open(s, shown.id, false);

	assert_int_equal(pair_read(s, file, 0, 100, 0, &bytes), ERR_OK);
	assert_int_equal(pair_close(s, file, false), ERR_OK);
	assert_true(bytes_equal(wr_view(&bytes), bytes_text(text)));
	wr_fini(&bytes);
}

static void assert_original(struct side *s, unsigned from, unsigned to)
{
	char name[16];

	for (unsigned k = from; k < to; k++) {
		name_of(k, name);
		assert_file(s, name, name);
	}
}

enum damage { REMOVE, REWRITE, RECREATE, RENAME_OVER, REWRITE_AND_RENAME, SHRED, DAMAGES };

static void damage(struct side *s, enum damage how, unsigned from, unsigned to)
{
	char name[16];
	char other[32];

	for (unsigned k = from; k < to; k++) {
		name_of(k, name);
		(void)snprintf(other, sizeof(other), "%s.locked", name);
		if (how == REWRITE || how == REWRITE_AND_RENAME || how == SHRED)
			pair_edit(s, name, bytes_text("ransom"));
		if (how == REMOVE || how == RECREATE || how == SHRED)
			assert_int_equal(pair_unlink_name(s, name), ERR_OK);
		if (how == RECREATE || how == RENAME_OVER)
			(void)pair_put(s, how == RECREATE ? name : other, bytes_text("ransom"));
		if (how == RENAME_OVER)
			assert_int_equal(pair_rename(s, other, name), ERR_OK);
		if (how == REWRITE_AND_RENAME)
			assert_int_equal(pair_rename(s, name, other), ERR_OK);
		pair_run(s->pair);
	}
}

/* Each kind of damage is applied whole, alerts both devices, and is undone from its first file. */
static void test_every_damage_is_undone(void **state)
{
	struct node_aside at[4];
	struct pair p;

	(void)state;
	for (enum damage how = 0; how < DAMAGES; how++) {
		begin_with(&p, true);
		damage(&p.b, how, 0, MASS);
		pair_same(&p);
		assert_int_equal(aside(&p.a, at), 0);
		assert_int_equal(alert_about(&p.a, &p.b).latest.files, MASS);
		assert_int_equal(alert_about(&p.b, &p.b).latest.files, MASS);
		const struct revert_result *result = reject(how % 2 ? &p.a : &p.b, &p.b);
		const bool removes = how == REMOVE || how == SHRED;

		assert_int_equal(result->left.count, 0);
		assert_int_equal(result->brought_back.count, removes ? MASS : 0);
		assert_int_equal(result->reverted.count, removes ? 0 : MASS);
		pair_run(&p);
		pair_same(&p);
		assert_int_equal(pair_entries(&p.b), FILES);
		assert_original(&p.b, 0, FILES);
		assert_no_alerts(&p);
		pair_fini(&p);
	}
}

static void assert_rejection_waits(struct side *author)
{
	const struct alert alert = alert_about(author, author);
	struct event ev = {.kind = EV_DECIDE, .decide = {&alert, revert_new(&alert)}};

	assert_int_equal(pair_step(author, &ev), ERR_AGAIN);
	revert_free(ev.decide.revert);
}

/* Files are removed while their last saves are being ingested.  One such save is ordinary work, and
 * many are damage.  The author and the other device come to the same result. */
static void test_removal_during_ingestion(void **state)
{
	struct pair p;
	char name[16];

	(void)state;
	name_of(0, name);
	for (unsigned k = 0; k < 4; k++) {
		struct side *const decider = k & 1 ? &p.b : &p.a;
		const unsigned saved = k & 2 ? MASS : 1;

		begin_with(&p, true);
		p.b.hold_seals = true;
		for (unsigned file = 0; file < saved; file++) {
			pair_seal_now(&p.b);
			damage(&p.b, SHRED, file, file + 1);
		}
		damage(&p.b, REMOVE, saved, MASS);
		assert_rejection_waits(&p.b);
		p.b.hold_seals = false;
		pair_seal_now(&p.b);
		pair_run(&p);
		assert_int_equal(reject(decider, &p.b)->brought_back.count, MASS);
		pair_run(&p);
		pair_same(&p);
		assert_file(&p.b, name, saved == 1 ? "ransom" : name);
		assert_original(&p.b, 1, FILES);
		pair_fini(&p);
	}
}

/* A file that is being written keeps its name, so the rejection is published before its close. */
static void test_open_file_does_not_delay_a_rejection(void **state)
{
	struct shown shown;
	char name[16];
	char locked[32];
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REWRITE_AND_RENAME, 0, MASS);
	name_of(0, name);
	(void)snprintf(locked, sizeof(locked), "%s.locked", name);
	assert_int_equal(pair_lookup(&p.a, locked, &shown), ERR_OK);
	const uint64_t file = pair_open(&p.a, shown.id, true);

	assert_int_equal(pair_write(&p.a, file, 0, bytes_text("edited")), ERR_OK);
	assert_true(reject(&p.a, &p.b)->left.count > 0);
	pair_run(&p);
	assert_original(&p.b, 1, FILES);
	assert_no_alerts(&p);
	assert_int_equal(pair_close(&p.a, file, true), ERR_OK);
	pair_run(&p);
	assert_file(&p.b, locked, "edited");
	pair_fini(&p);
}

static void test_limits_and_window(void **state)
{
	const unsigned most = FILES * 30 / 100;
	struct pair p;

	(void)state;
	begin_with(&p, true);
	pair_unlink(&p); /* the changes arrive together, and count by when they were made */
	damage(&p.b, REWRITE, 0, most);
	damage(&p.b, REWRITE, 0, most);
	pair_wait(&p, ALERTS_WINDOW_MS * 1000 + SECOND);
	damage(&p.b, REWRITE, most, 2 * most);
	pair_link(&p);
	pair_run(&p);
	assert_no_alerts(&p);
	pair_wait(&p, ALERTS_WINDOW_MS * 1000 - SECOND);
	damage(&p.b, REWRITE, 2 * most, 2 * most + 1);
	assert_int_equal(alert_about(&p.a, &p.b).latest.files, most + 1);
	pair_fini(&p);
}

static bool is_pending(struct side *on)
{
	return alerts_are_pending(node_view(on->node), on->node->step.wall_ms);
}

/* A checkpoint waits while a mass change may be under way, and until it is decided. */
static void test_pending(void **state)
{
	const unsigned half = FILES * 30 / 100 / 2;
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REWRITE, 0, half);
	assert_false(is_pending(&p.a));
	damage(&p.b, REWRITE, half, half + 1);
	assert_true(is_pending(&p.a) && is_pending(&p.b));
	pass(&p, HOUR);
	assert_false(is_pending(&p.a) || is_pending(&p.b));
	damage(&p.b, REWRITE, 0, MASS);
	pass(&p, DAY - HOUR);
	assert_true(is_pending(&p.a) && is_pending(&p.b));
	accept_alert(&p.a, &p.b);
	pair_run(&p);
	assert_false(is_pending(&p.a) || is_pending(&p.b));
	pair_fini(&p);
}

/* A device's own new files do not count, also after a restart.  Older ones do. */
static void test_young_files(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	for (unsigned old = 0; old < 2; old++) {
		char name[16];

		for (unsigned k = FILES; k < MANY; k++) {
			name_of(k, name);
			(void)pair_put(&p.b, name, bytes_text(name));
		}
		pair_run(&p);
		pair_unlink(&p);
		restart_with(&p.b, true);
		pair_link(&p);
		pass(&p, ALERTS_YOUNG_MS * 1000 - SECOND + 2 * SECOND * old);
		damage(&p.b, REMOVE, FILES, MANY);
		assert_int_equal(alert_about(&p.a, &p.b).files, old * (MANY - FILES));
	}
	pair_fini(&p);
}

/* Raise the number of files to MANY. */
static void add_files(struct pair *p)
{
	char name[16];

	for (unsigned k = FILES; k < MANY; k++) {
		name_of(k, name);
		(void)pair_put(&p->a, name, bytes_text(name));
	}
	pass(p, HOUR);
}

static void test_other_work_stays(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	add_files(&p);
	pair_edit(&p.b, "file98", bytes_text("before"));
	pass(&p, 8 * SECOND);
	pair_edit(&p.b, "file97", bytes_text("before"));
	pass(&p, 8 * SECOND);
	damage(&p.b, REWRITE, 0, 90);
	pair_edit(&p.b, "file01", bytes_text("author"));
	pair_edit(&p.a, "file02", bytes_text("others"));
	(void)pair_put(&p.b, "report", bytes_text("later"));
	pass(&p, 8 * SECOND);
	pair_edit(&p.b, "file96", bytes_text("latest"));
	pair_run(&p);
	(void)reject(&p.a, &p.b);
	assert_file(&p.a, "file01", "author");
	assert_file(&p.a, "file02", "others");
	assert_file(&p.a, "report", "later");
	assert_file(&p.a, "file96", "latest");
	assert_file(&p.a, "file97", "before");
	assert_original(&p.a, 3, 96);
	pair_fini(&p);
}

static struct inode_id make_in(struct side *s, struct inode_id dir, const char *name,
			       enum inode_type type)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = dir,
				    .name = bytes_text(name),
				    .what = {.type = type, .mode = 0710}}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
	return ev.make.inode;
}

static void remove_in(struct side *s, struct inode_id dir, const char *name, enum event_kind kind)
{
	assert_int_equal(
		pair_step(s, &(struct event){.kind = kind, .name = {dir, bytes_text(name)}}),
		ERR_OK);
}

/* Each row is a directory with the file "beside", and a subdirectory with one file. */
static void test_only_known_output_is_excused(void **state)
{
	static const struct {
		const char *beside, *dir, *file;
		bool counts;
	} rows[] = {
		{".gitignore", "data", "a.bin", true},
		{".gitignore", "out", "a.bin", true},
		{".gitignore", "node_modules", "a.png", false},
		{".gitignore", "src", "a.o", false},
		{"notes", "build", "a.bin", true},
		{"Makefile", "data", "a.bin", true},
		{"Makefile", "out", "a.bin", false},
		{"Makefile", "out", "a.h5", true},
		{"package.json", "dist", "a.png", false},
		{"package.json", "dist", "a.PDF", true},
		{"mix.exs", "deps", "a.ex", false},
	};
	char name[16];
	struct pair p;

	(void)state;
	begin_with(&p, true);
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct harm_census census = {.rows = 100};

		(void)snprintf(name, sizeof(name), "row%zu", k);
		const struct inode_id top = make_in(&p.a, INODE_ROOT, name, TYPE_DIR);
		const uint64_t file =
			pair_open(&p.a, make_in(&p.a, top, rows[k].beside, TYPE_FILE), true);

		assert_int_equal(pair_write(&p.a, file, 0, bytes_text("data/\nout/\n")), ERR_OK);
		assert_int_equal(pair_close(&p.a, file, true), ERR_OK);
		(void)make_in(&p.a, make_in(&p.a, top, rows[k].dir, TYPE_DIR), rows[k].file,
			      TYPE_FILE);
		assert_int_equal(harm_count_below(node_view(p.a.node), &census, top, MANY),
				 1 + rows[k].counts);
	}
	pair_fini(&p);
}

static void test_an_event_is_recent_for_three_days(void **state)
{
	const int64_t day = DAY / 1000, now = 100 * day;
	const struct {
		int64_t arrived_ms, last_ms;
		bool is_recent;
	} rows[] = {
		{now - 3 * day, 1, true}, {now - 3 * day - 1, now, false},
		{now + day, 1, true},     {now + 4 * day, now, false},
		{0, now - day, true},     {0, now - 4 * day, false},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct alert event = {
			.latest = {.arrived_ms = rows[k].arrived_ms, .last_ms = rows[k].last_ms}};

		assert_int_equal(node_guard_is_recent(&event, now), rows[k].is_recent);
	}
}

static void test_work_without_a_long_pause_stays(void **state)
{
	struct shown shown;
	struct pair p;

	(void)state;
	begin_with(&p, true);
	const struct inode_id dir = make_in(&p.a, INODE_ROOT, "dir", TYPE_DIR);

	(void)make_in(&p.a, dir, "pipe", TYPE_FIFO);
	add_files(&p);
	damage(&p.b, REMOVE, 0, 90);
	pair_edit(&p.b, "file95", bytes_text("edited"));
	pass(&p, SECOND / 5);
	remove_in(&p.b, dir, "pipe", EV_UNLINK);
	pair_run(&p);
	const struct revert_result *result = reject(&p.a, &p.b);

	assert_int_equal(result->restored.count, 90);
	assert_int_equal(result->left.count, 2);
	assert_string_equal(result->left.at[0].path, "dir/pipe");
	assert_file(&p.a, "file95", "edited");
	assert_int_equal(view_lookup(node_view(p.a.node), dir, bytes_text("pipe"), &shown),
			 ERR_NOENT);
	pair_fini(&p);
}

/* Later work stays, however many files and saves it has, and each file is listed once. */
static void test_later_work_stays(void **state)
{
	static const struct {
		enum damage change, work;
		unsigned files, saves;
	} cases[] = {
		{REMOVE, REWRITE, LIMIT, 1}, {REMOVE, RENAME_OVER, 3, 1}, {REMOVE, REWRITE, 1, 20},
		{REMOVE, REWRITE, 2, 20},    {REWRITE, REWRITE, 3, 6},    {RECREATE, REWRITE, 3, 1},
	};
	struct pair p;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		begin_with(&p, true);
		damage(&p.b, cases[k].change, 0, MASS);
		pass(&p, 4 * SECOND);
		for (unsigned n = 0; n < cases[k].saves; n++)
			damage(&p.b, cases[k].work, MASS, MASS + cases[k].files);
		const struct revert_result *result = reject(&p.a, &p.b);

		assert_int_equal(result->restored.count, MASS);
		assert_int_equal(result->left.count, cases[k].files);
		assert_file(&p.a, "file30", "ransom");
		assert_original(&p.a, 0, MASS);
		pair_fini(&p);
	}
}

/* Rewrites stay after a mass removal, even if no pause or directory sets them apart. */
static void test_work_without_any_pause_stays(void **state)
{
	struct pair p;

	(void)state;
	for (unsigned before = 0; before < 2; before++) {
		begin_with(&p, true);
		damage(&p.b, REWRITE, MASS, MASS + 2 * before);
		damage(&p.b, REMOVE, 0, MASS);
		damage(&p.b, REWRITE, MASS + 2, MASS + 5);
		damage(&p.b, RENAME_OVER, MASS + 5, MASS + 8);
		const struct revert_result *result = reject(&p.a, &p.b);

		assert_int_equal(result->restored.count, MASS);
		assert_int_equal(result->left.count, 6 + 2 * before);
		assert_file(&p.a, "file33", "ransom");
		assert_file(&p.a, "file36", "ransom");
		assert_original(&p.a, 0, MASS);
		pair_fini(&p);
	}
}

/* What git removed stays removed.  What the mass removal took from a git directory returns. */
static void test_work_of_git_stays(void **state)
{
	struct shown shown;
	struct pair p;

	(void)state;
	for (unsigned by_git = 0; by_git < 2; by_git++) {
		begin_with(&p, true);
		const struct inode_id git = make_in(&p.a, INODE_ROOT, ".git", TYPE_DIR);
		const struct inode_id objects = make_in(&p.a, git, "objects", TYPE_DIR);
		const struct inode_id fan = make_in(&p.a, objects, "ab", TYPE_DIR);
		const struct inode_id refs = make_in(&p.a, git, "refs", TYPE_DIR);

		(void)make_in(&p.a, fan, "cdef", TYPE_FIFO);
		(void)make_in(&p.a, refs, "stash", TYPE_FIFO);
		(void)pair_put(&p.a, "HEAD", bytes_text("ref: refs/heads/main\n"));
		struct event move = {.kind = EV_RENAME,
				     .rename = {.from_dir = INODE_ROOT,
						.from = bytes_text("HEAD"),
						.to_dir = git,
						.to = bytes_text("HEAD")}};

		assert_int_equal(pair_step(&p.a, &move), ERR_OK);
		pass(&p, HOUR);
		damage(&p.b, REMOVE, 0, MASS);
		if (by_git) {
			remove_in(&p.b, refs, "stash", EV_UNLINK);
			(void)make_in(&p.b, refs, "stash", TYPE_FIFO);
		}
		remove_in(&p.b, fan, "cdef", EV_UNLINK);
		remove_in(&p.b, objects, "ab", EV_RMDIR);
		pair_run(&p);
		assert_int_equal(reject(&p.a, &p.b)->restored.count, by_git ? MASS : MASS + 2);
		assert_int_equal(
			view_lookup(node_view(p.a.node), objects, bytes_text("ab"), &shown),
			by_git ? ERR_NOENT : ERR_OK);
		pair_fini(&p);
	}
}

/* The files that a device has restored are not its own new files. */
static void test_restored_files_count(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	for (unsigned round = 0; round < 3; round++) {
		damage(&p.b, REMOVE, 0, MASS);
		assert_int_equal(alert_about(&p.a, &p.b).files, MASS);
		assert_int_equal(reject(&p.b, &p.b)->restored.count, MASS);
		pass(&p, 4 * SECOND * round);
		assert_no_alerts(&p);
	}
	assert_original(&p.a, 0, FILES);
	pair_fini(&p);
}

/* The list of what was left starts with the taken names, and omits the files that are back. */
static void test_list_of_left_files(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REMOVE, 35, 36);
	pass(&p, 4 * SECOND);
	(void)pair_put(&p.a, "file35", bytes_text("file35"));
	damage(&p.b, REMOVE, 0, MASS);
	pass(&p, 4 * SECOND);
	(void)pair_put(&p.a, "file00", bytes_text("later"));
	damage(&p.b, REWRITE, 36, 38);
	const struct revert_result *result = reject(&p.a, &p.b);

	assert_int_equal(result->left.count, 3);
	assert_string_equal(result->left.at[0].path, "file00");
	assert_int_equal(result->left.at[0].reason, REVERT_TAKEN);
	pair_fini(&p);
}

/* A change that comes file by file is undone whole, without the work that differs from it. */
static void test_slow_change(void **state)
{
	struct pair p;

	(void)state;
	for (enum damage how = 0; how < DAMAGES; how++) {
		begin_with(&p, true);
		for (unsigned k = 0; k < MASS; k++) {
			damage(&p.b, how, k, k + 1);
			pair_wait(&p, 2 * SECOND);
		}
		if (how != REMOVE)
			pair_edit(&p.b, "file39", bytes_text("middle"));
		pair_wait(&p, 2 * SECOND);
		pair_edit(&p.b, "file39", bytes_text("latest"));
		pair_run(&p);
		assert_int_equal(reject(&p.a, &p.b)->left.count, 1);
		assert_file(&p.a, "file39", "latest");
		assert_original(&p.a, 0, MASS);
		pair_fini(&p);
	}
}

static void test_names_used_since_stay(void **state)
{
	struct shown shown;
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REMOVE, 0, MASS);
	pass(&p, 4 * SECOND);
	(void)pair_put(&p.b, "file00", bytes_text("later"));
	(void)pair_put(&p.b, "file01", bytes_text("later"));
	(void)pair_put(&p.a, "file02", bytes_text("removed on purpose"));
	assert_int_equal(pair_unlink_name(&p.a, "file02"), ERR_OK);
	pair_run(&p);
	assert_int_equal(reject(&p.a, &p.b)->left.count, 3);
	assert_file(&p.a, "file00", "later");
	assert_int_equal(pair_lookup(&p.a, "file02", &shown), ERR_NOENT);
	assert_original(&p.a, 3, FILES);
	pair_fini(&p);
}

static void test_names_used_in_a_new_directory_stay(void **state)
{
	struct shown shown;
	struct pair p;

	(void)state;
	begin_with(&p, true);
	struct inode_id dir = make_in(&p.a, INODE_ROOT, "d", TYPE_DIR);

	(void)make_in(&p.a, dir, "used", TYPE_FIFO);
	(void)make_in(&p.a, dir, "other", TYPE_FIFO);
	pair_run(&p);
	remove_in(&p.b, dir, "used", EV_UNLINK);
	remove_in(&p.b, dir, "other", EV_UNLINK);
	remove_in(&p.b, INODE_ROOT, "d", EV_RMDIR);
	damage(&p.b, REMOVE, 0, MASS);
	pass(&p, 4 * SECOND);
	dir = make_in(&p.a, INODE_ROOT, "d", TYPE_DIR);
	(void)make_in(&p.a, dir, "used", TYPE_FIFO);
	remove_in(&p.a, dir, "used", EV_UNLINK);
	pair_run(&p);
	assert_int_equal(reject(&p.a, &p.b)->left.count, 1);
	struct view *v = node_view(p.a.node);

	assert_int_equal(view_lookup(v, dir, bytes_text("used"), &shown), ERR_NOENT);
	assert_int_equal(view_lookup(v, dir, bytes_text("other"), &shown), ERR_OK);
	pair_fini(&p);
}

/* A tree that is removed and installed again returns, except for the files saved since. */
static void test_reinstalled_files_are_undone(void **state)
{
	char name[16];
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REMOVE, 0, MASS);
	for (unsigned k = 0; k < MASS; k++) {
		name_of(k, name);
		(void)pair_put(&p.b, name, bytes_text("installed"));
	}
	pass(&p, 4 * SECOND);
	damage(&p.b, RECREATE, 0, 1);
	assert_int_equal(reject(&p.a, &p.b)->left.count, 1);
	assert_file(&p.a, "file00", "ransom");
	assert_original(&p.a, 1, FILES);
	pair_fini(&p);
}

/* The root is a bare repository.  A pruned ref returns unless packed-refs was written since. */
static void test_refs_packed_since_stay(void **state)
{
	enum { UNTOUCHED, PACKED_SINCE, REMOVED_TOO, CASES };
	struct shown shown;
	struct pair p;

	(void)state;
	for (unsigned packed = 0; packed < CASES; packed++) {
		begin_with(&p, true);
		const struct inode_id refs = make_in(&p.a, INODE_ROOT, "refs", TYPE_DIR);

		(void)make_in(&p.a, INODE_ROOT, "objects", TYPE_DIR);
		(void)make_in(&p.a, refs, "stash", TYPE_FIFO);
		(void)pair_put(&p.a, "HEAD", bytes_text("ref: refs/heads/main\n"));
		(void)pair_put(&p.a, "packed-refs", bytes_text("# old\n"));
		pair_run(&p);
		remove_in(&p.b, refs, "stash", EV_UNLINK);
		if (packed == REMOVED_TOO)
			remove_in(&p.b, INODE_ROOT, "packed-refs", EV_UNLINK);
		damage(&p.b, REMOVE, 0, MASS);
		if (packed == PACKED_SINCE)
			pair_edit(&p.a, "packed-refs", bytes_text("# new\n"));
		(void)reject(&p.a, &p.b);
		assert_int_equal(
			view_lookup(node_view(p.a.node), refs, bytes_text("stash"), &shown),
			packed == PACKED_SINCE ? ERR_NOENT : ERR_OK);
		pair_fini(&p);
	}
}

static void test_directories_return_after_their_tombstones(void **state)
{
	struct node_counts counts;
	struct view_attr attr;
	struct shown s = {.id = INODE_ROOT};
	struct pair p;

	(void)state;
	begin_with(&p, true);
	keep_history_for(&p, 30 * DAY);
	const struct inode_id top = make_in(&p.a, INODE_ROOT, "x", TYPE_DIR);
	const struct inode_id inner = make_in(&p.a, top, "x", TYPE_DIR);

	(void)make_in(&p.a, inner, "x", TYPE_FIFO);
	pair_run(&p);
	remove_in(&p.b, inner, "x", EV_UNLINK);
	remove_in(&p.b, top, "x", EV_RMDIR);
	remove_in(&p.b, INODE_ROOT, "x", EV_RMDIR);
	damage(&p.b, REMOVE, 0, MASS);
	for (unsigned k = 0; k < 3; k++)
		pass(&p, 2 * DAY);
	node_counts(p.a.node, &counts);
	assert_int_equal(counts.removed, 0);
	assert_int_equal(reject(&p.a, &p.b)->restored.count, MASS + 3);
	pair_run(&p);
	for (unsigned k = 0; k < 3; k++) {
		assert_int_equal(view_lookup(node_view(p.b.node), s.id, bytes_text("x"), &s),
				 ERR_OK);
		assert_int_equal(view_stat(node_view(p.b.node), s.id, &attr), ERR_OK);
		assert_int_equal(attr.mode, 0710);
	}
	assert_int_equal(s.type, TYPE_FIFO);
	pair_fini(&p);
}

static void test_concurrent_rejections_merge(void **state)
{
	struct pair p;

	(void)state;
	for (enum damage how = 0; how < DAMAGES; how++) {
		begin_with(&p, true);
		damage(&p.b, how, 0, MASS);
		pair_unlink(&p);
		(void)reject(&p.a, &p.b);
		(void)reject(&p.b, &p.b);
		pair_link(&p);
		pair_run(&p);
		pair_same(&p);
		assert_int_equal(pair_entries(&p.a), FILES);
		assert_int_equal(pair_conflicts(&p.a), 0);
		assert_no_alerts(&p);
		pair_fini(&p);
	}
}

/* pair_start() replays the journal into an empty index. */
static void test_interrupted_rejection_continues(void **state)
{
	const unsigned files = MANY;
	struct pair p;

	(void)state;
	begin_with(&p, true);
	add_files(&p);
	damage(&p.b, REMOVE, 0, files);
	pair_unlink(&p);
	const uint64_t first = reject_steps(&p.a, &p.b, 1)->restored.count;

	assert_in_range(first, 1, files - 1);
	restart_with(&p.a, true);
	const struct revert_result *second = reject(&p.a, &p.b);

	assert_int_equal(second->unchanged, first);
	assert_int_equal(second->restored.count, files - first);
	assert_original(&p.a, 0, files);
	restart_with(&p.a, true);
	assert_int_equal(alert_about(&p.a, &p.b).changes, 0);
	pair_fini(&p);
}

static uint32_t versions_of(struct side *s, const char *name)
{
	struct past_versions versions = {0};
	struct past_dir root;

	past_root(&root);
	const enum err e = past_versions(node_view(s->node), &root, bytes_text(name), &versions);
	const uint32_t count = e ? 0 : versions.count;

	past_versions_fini(&versions);
	return count;
}

static uint32_t alert_rows(struct side *s)
{
	uint8_t at[KV_KEY_MAX] = {TABLE_ALERT};
	struct bytes key = {at, 1};
	struct bytes value;
	uint32_t count = 0;

	for (; !kv_next_in(s->kv, (struct bytes){at, key.len}, 1, true, &key, &value); count++)
		memcpy(at, key.at, key.len);
	return count;
}

/* An alert can be decided until its history expires.  Then it ends, and keeps nothing. */
static void test_an_alert_ends_with_the_history(void **state)
{
	enum { REJECTED, ACCEPTED, UNDECIDED, ENDINGS };
	struct pair p;

	(void)state;
	for (unsigned ending = 0; ending < ENDINGS; ending++) {
		begin_with(&p, true);
		damage(&p.b, REMOVE, 0, MASS / 2);
		damage(&p.b, REWRITE, MASS / 2, MASS);
		pass(&p, DAY - HOUR);
		assert_true(is_pending(&p.a) && is_pending(&p.b));
		assert_int_equal(versions_of(&p.a, "file00"), 1);
		assert_int_equal(versions_of(&p.b, "file29"), 2);
		if (ending == ACCEPTED)
			accept_alert(&p.a, &p.b);
		if (ending == REJECTED)
			assert_int_equal(reject(&p.a, &p.b)->restored.count, MASS);
		pass(&p, 4 * HOUR);
		assert_false(is_pending(&p.a) || is_pending(&p.b));
		assert_no_alerts(&p);
		pass(&p, ending == REJECTED ? 8 * DAY : 4 * HOUR);
		assert_int_equal(versions_of(&p.b, "file00"), ending == REJECTED);
		assert_int_equal(versions_of(&p.b, "file29"), 1);
		if (ending != UNDECIDED)
			assert_in_range(alert_rows(&p.a), 1, 5);
		if (ending == REJECTED)
			assert_original(&p.b, 0, MASS);
		pair_fini(&p);
	}
}

/* Make the row of the only mass change look as in 0.4.0, which lacks the last two numbers. */
static void shorten_change_row(struct side *s)
{
	struct walk w = {.prefix = rows_key(TABLE_ALERT)};
	struct view *v = node_view(s->node);
	auto_wr row = {0};

	rows_key_part(&w.prefix, bytes_text("c"));
	assert_true(rows_each(v, &w, &row));
	rows_put(v, &w.at, (struct bytes){row.at, row.len - 2 * sizeof(uint64_t)});
	rows_flush(v);
}

static void test_an_alert_of_an_older_release_gets_the_full_time(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REWRITE, 0, MASS);
	pass(&p, DAY - HOUR);
	shorten_change_row(&p.a);
	pass(&p, DAY - HOUR);
	assert_true(is_pending(&p.a) && !is_pending(&p.b));
	assert_int_equal(versions_of(&p.a, "file00"), 2);
	pass(&p, DAY);
	assert_no_alerts(&p);
	pair_fini(&p);
}

static void remove_on_purpose(struct side *s, unsigned count)
{
	char name[16];

	for (unsigned k = 0; k < count; k++) {
		name_of(k, name);
		struct event ev = {.kind = EV_UNLINK,
				   .is_intended = true,
				   .name = {INODE_ROOT, bytes_text(name)}};

		assert_int_equal(pair_step(s, &ev), ERR_OK);
		pair_run(s->pair);
	}
}

/* Intended removals raise nothing, excuse nothing else, and are not undone with a mass change. */
static void test_intended_removals(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	remove_on_purpose(&p.b, FILES / 2);
	assert_no_alerts(&p);
	assert_false(is_pending(&p.a) || is_pending(&p.b));
	pass(&p, 8 * SECOND);
	damage(&p.b, REMOVE, FILES / 2, FILES);
	assert_int_equal(alert_about(&p.a, &p.b).files, FILES / 2);
	assert_int_equal(reject(&p.a, &p.b)->restored.count, FILES / 2);
	assert_original(&p.a, FILES / 2, FILES);
	pair_fini(&p);
}

static void test_the_brake_accepts_no_excuse(void **state)
{
	struct node_aside at[4];
	struct pair p;

	(void)state;
	begin_with(&p, false);
	remove_on_purpose(&p.b, MASS);
	assert_int_equal(aside(&p.a, at), 1);
	pair_fini(&p);
}

static void test_versions_are_not_thinned_until_the_decision(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	pair_stop(&p.a);
	p.a.config.keep_ms = (int64_t)(30 * DAY / 1000);
	pair_start(&p.a);
	pair_link(&p);
	pair_edit(&p.a, "file00", bytes_text("short-lived"));
	pass(&p, 4 * SECOND);
	pair_edit(&p.a, "file00", bytes_text("kept, because another device replaces it"));
	pass(&p, 4 * SECOND);
	damage(&p.b, REWRITE, 0, MASS);
	pass(&p, 4 * SECOND);
	for (int k = 0; k < 10; k++) /* the last ten are never thinned */
		pair_edit(&p.a, "file00", bytes_text(k % 2 ? "odd" : "even"));
	pass(&p, 8 * DAY);
	assert_int_equal(versions_of(&p.a, "file00"), 14);
	accept_alert(&p.a, &p.b);
	pass(&p, 8 * DAY);
	assert_int_equal(versions_of(&p.a, "file00"), 13);
	pair_fini(&p);
}

/* One alert stands for all changes of a device.  Deciding on them takes no room in the roster. */
static void test_many_changes(void **state)
{
	const unsigned changes = 12;
	struct pair p;

	(void)state;
	begin_with(&p, true);
	const struct hash roster = pair_roster_head(&p);

	damage(&p.b, REWRITE, 0, MASS);
	for (unsigned k = 1; k < changes; k++) {
		pass(&p, HOUR);
		damage(&p.b, RECREATE, 0, MASS);
	}
	assert_int_equal(alert_about(&p.a, &p.b).changes, changes);
	assert_int_equal(alert_about(&p.a, &p.b).files, changes * MASS);
	(void)reject(&p.a, &p.b);
	pass(&p, HOUR);
	assert_int_equal(alert_about(&p.b, &p.b).changes, changes - 1);
	accept_alert(&p.a, &p.b);
	pass(&p, HOUR);
	assert_no_alerts(&p);
	assert_in_range(alert_rows(&p.b), 1, 10);
	assert_memory_equal(pair_roster_head(&p).b, roster.b, HASH_LEN);
	pair_fini(&p);
}

static void test_rejecting_one_change_after_another(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REWRITE, 0, MASS);
	pass(&p, HOUR);
	damage(&p.b, REMOVE, 0, MASS);
	(void)reject(&p.a, &p.b);
	pass(&p, HOUR);
	assert_file(&p.b, "file00", "ransom");
	(void)reject(&p.a, &p.b);
	pair_run(&p);
	assert_original(&p.b, 0, FILES);
	assert_no_alerts(&p);
	pair_fini(&p);
}

/* A decision covers only what its device had seen. */
static void test_decision_during_the_change(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REMOVE, 0, 15);
	pair_unlink(&p);
	damage(&p.b, REMOVE, 15, FILES);
	accept_alert(&p.a, &p.b);
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(alert_about(&p.a, &p.b).files, FILES - 15);
	assert_int_equal(alert_about(&p.b, &p.b).files, FILES - 15);
	pair_fini(&p);
}

static struct node_guard_peer peer_of(struct side *s)
{
	struct node_guard_peer peer;

	node_guard_peer(s->node, id_of(pair_other(s)), &peer);
	return peer;
}

/* The author hears of a hold within a second or two.  An acceptance there dismisses its alert. */
static void test_holder_tells_and_accepts(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, false);
	damage(&p.b, REMOVE, 0, MASS);
	assert_true(peer_of(&p.b).unconfirmed);
	pass(&p, 2 * SECOND);
	assert_true(peer_of(&p.b).holds);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	assert_false(peer_of(&p.b).holds);
	pass(&p, 2 * SECOND);
	assert_false(peer_of(&p.b).unconfirmed);
	assert_no_alerts(&p);
	pair_same(&p);
	pair_fini(&p);
}

static struct side *add_warner(struct pair *p)
{
	struct side *c = pair_add(p, "gamma");

	c->config.brake = p->b.config.brake;
	pair_stop(c);
	pair_start(c);
	pair_let_in(&p->a, c, ROLE_WRITER);
	pair_meet(&p->a, &p->b);
	pair_run(p);
	return c;
}

static void sync_up(struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_run(x->pair);
}

/* A holder follows a rejection made elsewhere, and does not hold the restoring changes. */
static void test_holder_follows_a_rejection(void **state)
{
	struct node_aside at[4];
	struct pair p;

	(void)state;
	begin_with(&p, false);
	struct side *c = add_warner(&p);

	damage(&p.b, REWRITE, 0, MASS);
	assert_int_equal(aside(&p.a, at), 1);
	sync_up(&p.b, c);
	(void)reject(c, &p.b);
	sync_up(&p.a, c);
	assert_int_equal(aside(&p.a, at), 0);
	assert_original(&p.a, 0, FILES);
	assert_int_equal(alert_about(&p.a, &p.b).changes + alert_about(&p.a, c).changes, 0);
	assert_int_equal(alert_about(c, &p.b).changes + alert_about(c, c).changes, 0);
	pair_fini(&p);
}

/* A quarantine cannot take back what another member has built on, so the holder gets an alert. */
static void test_failed_quarantine_raises_an_alert(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, false);
	struct side *c = add_warner(&p);

	damage(&p.b, REMOVE, 0, MASS);
	assert_int_equal(decide(&p.a, MEMBER_REJECT), ERR_OK);
	pair_forget(&p);
	sync_up(&p.b, c);
	(void)pair_put(c, "built on it", bytes_text("work"));
	sync_up(&p.a, c);
	assert_int_equal(alert_about(&p.a, &p.b).files, MASS);
	(void)reject(&p.a, &p.b);
	pair_run(&p);
	assert_original(c, 0, FILES);
	assert_int_equal(alert_about(c, &p.b).changes, 0);
	pair_fini(&p);
}

/* Only the records that really undo a change are exempt after a rejection. */
static void test_a_rejection_excuses_nothing_else(void **state)
{
	struct pair p;

	(void)state;
	begin_with(&p, true);
	damage(&p.b, REMOVE, 0, 15);
	(void)reject(&p.b, &p.b);
	damage(&p.b, REWRITE, 15, FILES);
	assert_int_equal(alert_about(&p.a, &p.b).files, FILES - 15);
	pair_fini(&p);
}

/* A has no guard, so it proposes a checkpoint during an alert of B. */
static void begin_without_guard(struct pair *p)
{
	char name[16];

	pair_init_checkpoints(p, ROLE_WRITER, UINT32_MAX);
	restart_with(&p->b, true);
	for (unsigned k = 0; k < FILES; k++) {
		name_of(k, name);
		(void)pair_put(&p->a, name, bytes_text(name));
	}
	pair_link(p);
	pass(p, HOUR);
}

static void truncate_logs(struct side *s)
{
	struct event ev = {.kind = EV_TRUNCATE_LOGS, .truncation.trust_clock = true};
	const enum err e = pair_step(s, &ev);

	assert_true(e == ERR_OK || e == ERR_REFUSED); /* a writer makes no new checkpoint */
	pair_steps_pass(s->pair, 150);
	assert_int_equal(node_floor_number(s->node), 1);
}

static uint64_t counted_files(struct side *s)
{
	struct alert_author author;

	(void)alert_rows_author(node_view(s->node), id_of(s), &author);
	return author.files;
}

/* A truncation drops the entries of a change, and replays its rejection. */
static void test_rejection_of_a_truncated_change_does_not_count(void **state)
{
	struct pair p;

	(void)state;
	for (enum damage how = 0; how < DAMAGES; how++) {
		begin_without_guard(&p);
		damage(&p.a, how, 0, MASS);
		assert_int_equal(node_checkpoint_request(p.a.node), ERR_OK);
		pair_steps_pass(&p, 150);
		(void)reject(&p.b, &p.a);
		pass(&p, HOUR);
		truncate_logs(&p.b);
		assert_no_alerts(&p);
		assert_int_equal(counted_files(&p.b), 0);
		assert_original(&p.b, 0, FILES);
		pair_fini(&p);
	}
}

/* During a rejection, edits of older versions in the base count, and of newer ones after it. */
static void test_a_base_excuses_nothing_else(void **state)
{
	struct pair p;

	(void)state;
	begin_without_guard(&p);
	add_files(&p);
	pair_steps_checkpoint(&p);
	damage(&p.a, REMOVE, 0, MANY - 10);
	pass(&p, HOUR);
	damage(&p.a, REWRITE, MANY - 5, MANY);
	assert_in_range(reject_steps(&p.b, &p.a, 1)->restored.count, 1, MANY - 11);
	damage(&p.b, REWRITE, MANY - 10, MANY);
	assert_int_equal(counted_files(&p.b), 10);
	pair_fini(&p);
}

static void test_decision_format(void **state)
{
	const struct decision d = {DECISION_REJECTED, {{7}}, 0x0102, 0x0304, 5};
	const uint8_t expected[DECISION_BYTES] = {2, 7, [33] = 2, 1, [41] = 4, 3, [49] = 5};
	uint8_t body[DECISION_BYTES + 1] = {0};
	struct decision back;
	struct record r;

	(void)state;
	decision_encode(&d, body, &r);
	assert_memory_equal(body, expected, DECISION_BYTES);
	for (r.unknown.len = 0; r.unknown.len <= sizeof(body); r.unknown.len++)
		assert_int_equal(decision_decode(&r, &back), r.unknown.len == DECISION_BYTES);
	assert_true(back.kind == d.kind && back.first == d.first && back.last == d.last);
	r.unknown.len = DECISION_BYTES;
	for (body[0] = 0; body[0] < 8; body[0]++)
		assert_int_equal(decision_decode(&r, &back), body[0] >= 1 && body[0] <= 4);
	body[0] = DECISION_ACCEPTED;
	body[40] = 1; /* first is after last */
	assert_false(decision_decode(&r, &back));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_damage_is_undone),
		cmocka_unit_test(test_removal_during_ingestion),
		cmocka_unit_test(test_open_file_does_not_delay_a_rejection),
		cmocka_unit_test(test_limits_and_window),
		cmocka_unit_test(test_pending),
		cmocka_unit_test(test_young_files),
		cmocka_unit_test(test_other_work_stays),
		cmocka_unit_test(test_only_known_output_is_excused),
		cmocka_unit_test(test_an_event_is_recent_for_three_days),
		cmocka_unit_test(test_work_without_a_long_pause_stays),
		cmocka_unit_test(test_later_work_stays),
		cmocka_unit_test(test_work_without_any_pause_stays),
		cmocka_unit_test(test_work_of_git_stays),
		cmocka_unit_test(test_restored_files_count),
		cmocka_unit_test(test_list_of_left_files),
		cmocka_unit_test(test_slow_change),
		cmocka_unit_test(test_names_used_since_stay),
		cmocka_unit_test(test_names_used_in_a_new_directory_stay),
		cmocka_unit_test(test_reinstalled_files_are_undone),
		cmocka_unit_test(test_refs_packed_since_stay),
		cmocka_unit_test(test_directories_return_after_their_tombstones),
		cmocka_unit_test(test_concurrent_rejections_merge),
		cmocka_unit_test(test_interrupted_rejection_continues),
		cmocka_unit_test(test_an_alert_ends_with_the_history),
		cmocka_unit_test(test_an_alert_of_an_older_release_gets_the_full_time),
		cmocka_unit_test(test_intended_removals),
		cmocka_unit_test(test_the_brake_accepts_no_excuse),
		cmocka_unit_test(test_versions_are_not_thinned_until_the_decision),
		cmocka_unit_test(test_many_changes),
		cmocka_unit_test(test_rejecting_one_change_after_another),
		cmocka_unit_test(test_decision_during_the_change),
		cmocka_unit_test(test_holder_tells_and_accepts),
		cmocka_unit_test(test_holder_follows_a_rejection),
		cmocka_unit_test(test_failed_quarantine_raises_an_alert),
		cmocka_unit_test(test_a_rejection_excuses_nothing_else),
		cmocka_unit_test(test_rejection_of_a_truncated_change_does_not_count),
		cmocka_unit_test(test_a_base_excuses_nothing_else),
		cmocka_unit_test(test_decision_format),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
