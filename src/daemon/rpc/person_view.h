/* SPDX-License-Identifier: MIT */
/*
 * person_view.h - apply the rules of src/person to this daemon's folders
 *
 * Any thread may call these functions, if it holds no folder's lock.  Their changes are in memory
 * until offer_state_save().
 */
#ifndef PEERFS_PERSON_VIEW_H
#define PEERFS_PERSON_VIEW_H

#include "daemon/folders.h"
#include "daemon/rpc/person_state.h"
#include "person/paper.h"

struct person_view { /* the decision at one moment */
	struct mine *mine;
	struct paper paper;
	struct wr folders, answers, reports, endings, dismissed,
		known; /* the facts that it borrows */
};

/* Gather the facts, decide, store what must be remembered, and tell each folder whose copies do not
 * count.  Returns NULL if memory runs out. */
struct person_view *person_view_take(struct daemon *d);
void person_view_free(struct person_view **view); /* accepts a pointer to NULL */
#define auto_view __attribute__((cleanup(person_view_free))) struct person_view *

/* Do the same only for its effects. */
void person_view_refresh(struct daemon *d);

/* Returns NULL if no open folder has that name. */
const struct membership *person_view_folder(const struct person_view *view, const char *name);

struct person_answer {
	struct device_id device;
	enum role role; /* ROLE_NONE: it is not the user's */
	enum mine_origin origin;
	/* Whom this computer serves from now on, if the device may be a second person's. */
	enum mine_sharing if_second;
};

/* Record the user's answer about a device.  A yes also overrules the device's revocations.  Returns
 * ERR_NOMEM. */
enum err person_view_answer(struct daemon *d, const struct person_answer *answer) MUST_USE;

/* Record whether this computer serves several people.  Returns ERR_NOMEM. */
enum err person_view_set_shared(struct daemon *d, bool is_shared) MUST_USE;

/* Forget all answers if this computer has no folder left: its next user may be somebody else. */
void person_view_note_leaving(struct daemon *d);

#endif
