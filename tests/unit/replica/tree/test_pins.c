// SPDX-License-Identifier: MIT
/*
 * test_pins.c - an operation changes what it is about, and nothing else
 *
 * In a folder where much is shown as it is only because of something else, each operation is done
 * to each entry.  Every other path then shows the same file, with the same text.
 */
#include "base/hash.h"
#include "contested.h"
#include <stdio.h>

#define PATH_LEN 200

struct seen {
	char path[PATH_LEN];
	struct inode_id id;
	bool is_dir;
	uint64_t text, mode, uid, gid;
};
struct tree {
	uint32_t count;
	struct seen at[ENTRIES_MAX];
};

static void look(struct fix *f, struct tree *t)
{
	struct inode_id dir = INODE_ROOT;
	char above[PATH_LEN] = "";

	t->count = 0;
	for (uint32_t k = 0;; k++) { /* the entries of each directory behind it */
		struct shown s = {0};
		struct bytes after = {NULL, 0};
		for (; view_next(f->v, dir, after, &s) == ERR_OK;
		     after = (struct bytes){s.name, s.name_len}) {
			struct view_attr a;
			assert_true(t->count < ENTRIES_MAX);
			struct seen *e = &t->at[t->count++];
			assert_int_equal(view_stat(f->v, s.id, &a), ERR_OK);
			*e = (struct seen){.id = s.id,
					   .is_dir = s.type == TYPE_DIR,
					   .mode = a.mode,
					   .uid = a.uid,
					   .gid = a.gid};
			e->text = hash_xxh(a.content, 0);
			assert_true(snprintf(e->path, PATH_LEN, "%s/%s", above,
					     (const char *)s.name) < PATH_LEN);
		}
		while (k < t->count && !t->at[k].is_dir)
			k++;
		if (k == t->count)
			return;
		dir = t->at[k].id;
		memcpy(above, t->at[k].path, PATH_LEN);
	}
}

static const struct seen *find(const struct tree *t, const char *path)
{
	for (uint32_t k = 0; k < t->count; k++)
		if (strcmp(t->at[k].path, path) == 0)
			return &t->at[k];
	return NULL;
}

static bool is_at(const char *path, const char *top) /* or below it */
{
	const size_t len = strlen(top);

	return len && strncmp(path, top, len) == 0 && (path[len] == 0 || path[len] == '/');
}

/* What is in a and not at the touched paths is in b, too. */
static void same_but(const struct tree *a, const struct tree *b, const char *const touched[2],
		     const char *what)
{
	for (uint32_t k = 0; k < a->count; k++) {
		const struct seen *x = &a->at[k], *y = find(b, x->path);
		if (is_at(x->path, touched[0]) || is_at(x->path, touched[1]))
			continue;
		if (!y || !inode_equal(x->id, y->id) || x->text != y->text || x->mode != y->mode)
			print_error("%s %s: %s is another\n", what, touched[0], x->path);
		assert_true(y && inode_equal(x->id, y->id));
		assert_true(x->text == y->text && x->mode == y->mode);
		assert_true(x->uid == y->uid && x->gid == y->gid);
	}
}

/* An operation on an entry; the other path that it changes, if any, into other. */
struct trial {
	struct fix *f;
	const struct seen *e;
	struct place at;
	char other[PATH_LEN];
};

static enum err take_away(struct trial *t)
{
	return t->e->is_dir ? local_rmdir(t->f->v, &t->f->e, t->at.parent, t->at.name)
			    : local_unlink(t->f->v, &t->f->e, t->at.parent, t->at.name);
}

static enum err move(struct trial *t, const char *name, unsigned flags)
{
	const struct place to = in(INODE_ROOT, name);

	snprintf(t->other, sizeof(t->other), "/%s", name);
	return local_rename(t->f->v, &t->f->e, &t->at, &to, flags);
}

static enum err move_away(struct trial *t)
{
	return move(t, "new", 0);
}

static enum err move_over(struct trial *t)
{
	return move(t, "lost", 0);
}

static enum err move_over_kept(struct trial *t)
{
	return move(t, "kept", 0);
}

static enum err exchange(struct trial *t)
{
	return move(t, "lost", LOCAL_EXCHANGE);
}

static enum err exchange_dir(struct trial *t)
{
	return move(t, "united", LOCAL_EXCHANGE);
}

static enum err add_link(struct trial *t)
{
	snprintf(t->other, sizeof(t->other), "/new");
	return local_link(t->f->v, &t->f->e, t->e->id, INODE_ROOT, bytes_text("new"));
}

static enum err settle(struct trial *t)
{
	const struct settle s = {.dir = t->at.parent,
				 .file = t->at.name,
				 .names = &t->at.name,
				 .count = 1,
				 .keep = -1};

	return local_settle(t->f->v, &t->f->e, &s);
}

static const struct {
	const char *name;
	enum err (*run)(struct trial *t);
	bool moves, stays; /* it is at the other path then; it is where it was */
} trials[] = {{"remove", take_away, false, false},     {"rename", move_away, true, false},
	      {"rename over", move_over, true, false}, {"rename over", move_over_kept, true, false},
	      {"exchange", exchange, true, true},      {"exchange", exchange_dir, true, true},
	      {"link", add_link, true, true},          {"settle", settle, false, true}};

/* One operation on the n-th entry of a folder of its own; false: there is none. */
static bool try_one(size_t which, uint32_t n)
{
	static struct tree before, after;
	struct fix *f = contested();
	struct trial t = {.f = f};

	look(f, &before);
	if (n >= before.count) {
		fix_free(f);
		return false;
	}
	const struct seen *e = t.e = &before.at[n];
	char up[PATH_LEN];
	snprintf(up, sizeof(up), "%s", e->path);
	char *name = strrchr(up, '/');
	*name = 0;
	const struct seen *above = find(&before, up);
	t.at = in(above ? above->id : INODE_ROOT, name + 1);
	const enum err bad = trials[which].run(&t);
	look(f, &after);
	const bool same = strcmp(e->path, t.other) == 0;
	const char *touched[2] = {e->path, t.other};
	if (bad || same)
		touched[0] = touched[1] = "";
	same_but(&before, &after, touched, trials[which].name);
	same_but(&after, &before, touched, trials[which].name);
	if (!bad && !same) {
		const struct seen *there = find(&after, t.other);
		assert_true(!trials[which].moves || (there && inode_equal(there->id, e->id)));
		assert_int_equal(find(&after, e->path) != NULL, trials[which].stays);
	}
	fix_free(f);
	return true;
}

static void test_nothing_else_changes(void **state)
{
	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(trials); k++)
		for (uint32_t n = 0; try_one(k, n);)
			n++;
}

/* A version is that of all names of its file. */
static void test_edits(void **state)
{
	static struct tree before, after;

	(void)state;
	for (uint32_t n = 0; n == 0 || n < before.count; n++) {
		struct fix *f = contested();
		look(f, &before);
		const struct seen *e = &before.at[n];
		if (!e->is_dir) {
			assert_int_equal(local_edit(f->v, &f->e, e->id), ERR_OK);
			assert_int_equal(fix_content(f, e->id, "edited"), ERR_OK);
		}
		look(f, &after);
		assert_int_equal(after.count, before.count);
		for (uint32_t k = 0; k < before.count; k++) {
			const struct seen *x = &before.at[k], *y = find(&after, x->path);
			assert_true(y && inode_equal(x->id, y->id));
			assert_int_equal(x->text != y->text,
					 !e->is_dir && inode_equal(x->id, e->id));
		}
		fix_free(f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nothing_else_changes),
		cmocka_unit_test(test_edits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
