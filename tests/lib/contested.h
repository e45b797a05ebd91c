/* SPDX-License-Identifier: MIT */
/* contested.h - a folder with all in it that can be contested, for tests of the view */
#ifndef CONTESTED_H
#define CONTESTED_H

#include "viewfix.h"

#define ENTRIES_MAX 48
#define B 2u /* another device: its records have seen nothing of ours */

static inline void foreign_inode(struct fix *f, uint64_t op, enum inode_type type,
				 const char *birth)
{
	struct record r = {.kind = REC_INODE, .inode = {B, op}};

	r.ino.type = type;
	r.ino.born = (struct stamp){f->t + op, B};
	r.ino.has_birth = birth != NULL;
	if (birth)
		r.ino.birth = (struct place){INODE_ROOT, bytes_text(birth)};
	assert_int_equal(fix_foreign(f, &r, B, op, f->t + op, NULL), ERR_OK);
}

static inline void foreign_place(struct fix *f, uint64_t op, struct inode_id i, struct name_id n,
				 struct place at)
{
	struct record r = {.kind = REC_LINK, .inode = i};

	r.link.name = n;
	r.link.has_place = true;
	r.link.place = at;
	assert_int_equal(fix_foreign(f, &r, B, op, f->t + op, NULL), ERR_OK);
}

static inline void foreign_content(struct fix *f, uint64_t op, struct inode_id i, const char *text)
{
	struct record r = {.kind = REC_CONTENT, .inode = i};
	struct wr w = {0};

	manifest_inline(&w, bytes_text(text));
	r.content.content = wr_view(&w);
	assert_int_equal(fix_foreign(f, &r, B, op, f->t + op, NULL), ERR_OK);
	wr_fini(&w);
}

static inline struct place in(struct inode_id dir, const char *name)
{
	return (struct place){dir, bytes_text(name)};
}

/* One device's folder, and what another did meanwhile. */
static inline struct fix *contested(void)
{
	struct fix *f = fix_new();
	struct inode_id copied = fix_make(f, TYPE_FILE, INODE_ROOT, "copied.txt", "one");
	struct inode_id d = fix_make(f, TYPE_DIR, INODE_ROOT, "d", NULL);
	struct inode_id united = fix_make(f, TYPE_DIR, INODE_ROOT, "united", NULL);
	struct inode_id kept = fix_make(f, TYPE_FILE, INODE_ROOT, "kept", "k");
	struct inode_id dead = fix_make(f, TYPE_DIR, INODE_ROOT, "dead", NULL);
	struct inode_id m = fix_make(f, TYPE_DIR, INODE_ROOT, "m", NULL);
	uint64_t born_n = f->t + 1;
	struct inode_id n = fix_make(f, TYPE_DIR, INODE_ROOT, "n", NULL);
	const struct attr_value x = {.field = ATTR_XATTR,
				     .xattr = {bytes_text("user.k"), bytes_text("v")}};
	const struct attr_value owner = {.field = ATTR_OWNER, .owner = {7, 8}};

	fix_make(f, TYPE_FILE, INODE_ROOT, "lost", "ours");
	struct inode_id x_id = fix_make(f, TYPE_FILE, d, "x", "x");
	fix_make(f, TYPE_FILE, INODE_ROOT, "same", "same");
	fix_make(f, TYPE_FILE, united, "ours", "o");
	assert_int_equal(local_link(f->v, &f->e, copied, d, bytes_text("link")), ERR_OK);
	assert_int_equal(local_set(f->v, &f->e, copied, &x), ERR_OK);
	assert_int_equal(local_set(f->v, &f->e, copied, &owner), ERR_OK);
	assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("kept")), ERR_OK);
	assert_int_equal(local_rmdir(f->v, &f->e, INODE_ROOT, bytes_text("dead")), ERR_OK);
	const struct place from = in(INODE_ROOT, "m"), to = in(n, "m");
	assert_int_equal(local_rename(f->v, &f->e, &from, &to, 0), ERR_OK);

	foreign_content(f, 1, copied, "two");
	foreign_content(f, 2, copied, "three");
	foreign_inode(f, 3, TYPE_FILE, NULL);
	foreign_place(f, 4, (struct inode_id){B, 3}, (struct name_id){f->t + 3, B, 0},
		      in(INODE_ROOT, "lost"));
	foreign_content(f, 5, (struct inode_id){B, 3}, "theirs");
	foreign_inode(f, 6, TYPE_DIR, "united");
	foreign_place(f, 7, (struct inode_id){B, 6}, (struct name_id){f->t + 6, B, 0},
		      in(INODE_ROOT, "united"));
	foreign_inode(f, 8, TYPE_FILE, NULL);
	foreign_place(f, 9, (struct inode_id){B, 8}, (struct name_id){f->t + 8, B, 0},
		      in((struct inode_id){B, 6}, "ours"));
	foreign_content(f, 10, (struct inode_id){B, 8}, "t");
	foreign_content(f, 11, kept, "edited while deleted");
	foreign_inode(f, 12, TYPE_FILE, NULL);
	foreign_place(f, 13, (struct inode_id){B, 12}, (struct name_id){f->t + 12, B, 0},
		      in(dead, "survivor"));
	foreign_content(f, 14, (struct inode_id){B, 12}, "s");
	foreign_place(f, 15, n, (struct name_id){born_n, n.inc, 0}, in(m, "n"));
	foreign_inode(f, 16, TYPE_FILE, NULL); /* hidden behind ours */
	foreign_place(f, 17, (struct inode_id){B, 16}, (struct name_id){f->t + 16, B, 0},
		      in(INODE_ROOT, "same"));
	foreign_content(f, 18, (struct inode_id){B, 16}, "same");
	foreign_content(f, 19, x_id, "x");
	f->vec = vector_new(&(struct where){B, 19}, 1); /* now it has come here */
	assert_non_null(f->vec);
	f->t += 100;
	return f;
}

struct entry_at {
	struct inode_id dir, id;
	char name[64];
	bool is_dir;
};

static inline void gather(struct fix *f, struct inode_id dir, struct entry_at *at, uint32_t *count)
{
	struct shown s = {0};
	struct bytes after = {NULL, 0};

	for (; view_next(f->v, dir, after, &s) == ERR_OK; after = bytes_text(at[*count - 1].name)) {
		assert_true(*count < ENTRIES_MAX && s.name_len < sizeof(at->name));
		at[*count] =
			(struct entry_at){.dir = dir, .id = s.id, .is_dir = s.type == TYPE_DIR};
		memcpy(at[*count].name, s.name, s.name_len + 1u);
		(*count)++;
	}
}

#endif
