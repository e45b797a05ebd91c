/* SPDX-License-Identifier: MIT */
/*
 * reads.h - reads of bytes that are not here: parked as data until they come, fail, or time is up
 *
 * A read of absent bytes waits at most read_timeout while a device is connected that may hold
 * them, READS_ALONE_USEC when none is (peerfs-semantics(7)).  The latter wait is shared: after
 * it, reads fail at once.  read_wait.h decides when they wait for a member that is not connected.
 * A read stays parked while members come and go, so that never postpones its deadline.  Thousands
 * may wait; none of them delays anything else.
 *
 * A slow line is not a silent peer.  Each READS_SLOWEST_RATE bytes from a peer that owes one of a
 * read's blocks give the read another second, but never more than read_timeout ahead.
 */
#ifndef READS_H
#define READS_H

#include "replica/content/ahead.h"
#include "replica/content/content.h"
#include "replica/content/failed_reads.h"

#define READS_ALONE_USEC (900u * 1000)
#define READS_OUTAGE_USEC (UINT64_C(60) * 1000 * 1000) /* without reads; then one waits again */
#define READS_SLOWEST_RATE 4000 /* bytes a second: 64 kbit/s, of which half may be lost */
#define READS_PARKED_MAX 65536
#define READS_SAY_MAX 10 /* lines about failed reads, in so long */
#define READS_SAY_USEC (10u * 1000 * 1000)
#define READS_PATH_SHOWN 128
#define READS_FAILURES 256 /* the last ones are remembered, for status */

struct reads;
struct reads *reads_new(struct content *c, struct fetch *f, struct ahead *a, uint32_t timeout_ms);
/* So that the log can name files; and a read of what was damaged here fails with ERR_DAMAGED. */
void reads_names(struct reads *r, struct view *names,
		 bool (*damaged)(void *arg, const struct hash *name), void *arg);
/* Set the hook that returns true if a device is a member without a session.  For NULL, it answers
 * whether there is any such member. */
void reads_set_members(struct reads *r,
		       bool (*is_absent)(void *arg, const struct device_id *device), void *arg);
void reads_free(struct reads *r); /* accepts NULL */
/* EV_READ: fill in the pieces, or park (ERR_AGAIN). */
enum err reads_read(struct reads *r, struct step *s, struct event *ev) MUST_USE;
/* Limit the read-ahead of a sequential reader to what can be stored or buffered. */
void reads_limit_ahead(struct reads *r, uint64_t bytes);
/* Return the size of the file whose blocks were last requested, if it is read sequentially; else 0.
 */
uint64_t reads_scanned_size(const struct reads *r);
/* Return true if a read is parked under that tag, and set *ret to its file. */
bool reads_file(const struct reads *r, uint64_t tag, struct inode_id *ret);
/* Return true if a read of a file is parked. */
bool reads_wait_for(const struct reads *r, struct inode_id file);
void reads_cancel(struct reads *r, uint64_t tag);
void reads_settled(struct reads *r, struct step *s, uint64_t tag,
		   enum err err); /* of WAITER_READ */
/* Report that a member has closed its session, and may be restarting.  reads_peer_gone() follows.
 */
void reads_note_hang_up(struct reads *r, const struct device_id *member, uint64_t now);
void reads_peer_gone(struct reads *r, struct step *s);
/* Handle EV_SEARCH. */
void reads_set_searching(struct reads *r, struct step *s, bool is_promising);
/* Say whether the folder is paused, or this computer has no network.  A store that is open
 * without a daemon gets no such call, and counts as offline. */
void reads_set_offline(struct reads *r, struct step *s, bool is_offline);
/* Report that no connected device has a block.  Returns true if the read now waits for another
 * member, in which case the caller must not settle it. */
bool reads_await_member(struct reads *r, uint64_t tag, uint64_t now);
/* Let those reads ask again, because a member has connected.  fetch_pump() must follow. */
void reads_peer_came(struct reads *r, struct step *s);
/* Let one read ask all connected members again.  fetch_pump() must follow. */
void reads_ask_again(struct reads *r, struct step *s, uint64_t tag);
/* Extend the reads that wait for a peer, because so many bytes have arrived from it. */
void reads_note_progress(struct reads *r, uint64_t peer, uint64_t bytes, uint64_t now);
void reads_tick(struct reads *r, struct step *s);
uint64_t reads_deadline(const struct reads *r);
uint32_t reads_count(const struct reads *r);
bool reads_last_failure(const struct reads *r, struct inode_id inode, enum err *e,
			int64_t *wall_ms);
/* Return true if a read of the file has waited in vain, at that time or later. */
bool reads_failed_since(const struct reads *r, struct inode_id inode, int64_t wall_ms);
/* Return the versions of which a read has waited in vain. */
const struct failed_reads *reads_failed_versions(const struct reads *r);

#endif
