// SPDX-License-Identifier: MIT
/* admission.c - decide which steps may run when the store's disk is nearly full: see admission.h */
#include "folder/admission.h"

/* Enough for about 4,000 removals and their bundles.  The reserve extends it. */
#define JOURNAL_MARGIN (1536U << 10)

enum priority {
	PRIORITY_FREES, /* the default */
	PRIORITY_ADDS,
	PRIORITY_RECEIVES,
	PRIORITY_ALWAYS,
};

static const enum priority priorities[EVENT_KINDS] = {
	[EV_MAKE] = PRIORITY_ADDS,        [EV_LINK] = PRIORITY_ADDS,
	[EV_XATTR] = PRIORITY_ADDS,       [EV_RESTORE] = PRIORITY_ADDS,
	[EV_REDO] = PRIORITY_ADDS,        [EV_USE] = PRIORITY_ADDS,
	[EV_ZERO] = PRIORITY_ADDS,        [EV_COPY] = PRIORITY_ADDS,
	[EV_SIDECAR] = PRIORITY_ADDS,     [EV_GIT] = PRIORITY_ADDS,
	[EV_WRITE] = PRIORITY_RECEIVES,   [EV_RENAME] = PRIORITY_RECEIVES,
	[EV_SETATTR] = PRIORITY_RECEIVES, [EV_BUNDLE] = PRIORITY_RECEIVES,
	[EV_PIECE] = PRIORITY_RECEIVES,   [EV_OPEN] = PRIORITY_ALWAYS,
	[EV_START] = PRIORITY_ALWAYS,
};

static enum err allocate(struct files *f, struct index *x, size_t journal_bytes, unsigned halves)
{
	const enum err e =
		files_journal_room(f, journal_bytes + JOURNAL_MARGIN / 2 * (size_t)halves);

	return e ? e : index_room(x, journal_bytes, halves);
}

static enum err allocate_from_reserve(struct files *f, size_t journal_bytes)
{
	enum err e = files_journal_room(f, journal_bytes);

	if (e != ERR_NOSPC)
		return e;
	files_reserve_begin(f);
	while (e == ERR_NOSPC && files_reserve_release(f))
		e = files_journal_room(f, journal_bytes);
	files_reserve_end(f);
	return e;
}

enum err admission_check(struct files *f, struct index *x, enum event_kind kind,
			 size_t journal_bytes)
{
	if (files_broken(f))
		return fail(ERR_IO);
	const enum priority priority =
		(size_t)kind < EVENT_KINDS ? priorities[kind] : PRIORITY_FREES;

	switch (priority) {
	case PRIORITY_ADDS:
		if (!reserve_fill(files_reserve(f)))
			return fail(ERR_NOSPC);
		return allocate(f, x, journal_bytes, 2);
	case PRIORITY_RECEIVES:
		return allocate(f, x, journal_bytes, 1);
	case PRIORITY_ALWAYS:
		return ERR_OK;
	case PRIORITY_FREES:
		break;
	}
	return allocate_from_reserve(f, journal_bytes);
}

bool admission_is_promise(enum event_kind kind)
{
	/* The callers of these would repeat the step after ERR_NOSPC, or give up the folder. */
	return kind != EV_START && kind != EV_TICK && kind != EV_OPEN && kind != EV_RELEASE &&
	       kind != EV_SEALED && kind != EV_BUNDLE_SEALED && kind != EV_PIECE;
}
