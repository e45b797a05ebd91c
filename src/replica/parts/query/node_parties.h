/* SPDX-License-Identifier: MIT */
/* node_parties.h - whose edits conflict, and whether that alerts the user of this device */
#ifndef PEERFS_NODE_PARTIES_H
#define PEERFS_NODE_PARTIES_H

#include "codec/member.h"
#include "replica/tree/query/conflicts.h"

struct node;
struct past_version;

#define PARTIES_MAX 4
#define PARTIES_TEXT_MAX (PARTIES_MAX * (2 * MEMBER_NAME_MAX + 16))

struct party { /* the author of a side */
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1]; /* of the device */
	char person[MEMBER_NAME_MAX + 1]; /* its label; "" for a founder's own computers */
	bool is_self, is_keeper;
	bool has_left; /* it can no longer write */
	bool is_via; /* it has stored the side for a guest or a gateway's user */
	char via[MEMBER_NAME_MAX + 1]; /* that person, or "" */
};

struct parties {
	bool is_admin; /* this device */
	char own_person[MEMBER_NAME_MAX + 1];
	bool is_complete; /* the authors of all sides are known */
	uint32_t count;
	struct party at[PARTIES_MAX];
};

/* Why a conflict alerts this device.  If several reasons apply, the first counts. */
enum parties_concern {
	CONCERN_NONE, /* It gets only a note. */
	CONCERN_UNKNOWN_AUTHOR,
	CONCERN_OWN_DEVICE,
	CONCERN_OWN_PERSON,
	CONCERN_VIA, /* this and the next two alert only admins */
	CONCERN_AUTHOR_LEFT,
	CONCERN_SERVER,
};

enum parties_concern node_parties_judge(const struct parties *p);

/* Find the parties of a conflict.  Where no device has a label, all are one person's, and the list
 * stays empty and incomplete.  So it does after a failure. */
void node_parties_find(struct node *n, const struct conflict *c, struct parties *ret);

struct side_source { /* whose work a version is */
	uint64_t writer; /* an incarnation */
	bool is_via; /* it has stored the version for a guest or a gateway's user */
	char via[MEMBER_NAME_MAX + 1]; /* that person, or "" */
};

/* Find the source of the version that an entry of a conflict shows. */
struct side_source node_parties_find_source(struct node *n, const struct shown *entry,
					    const struct past_version *version);

/* Find the source of a version by the mark of its file alone.  It needs its inode, dot and t. */
struct side_source node_parties_read_source(struct node *n, const struct past_version *version);

/* Name the parties in alphabetical order: "bob and cat". */
void node_parties_text(const struct parties *p, char ret[PARTIES_TEXT_MAX]);

#endif
