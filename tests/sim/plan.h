/* SPDX-License-Identifier: MIT */
/*
 * plan.h - all that a run is going to do to its devices: drawn from a seed, or read from a script
 *
 * A plan is the world's set-up and a list of items, each an act of a user or a fault with its time.
 * What an item does in detail follows from its own number (arg), so any item can be left out and
 * the others stay what they are: that is how shrink.c makes a failing plan short.
 */
#ifndef PLAN_H
#define PLAN_H

#include "codec/member.h"
#include "dice.h"
#include <stdio.h>

#define SIM_NODES_MAX 50
#define SIM_MESH_MAX 12 /* in larger worlds each meets the first, its neighbours and a few */
#define SIM_SECOND UINT64_C(1000000)

struct options {
	uint64_t seed;
	uint32_t nodes, steps; /* 0: as the seed says */
	bool verbose;
	bool small; /* few devices, few acts, small files */
	bool roles; /* admins change roles, remove and retire */
	bool forks; /* liars make two bundles of one number, and refer to what they have not seen */
	bool unsynced; /* own bundles leave before they are synced */
	bool mixed; /* which of these three the seed says */
	bool collects; /* history expires in every world without liars, not only in a quarter */
	bool helper; /* every world collects, and has a helper that is a keeper or has a size limit
		      */
	bool checkpoints; /* devices make checkpoints and truncate their logs */
	bool deaths; /* devices die for good: deaths.h */
	bool theft; /* an admin's device is stolen from a folder with an owner key: theft.h */
	bool dates; /* the access of members ends on dates: dates.h */
	bool full; /* a job's checkpoints fill the keepers' disks: thinning.h */
	bool queue; /* writers take jobs under claims: queue.h */
	bool hands_over; /* daemons restart while files stay open */
};

enum item_kind {
	/* users */
	ITEM_MAKE = 1,
	ITEM_MKDIR,
	ITEM_SYMLINK,
	ITEM_WRITE,
	ITEM_REMOVE,
	ITEM_RENAME,
	ITEM_LINK,
	ITEM_CHMOD,
	ITEM_XATTR,
	ITEM_RESOLVE,
	ITEM_READ,
	ITEM_GO_ON, /* with a file that was left open */
	ITEM_FSYNC,
	/* admins */
	ITEM_ROLE,
	ITEM_EXPEL,
	ITEM_RETIRE,
	/* faults */
	ITEM_CUT, /* for len: nothing passes between some of the devices */
	ITEM_BREAK, /* the sessions of a device end */
	ITEM_HALF, /* one of them ends on one side only, at first */
	ITEM_POWER, /* down for len, what was not synced is lost in part */
	ITEM_KILL, /* down for len */
	ITEM_CRASH, /* killed or without power within one of its next steps; down for len */
	ITEM_STOP,
	ITEM_COMMIT, /* the index commits */
	ITEM_CLOCK, /* its wall clock jumps */
	ITEM_FULL, /* its disk is full for len */
	ITEM_IMAGE, /* an image of its disk is made */
	ITEM_RESTORE, /* and put back; down for len */
	ITEM_ROT, /* a bit of its disk falls over */
	ITEM_LIE, /* a liar says what no honest device would */
	ITEM_AUDIT, /* nothing: it is judged in full */
	/* a member decides about what its brake holds */
	ITEM_ACCEPT,
	ITEM_REJECT,
	/* what is to be where */
	ITEM_KEEP,
	ITEM_PIN,
	ITEM_EVICT,
	ITEM_LOSE, /* the check of leave or retire, about the device with the number len */
	/* versions of peerfs */
	ITEM_UPGRADE, /* it is killed, and supports all rules when it starts again after len */
	ITEM_JOIN, /* a late device starts for the first time */
	/* worlds that collect */
	ITEM_AWAY, /* for len, a device is cut off from all others */
	ITEM_SKIP, /* len passes at once, for all devices */
	ITEM_COLLECT, /* peerfs gc */
	ITEM_UNDO, /* peerfs restore */
	ITEM_HOLD, /* a file is opened for writing and stays open */
	ITEM_EDIT_HELD, /* a part of such a file is written */
	/* worlds with a helper */
	ITEM_KEEP_HELPER, /* an admin makes it a keeper if len is not 0, and otherwise ends that */
	ITEM_DEPOSIT, /* peerfs wait --helper */
	ITEM_LOSE_STORE, /* the helper goes back to its image, and is down for len */
	/* worlds with checkpoints */
	ITEM_TRUNCATE, /* peerfs gc asks for a checkpoint, and truncates the logs */
	ITEM_DISMISS, /* the first device retires or revokes this one */
	ITEM_INVITE_AGAIN, /* and invites it again; otherwise it does so when the faults are over */
	ITEM_FORGE, /* an admin signs a wrong checkpoint */
	ITEM_MISREPORT, /* a liar sends a false report */
	ITEM_SECRET, /* a file with a marked name and marked contents is written */
	ITEM_PURGE, /* peerfs purge, of any file */
	/* worlds with hand-overs */
	ITEM_HAND_OVER, /* peerfs daemon restart */
	/* worlds with overtaken versions */
	ITEM_SAVE_OVER, /* a program saves over a file that is open somewhere: overtaking.h */
	/* worlds with deaths */
	ITEM_SAVE, /* the document with the number len is saved, in place or by a rename */
	ITEM_DIE, /* the device never starts again */
	ITEM_BURY, /* the first device retires it */
	/* worlds with a theft */
	ITEM_OWN, /* the first device makes the owner key */
	ITEM_USURP, /* the thief or its guest signs the deed with the number len */
	ITEM_DISOWN, /* an admin revokes both */
	ITEM_RECOVER, /* the owner key is used at this device */
	/* worlds with dates */
	ITEM_UNTIL, /* an admin sets or removes a date, which is half of len ahead */
	/* worlds with a queue */
	ITEM_CLAIM, /* peerfs claim --timeout len -- PROGRAM */
	/* worlds with full keepers */
	ITEM_JOB, /* the deed of thinning.c with the number len */
	ITEM_KINDS
};
struct item {
	uint64_t at; /* usec since users were let loose; early: since the beginning */
	enum item_kind kind;
	uint32_t node;
	uint64_t arg; /* what it draws from */
	uint64_t len; /* usec, of what lasts */
	bool early;
	bool waits; /* from that time on, for its device to work on a checkpoint */
};
struct plan_node {
	enum role role;
	int64_t skew_ms; /* of its wall clock at the beginning */
	int32_t drift_ppm;
	unsigned lies; /* enum lie, of liar.h; 0: an honest one */
	uint32_t brake; /* files that others may remove or rewrite at once; 0: any number */
	uint32_t rules; /* the tree rules that it supports at first; 0: as the first release */
	bool late; /* it joins at its ITEM_JOIN, or else when the faults are over */
	int64_t keep_ms; /* its retention time; 0: longer than a world without ITEM_SKIP lasts */
	uint32_t cache; /* its cache_size; 0: no limit */
};
struct plan {
	uint64_t seed; /* of all that is not in the items */
	uint32_t count; /* devices */
	struct plan_node nodes[SIM_NODES_MAX];
	uint64_t delay_usec; /* of a message, at most */
	uint64_t bandwidth; /* bytes a second and way; 0: any */
	uint32_t loss; /* one message in so many breaks its session; 0: none */
	uint32_t stray; /* one in so many comes twice, or overtakes the one before; 0: none */
	uint32_t big; /* one write in so many is large */
	uint32_t chunk; /* files are cut into chunks of this size; 0: as in the daemon */
	uint32_t checkpoint_bytes; /* of struct node_config; 0: there are no checkpoints */
	bool collects; /* history may expire */
	bool races; /* restore and resolve take time, meet rivals, and have all their forms */
	bool patches; /* devices announce FEATURE_PATCHES: simpatch.c */
	bool metered; /* every third device has a metered connection, and tunnels: keeping.c */
	bool withholds; /* the first versions of new files may wait: ignoring.h */
	bool resaves; /* programs write whole files again, which reuses chunks of other devices */
	bool splits; /* pages are so small that overwrites split chunks, and programs write them */
	bool ingests; /* drafts are ingested while programs append to them */
	bool erases; /* freed pieces leave the disk when the index commits */
	bool tiny; /* contents that ride in the record: nobody need meet the author */
	bool real; /* the true ciphers */
	bool unsynced;
	bool forks; /* liars refer to what they have not seen, too */
	struct item *items; /* owned */
	uint32_t items_count, items_room;
};

void plan_draw(struct plan *ret, const struct options *o);
void plan_fini(struct plan *p);
void plan_copy(struct plan *to, const struct plan *from); /* to: zeroed or finished */
struct item *plan_add(struct plan *p); /* a zeroed item, which is valid until the next call */
const char *plan_kind_text(enum item_kind k);
bool plan_has(const struct plan *p, enum item_kind from, enum item_kind to);
bool plan_lies(const struct plan *p); /* some devices are liars */
bool plan_brakes(const struct plan *p); /* some devices have a brake */
/* The script of a plan, a line each; '#' begins a comment. */
void plan_write(const struct plan *p, FILE *to);
bool plan_read(struct plan *ret, FILE *from, unsigned *line); /* false: line is the bad one */

#endif
