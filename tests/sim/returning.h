/* SPDX-License-Identifier: MIT */
/* returning.h - the oracle for devices whose tree is replaced by a checkpoint */
#ifndef RETURNING_H
#define RETURNING_H

#include "oracle_impl.h"
#include "replica/parts/replay/node_compact.h"

void returning_loaded(struct simnode *n); /* its journal has got J_LOADED */
void returning_restores(struct simnode *n, struct place at); /* before EV_RESTORE */
void returning_saved(struct simnode *n, const struct compact_entry *entry); /* J_RESCUE */
/* Note that a node has searched its tree for the edits that a load could lose. */
void returning_searched(struct simnode *n);
/* The node has stopped.  Forget the unflushed writes that a power failure has taken. */
void returning_cut_off(struct simnode *n);
/* Check at the end of a run that the files which users saw at that moment have survived. */
void returning_check_viewed(struct world *w);
/* Note that a node has made a checkpoint that has a bundle. */
void returning_checkpointed(const struct simnode *n, const struct seen *s);

/* Return true if a base lacked a record, and had dropped a file or directory that it refers to.
 * This is known once its author has loaded that base, or the next checkpoint has its bundle. */
bool returning_may_be_skipped(const struct world *w, const struct record *r);
/* Return true if a node's tree lacks a file, and a record of that file came after a checkpoint had
 * dropped the file or its directory. */
bool returning_has_skipped_file(const struct simnode *n, struct inode_id file);
/* Return true if a load explains why no member has applied a version with acknowledged contents. */
bool returning_explains(struct world *w, const struct closed *c);
/* Note that a node has skipped records of an honest bundle.  The run fails unless their author has
 * missed a checkpoint or lost the bundle, so that a checkpoint may have dropped their files. */
void returning_skipped(struct simnode *n, uint64_t inc, uint64_t seq);
/* Check at the end of a run the skipped records that could not be judged at once. */
void returning_check_skipped(struct world *w);
/* Return true if a version in such a log is safe although the members have skipped its record. */
bool returning_has_saved(struct world *w, const struct seen *in, const struct record *version);
/* Return true if a joiner wrote a bundle about a file that a node's base has dropped, and can still
 * load a checkpoint and save that file. */
bool returning_awaits_joiner(const struct simnode *n, const struct seen *in, struct inode_id file);
/* Return true if another file has got the contents of a version. */
bool returning_has_copy(struct world *w, const struct record *version);
/* Return true if a device has yet to fetch the history before its checkpoint. */
bool returning_lacks_history(const struct simnode *n);
/* Return true if a device refuses writes until it has loaded a checkpoint. */
bool returning_is_read_only(const struct simnode *n);
/* Return true if a device has finished loading, rescuing and fetching history. */
bool returning_is_settled(const struct simnode *n);
/* Return true if a load needs an absent member: the others have supplied only a partial history, or
 * all of them lack the checkpoint or its history. */
bool returning_needs_absent_member(const struct world *w);

#endif
