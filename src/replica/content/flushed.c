// SPDX-License-Identifier: MIT
/*
 * flushed.c - publish the files that a program has flushed together: see flushed.h
 *
 * I1  a file with a marked draft is in the list, unless that draft is committed and a barrier
 * I2  a due draft is marked, and any_due is set while one exists
 * I3  a draft whose file has lost its name waits for no other.  Its commit may bring the name back,
 *     which must not be the side effect of removing another file.
 */
#include "replica/content/flushed.h"
#include "replica/content/barrier.h"
#include "replica/content/content_impl.h"

enum { RECOVERED_CLOSED = 1, RECOVERED_OPEN }; /* the programs of the drafts that a start finds */

void flushed_begin_step(struct content *c, uint64_t program)
{
	c->flushed.program = program;
}

static bool is_sqlite(const struct file *f)
{
	const bool is_database_in_use = f->held || f->imaging;

	return is_database_in_use || f->sidecar || f->image;
}

static bool is_marked(const struct work *w)
{
	return w && w->is_flushed;
}

/* Return true if a file has an uncommitted, marked draft that can become a version soon. */
static bool takes_part(struct content *c, const struct file *f)
{
	if (!is_marked(f->active))
		return false;
	if (is_sqlite(f)) /* content_database.c decides when it is published */
		return false;
	if (content_is_withheld(f)) /* It is a barrier since its close, which found no others. */
		return false;
	const struct work *earlier = barrier_ingesting(c, f->inode);

	if (earlier && work_is_stalled(earlier)) /* the others might wait for ever */
		return false;
	return !content_is_unnamed(c, f->inode); /* I3 */
}

bool flushed_has_others(struct content *c, const struct file *f)
{
	for (const struct file *other = c->flushed.files; other; other = other->next_flushed)
		if (other != f && other->program == f->program && takes_part(c, other))
			return true;
	return false;
}

static enum err make_due(struct content *c, struct step *s, struct file *f)
{
	assert(f->flushed_link); /* I1 */
	assert(is_marked(f->active)); /* I2 */
	f->active->is_due = c->flushed.any_due = true;
	return barrier_place(c, s, f->active);
}

/* Make a program's marked drafts due, except that of one file.  Set *ret_any if there are any. */
static enum err demand(struct content *c, struct step *s, uint64_t program,
		       const struct file *except, bool *ret_any)
{
	enum err e = ERR_OK;

	for (struct file *f = c->flushed.files, *next; f && !e; f = next) {
		next = f->next_flushed;
		if (f->program != program || f == except)
			continue;
		if (is_marked(f->sealing) && f->sealing->at.t)
			e = barrier_place(c, s, f->sealing);
		if (!is_marked(f->active))
			content_unlist_flushed(f); /* I1 */
		if (e || !takes_part(c, f))
			continue;
		*ret_any = true;
		e = make_due(c, s, f);
	}
	return e;
}

enum err flushed_before_names(struct content *c, struct step *s)
{
	const enum err e = demand(c, s, c->flushed.program, NULL, &(bool){false});

	return e ? e : flushed_commit(c, s);
}

static enum err before_commit(struct content *c, struct step *s, struct file *f)
{
	assert(f->active && !f->sealing);
	bool has_others = f->active->is_due;
	const enum err e = has_others ? ERR_OK : demand(c, s, f->program, f, &has_others);

	if (e)
		return e;
	if (!has_others) /* a single draft is committed at once */
		return ERR_OK;
	if (takes_part(c, f))
		return make_due(c, s, f);
	f->active->is_due = false;
	return ERR_OK;
}

/* Return true if one of a program's drafts waits for the ingestion of an earlier version. */
static bool must_wait(struct content *c, uint64_t program)
{
	for (struct file *f = c->flushed.files; f; f = f->next_flushed)
		if (f->program == program && barrier_ingesting(c, f->inode) && takes_part(c, f))
			return true;
	return false;
}

static bool is_due(const struct file *f)
{
	return f->active && f->active->is_due;
}

static enum err commit_program(struct content *c, struct step *s, uint64_t program)
{
	enum err e = demand(c, s, program, NULL, &(bool){false});

	c->flushed.before_commit = NULL;
	for (struct file *f = c->flushed.files, *next; f && !e; f = next) {
		next = f->next_flushed;
		if (f->program != program || !is_due(f))
			continue;
		assert(is_marked(f->active)); /* I2 */
		f->active->is_due = false;
		e = content_cut(c, s, f);
	}
	c->flushed.before_commit = before_commit;
	return e;
}

/* Commit a due draft without the other drafts of its program. */
static enum err commit_alone(struct content *c, struct step *s, struct file *f)
{
	assert(is_due(f));
	f->active->is_due = false;
	return content_cut(c, s, f);
}

struct waiting {
	bool any;
	uint64_t program; /* the last one that was found to wait */
};

/* Return the first file whose due draft can be committed now, or NULL. */
static struct file *find_ready(struct content *c, struct waiting *waiting)
{
	for (struct file *f = c->flushed.files; f; f = f->next_flushed) {
		if (!is_due(f))
			continue;
		if (content_is_unnamed(c, f->inode)) /* I3 */
			return f;
		if (waiting->any && waiting->program == f->program)
			continue;
		if (!must_wait(c, f->program))
			return f;
		*waiting = (struct waiting){.any = true, .program = f->program};
	}
	return NULL;
}

enum err flushed_commit(struct content *c, struct step *s)
{
	struct waiting waiting = {0};

	if (!c->flushed.any_due)
		return ERR_OK;
	/* A commit may free files, so each search begins at the front of the list. */
	for (struct file *f; (f = find_ready(c, &waiting));) {
		const enum err e = content_is_unnamed(c, f->inode)
					   ? commit_alone(c, s, f)
					   : commit_program(c, s, f->program);

		if (e)
			return e;
	}
	c->flushed.any_due = waiting.any;
	return ERR_OK;
}

static void mark(struct content *c, struct file *f, uint64_t program)
{
	if (is_sqlite(f))
		return;
	if (!f->active && !f->sealing) /* all its writes are in versions */
		return;
	c->flushed.before_commit = before_commit;
	f->program = program;
	if (f->active)
		f->active->is_flushed = true;
	if (f->sealing)
		f->sealing->is_flushed = true;
	content_list_flushed(c, f);
}

void flushed_mark(struct content *c, uint64_t file)
{
	struct file *f = content_file(c, file);

	if (f)
		mark(c, f, c->flushed.program);
}

void flushed_start(struct content *c)
{
	for (struct file *f = content_after(c, NULL); f; f = content_after(c, f))
		if (!f->program)
			mark(c, f, f->writers ? RECOVERED_OPEN : RECOVERED_CLOSED);
}
