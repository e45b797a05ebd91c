// SPDX-License-Identifier: MIT
/* saving.c - follow a program that fills a file: see saving.h */
#include "replica/content/saving.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "codec/save_mark.h"
#include "replica/tree/query/past.h"

enum draft_role { NO_SAVE, BEGINS_SAVE, CONTINUES_SAVE };

void saving_note_write(struct saving *s, bool appends)
{
	s->appends = appends;
	s->lost_writer = false;
}

void saving_note_close(struct saving *s)
{
	*s = (struct saving){0};
}

void saving_note_crash(struct saving *s)
{
	s->lost_writer = true;
}

/* Return true if a draft overwrites more bytes of its base than it adds at the end or in holes. */
static bool mostly_overwrites(const struct work *draft, struct bytes base)
{
	struct manifest root;
	const uint64_t holes = manifest_decode(base, &root) ? 0 : root.holes;
	const uint64_t room = draft->size - MIN(draft->base_limit, draft->size) + holes;

	return draft->sum.written / 2 > room;
}

/* Return true if the writer of the previous version has also written the draft, and in time. */
static bool has_same_writer(const struct saving *s, const struct saving_commit *c,
			    const struct past_version *previous)
{
	if (!save_mark_has(previous->t, SAVE_MARK_OPEN))
		return false;
	if (s->is_open)
		return c->now_usec - s->begun_usec <= SAVING_MAX_MS * 1000 &&
		       c->draft->first_usec <= s->committed_usec + SAVING_PAUSE_MAX_MS * 1000;
	if (previous->t > c->start_t) /* that writer has closed the file */
		return false;
	/* Programs keep their files across a restart and a crash, but a close leaves no trace. */
	return outbox_is_own(c->outbox, previous->dot.inc) &&
	       c->draft->mtime_ns / 1000000 <= hlc_ms(previous->t) + SAVING_PAUSE_MAX_MS;
}

static enum draft_role role_after(const struct saving *s, const struct saving_commit *c,
				  const struct past_version *previous)
{
	const bool is_same_writer = has_same_writer(s, c, previous);
	/* After a restart, only its size shows that an early ingestion has extended the base. */
	const bool is_extended = is_same_writer && !s->is_open &&
				 manifest_size(c->base) > manifest_size(past_bytes(previous));

	if (!is_extended && !manifest_equal(past_bytes(previous), c->base))
		return BEGINS_SAVE; /* refilled by copy_file_range() */
	if (!is_same_writer)
		return NO_SAVE;
	return mostly_overwrites(c->draft, c->base) ? NO_SAVE : CONTINUES_SAVE;
}

static enum draft_role role_of_draft(const struct saving *s, const struct saving_commit *c)
{
	struct past_version previous;

	if (s->appends || c->is_database)
		return NO_SAVE;
	if (!work_inherited(c->draft) || !c->version.inc) /* truncated, empty or new */
		return BEGINS_SAVE;
	if (past_content(c->view, c->draft->inode, c->version, &previous))
		return NO_SAVE;
	const enum draft_role role = role_after(s, c, &previous);

	past_version_fini(&previous);
	return role;
}

static void set_mark(struct outbox *outbox, struct reserved *at, unsigned flags)
{
	uint64_t op, t;

	outbox_clock(outbox, &op, &t);
	assert(t == at->t || t >= at->t + SAVE_MARK_PERIOD);
	at->t = save_mark_next(at->t, flags);
	outbox_set_clock(outbox, op, MAX(t, at->t));
}

void saving_mark_image(struct outbox *outbox, struct reserved *at)
{
	set_mark(outbox, at, SAVE_MARK_EDIT);
}

void saving_leave_room(struct outbox *outbox)
{
	uint64_t op, t;

	outbox_clock(outbox, &op, &t);
	outbox_set_clock(outbox, op, t + SAVE_MARK_PERIOD);
}

void saving_mark(struct saving *s, const struct saving_commit *c)
{
	const enum draft_role role = role_of_draft(s, c);
	const bool stays_open = role != NO_SAVE && c->has_writers;
	unsigned flags = SAVE_MARK_EDIT;

	assert(!save_mark_is_present(c->draft->at.t));
	if (role == CONTINUES_SAVE)
		flags |= SAVE_MARK_CONTINUES;
	if (stays_open)
		flags |= SAVE_MARK_OPEN;
	else if (role != NO_SAVE && s->lost_writer)
		flags |= SAVE_MARK_OPEN | SAVE_MARK_INTERRUPTED;
	if (flags || c->has_writers)
		set_mark(c->outbox, &c->draft->at, flags);

	if (role == BEGINS_SAVE || !s->is_open)
		s->begun_usec = c->now_usec;
	s->committed_usec = c->now_usec;
	s->is_open = stays_open;
	s->lost_writer = false;
}
