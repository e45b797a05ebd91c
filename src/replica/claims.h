/* SPDX-License-Identifier: MIT */
/*
 * claims.h - which device has claimed which file
 *
 * A claim is a hidden extended attribute of the root directory (peerfs-merge(7), CLAIMS).  It holds
 * for the path that the user named, whatever is there, and follows a renamed directory as well.
 *
 * The daemon also claims a file that a program keeps locked.  Such a claim needs no witness, and
 * counts only while its device can be reached.  Releases before 0.4.0 skip it as invalid.
 *
 * I1  A key has a device and a slot, and only that device writes it.  A forced release goes under a
 *     second key and names the claim that it ends, so it cannot end a later one.
 * I2  A device uses its lowest free slot, because a removed attribute keeps its row for ever.
 * I3  A device publishes a pending claim, waits until its witnesses have it, applies all that they
 *     have, and only then looks for rivals.  Of two devices that share a witness, or are each
 *     other's, at least one therefore sees the other.  claim_rule.h chooses the witnesses.
 */
#ifndef PEERFS_CLAIMS_H
#define PEERFS_CLAIMS_H

#include "replica/claim_rule.h"
#include "replica/node.h"

#define CLAIMS_SLOTS 1024 /* for each device */
#define CLAIMS_KEY_MAX 96
#define CLAIMS_PATH_MAX 4096

struct claim {
	struct device_id device;
	uint16_t slot;
	uint64_t id; /* random; of two pending claims, the one with the higher id gives way */
	int64_t since_ms;
	bool is_held; /* otherwise it is pending */
	bool is_command;
	bool is_lock; /* the id is then the file's inode number */
	struct inode_id dir; /* the parent when it was claimed, or zeros if there was none */
	char path[CLAIMS_PATH_MAX]; /* relative to the root */
	/* claims_load() derives the rest. */
	bool is_mine, is_forced;
	struct device_id forced_by;
};

struct claims {
	struct claim *at; /* ordered by device and slot */
	uint32_t count, room;
};
#define auto_claims __attribute__((cleanup(claims_fini))) struct claims

/* Write the key and the value of a claim.  With forced_by, write those of its forced release. */
void claims_key(const struct claim *c, const struct device_id *forced_by, char ret[CLAIMS_KEY_MAX]);
void claims_encode(const struct claim *c, const struct device_id *forced_by, struct wr *to);
bool claims_decode(struct bytes value, struct claim *ret);

/* Replace the list by all stored claims, including those that do not count.  ERR_NOMEM, ERR_IO. */
enum err claims_load(struct node *n, struct claims *list) MUST_USE;
void claims_fini(struct claims *list);

/* Return the claim's name in its original directory, and in the one that its path leads to now. */
struct place claims_place(const struct claim *c);
struct place claims_named_place(struct node *n, const struct claim *c);

/* Return true unless a claim was released by force, its device may no longer write, or it is
 * the lock of a device that cannot be reached. */
bool claims_counts(struct node *n, const struct claim *c);
bool claims_overlap(struct node *n, const struct claim *a, const struct claim *b);

/* Return the claim that decides whether this device may change a name, or NULL.  A claim that this
 * device holds comes first, so both holders can save when two claims have met. */
const struct claim *claims_find(struct node *n, const struct claims *list, struct place at);

/* Return true if that claim is another device's.  This reads all claims. */
bool claims_protect(struct node *n, struct place at);

/* Return the strongest claim that excludes c, or NULL.  A device may run a command on a file that
 * its user has claimed. */
const struct claim *claims_rival(struct node *n, const struct claims *list, const struct claim *c);

/* Return a free slot of this device, or CLAIMS_SLOTS. */
uint16_t claims_free_slot(const struct claims *list);

/* Return true if changes of a writer are quarantined here.  They may contain claims. */
bool claims_may_be_hidden(struct node *n);

/* Describe a member, which may be this device, as a witness of this device's claims (I3).  Zero
 * *published after writing a claim.  It keeps later changes from delaying the answer. */
struct claim_witness claims_witness(struct node *n, const struct node_member *m,
				    enum claim_quorum quorum, bool is_named,
				    struct where *published);

/* Decide about this device's claim c.  rival is the result of claims_rival(). */
enum claim_step claims_next_step(const struct claim *c, bool is_stored, const struct claim *rival,
				 enum claim_verdict verdict);

/* Append the struct inode_id of each file that is open for writing. */
void claims_list_written(struct node *n, struct wr *inodes);

#endif
