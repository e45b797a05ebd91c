/* SPDX-License-Identifier: MIT */
/*
 * plan_actions.h - a list of actions, each with the entries that it expects
 *
 * A plan fills the list under the folder lock.  An executor then runs the actions in order, and
 * releases the lock between them:
 *
 *	while ((action = plan_actions_next(list))) {
 *		if (action->kind is one of the executor's own)
 *			e = do it;
 *		else
 *			lock; e = plan_actions_prepare(); if (!e) e = step; unlock;
 *		plan_actions_complete(list, event, e);
 *	}
 *
 * A step that returns ERR_AGAIN waits for a file that is being written.  Prepare it again later.
 *
 * I1  An action that replaces or removes an entry names its inode and version.  It is refused,
 *     under the lock of its step, if the entry has changed.
 * I2  No action runs after one has failed.
 * I3  A fetched version is flushed before the next action, and stays open until the list ends.
 * I4  No file is removed while it is open for writing, because later writes would be in no version.
 */
#ifndef PEERFS_PLAN_ACTIONS_H
#define PEERFS_PLAN_ACTIONS_H

#include "replica/node.h"
#include "replica/tree/write/recreate.h"

enum plan_kind {
	/* The executor does these itself. */
	PLAN_FETCH = 1, /* open .version, and store its missing blocks */
	PLAN_FLUSH, /* make the stored blocks durable */
	PLAN_READ, /* append the bytes of .version to the list's data */
	PLAN_SAVE, /* create the entry from .save; the list's inode is set as soon as it exists */
	/* Each of these is one step of the replica. */
	PLAN_PUT, /* make the entry the list's source, and set the list's inode */
	PLAN_WITHDRAW, /* remove an unreadable conflict copy (parts/fs/node_unread.h) */
	PLAN_REMOVE,
	PLAN_RENAME, /* give the entry the list's name, if that is free */
	PLAN_KEEP, /* keep one of the entries, and remove the others */
	PLAN_ACCEPT, /* end the conflict of the entries, and leave them as they are */
	PLAN_CONFIRM, /* write the entry's name again, so that it wins over a concurrent removal */
	PLAN_SET_MODE, /* this and the next two change the list's inode */
	PLAN_SET_MTIME,
	PLAN_SET_XATTR,
};

enum plan_match { /* how closely an entry must match when its action runs */
		  PLAN_MATCH_VERSION, /* the same inode and version, and no uncommitted writes */
		  PLAN_MATCH_OWN_WRITES, /* it had such writes, so a newer version of this device is
					    fine too */
		  PLAN_MATCH_INODE, /* for an action that replaces no contents */
		  PLAN_MATCH_ANYTHING, /* for an action that changes nothing visible */
};

enum plan_contents { /* what a PLAN_FETCH of the list's source has found */
		     CONTENTS_PLAIN, /* nothing that explains a failure */
		     CONTENTS_NOT_KEPT, /* failed: the keepers lack them */
		     CONTENTS_TOO_LARGE, /* failed: they are larger than this device's disk */
};

struct plan_name {
	uint16_t len;
	uint8_t bytes[NAME_BYTES_MAX];
};

struct plan_entry { /* what an action expects at a name of the list's directory */
	struct plan_name name;
	struct inode_id inode; /* zeros: the name is free */
	enum inode_type type;
	struct dot version;
	enum plan_match match;
};

struct plan_action {
	enum plan_kind kind;
	uint32_t first, count; /* its entries; plan_actions_add() sets these */
	union {
		struct {
			struct inode_id file;
			struct dot dot;
			size_t size_max; /* of PLAN_READ, which fails with ERR_TOOBIG above it */
		} version;
		struct {
			uint32_t mode;
			struct bytes data; /* borrowed until the list has run */
		} save;
		struct {
			uint32_t index; /* among the action's entries */
			bool takes_name; /* it gets the list's name even if no entry has that */
			bool takes_source; /* it gets the contents of the list's source */
		} keep;
		uint32_t mode;
		int64_t mtime_ns;
		struct {
			struct bytes key, value; /* borrowed until the list has run */
		} xattr;
	};
};

struct plan_actions { /* a zeroed struct is an empty list */
	struct inode_id dir;
	struct plan_name name; /* that the entries contend for */
	struct recreation source;
	bool fetches_source; /* its PLAN_FETCH is for the contents of the source */
	bool may_refer; /* put_plan_fetch_rule() applies to that action */
	/* Results: */
	enum err error; /* of planning, or of the action that failed */
	struct inode_id inode;
	struct inode_id open_file; /* that has stopped an action (I4); or zeros */
	bool is_unchanged; /* the entry already equals the source */
	enum plan_contents contents;
	struct wr data;
	/* Private: */
	struct plan_action *at;
	uint32_t count, room, next;
	struct plan_entry *entries;
	uint32_t entry_count, entry_room;
	struct bytes *event_names;
	struct record event_record;
};
#define auto_plan_actions __attribute__((cleanup(plan_actions_reset))) struct plan_actions

static inline struct bytes plan_name_bytes(const struct plan_name *name)
{
	return (struct bytes){name->bytes, name->len};
}

static inline struct plan_name plan_name_of(struct bytes bytes)
{
	struct plan_name name = {.len = (uint16_t)bytes.len};

	assert(bytes.len <= sizeof(name.bytes));
	if (bytes.len)
		memcpy(name.bytes, bytes.at, bytes.len);
	return name;
}

/* Free the list's memory, and make it empty. */
void plan_actions_reset(struct plan_actions *list);

/* ---- planning; a lack of memory is stored in list->error ---- */

/* Return the expectation that an entry stays as it is now. */
struct plan_entry plan_actions_observe(struct node *n, const struct shown *entry);

/* Add an expectation to the action that is added next. */
void plan_actions_expect(struct plan_actions *list, struct plan_entry entry);

void plan_actions_add(struct plan_actions *list, struct plan_action action);

/* Add the actions that store a version durably on this device. */
void plan_actions_fetch(struct plan_actions *list, struct inode_id file, struct dot version);

/* Add an action that removes an entry as it is now.  This sets the list's directory. */
void plan_actions_remove(struct plan_actions *list, struct node *n, const struct shown *entry);

/* ---- executing ---- */

/* Return the action to run, or NULL if the list has ended or failed. */
const struct plan_action *plan_actions_next(const struct plan_actions *list);

/* Return the location of the first entry of that action. */
struct place plan_actions_place(const struct plan_actions *list);

/*
 * Check the expectations of that action, and write its event, which borrows from the list.  Step it
 * before releasing the lock.  After an error, do not step it.  Returns ERR_STALE if an entry has
 * changed, ERR_EXIST if a name is no longer free, and ERR_REFUSED for another device's claim.
 * ERR_BUSY means that a file to be removed is open for writing.
 */
enum err plan_actions_prepare(struct plan_actions *list, struct node *n,
			      struct event *ret) MUST_USE;

/* Record the result of that action, or of its preparation.  ev is read only after a step. */
void plan_actions_complete(struct plan_actions *list, const struct event *ev, enum err e);

#endif
