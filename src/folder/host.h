/* SPDX-License-Identifier: MIT */
/*
 * host.h - one folder in the daemon: the node, its lock, and the hands that carry out its actions
 *
 * host_step() is the only way a step happens: lock, journal room, step, append, unlock; then,
 * outside the lock, the actions.  FUSE threads call it themselves, so a reply costs no thread
 * hop.  Contents never cross the lock.  What comes from the network goes through folder/inbox.
 */
#ifndef HOST_H
#define HOST_H

#include "net/link.h"
#include "os/eventcount.h"
#include "replica/node.h"
#include "replica/tree/query/conflicts.h"
#include "store/files.h"
#include "store/marks.h"
#include "store/segments.h"

struct host;
struct host_front { /* the mounts' side; called without the lock, from any thread; may be NULL */
	void *arg;
	/* Under the lock, step by step: of all that the tree shows, changed() has told by now.  May
	 * be NULL; if not, changes of entries say what was there before. */
	void (*changed)(void *arg, const struct change *c);
	/* Under the lock: a rebuilt tree has replaced the old one.  CHANGE_ALL follows. */
	void (*rebuilt)(void *arg);
	/* Under the lock, after that: look at a part of the old tree, and return true to be called
	 * again.  old is NULL if it is gone. */
	bool (*compare)(void *arg, struct view *old);
	/* Each change.  Under the lock, so that no request finds it in the tree before; but for
	 * what host_set_front() makes up for, which has no cause. */
	void (*notify)(void *arg, const struct change *c);
	void (*read_again)(void *arg, uint64_t tag, enum err err);
	void (*notified)(void *arg); /* all changes of a step were told */
	void (*stale)(void *arg, struct inode_id inode, uint64_t file);
	void (*judge_fill)(void *arg, uint64_t question); /* ACT_JUDGE_FILL */
	const char *dir; /* the mount point, for commands in the log; or NULL */
};
struct host_join {
	bool joining; /* we ask to join with this secret */
	uint8_t secret[32];
	struct device_id inviter; /* only for host_rejoin() */
};

#define HOST_KEEP_FREE_AUTO UINT64_MAX /* a twentieth of the disk, 2 GiB at most */
#define HOST_SCRUB_RATE (8u << 20) /* bytes a second, in the background */
struct host_policy { /* what may change while it runs; zeroed: no limit, and no scrub */
	uint64_t cache_size, keep_free; /* bytes */
	bool has_default_cache; /* no size is configured: see replica/retention/cache_share.h */
	uint64_t up[RATELIMIT_CLASSES], down[RATELIMIT_CLASSES]; /* of contents, bytes a second */
	uint32_t free_hours; /* a bit for each hour of the local day in which these do not hold */
	bool no_relay; /* this device forwards nothing between other members */
	uint64_t relay_rate; /* of forwarded data, in bytes a second, at all hours; 0: no limit */
	int64_t keep_ms; /* replaces that of struct host_config, unless it is 0 */
	bool no_purge_wait; /* approve other devices' large purges at once */
	uint32_t scrub_days;
	uint32_t working_set_days; /* 0: off */
	bool paused; /* nobody is dialled; loop_set_policy() sees to the rest */
	bool dials_no_member; /* only the addresses that the caller gives to link_keep() */
};
struct host_tail { /* the part of a journal that a power cut may have damaged: open/tail.c */
	bool is_known;
	bool has_rebooted; /* since the last flush */
	uint64_t start; /* the journal is durable up to this offset */
};
struct host_config {
	const char *store;
	const char *name; /* of the folder, for the log; may be NULL */
	const struct sign_pair *device;
	const char *device_name;
	uint32_t read_timeout_ms;
	int64_t keep_ms; /* as in struct node_config */
	bool is_private; /* as in struct node_config */
	/* Return true if the device key has a passphrase, so that ignored files must be encrypted.
	 * Any thread; may be NULL. */
	bool (*has_passphrase)(void *arg);
	void *has_passphrase_arg;
	bool brake;
	bool brake_warns; /* with brake: mass changes are applied, and raise an alert */
	struct host_policy policy;
	struct link *link;
	uint32_t folder_no; /* as given to link_folder() */
	struct host_join join;
	struct bytes files; /* of host_hand_over(), until host_open() returns; {NULL, 0}: none */
	enum err (*reopen)(void *arg, struct node *n); /* when node_reopen() is due; may be NULL */
	void *reopen_arg;
	void (*on_joined)(void *arg, enum err err,
			  const char *text); /* once: ERR_OK, or ERR_REFUSED and why; locked */
	void *on_joined_arg;
	/* host_tick() is due earlier than host_timeout() has said.  Any thread, under the lock; may
	 * be NULL. */
	void (*sooner)(void *arg);
	void *sooner_arg;
	/* Return the folder's bucket.  NULL: the one that peerfs-s3 serves in the store. */
	struct objects *(*connect_bucket)(void *arg);
	void *connect_bucket_arg;
	/* Called with the bytes of packs and journal that opening has read so far; may be NULL. */
	void (*on_replay)(void *arg, uint64_t bytes, uint64_t total);
	void *on_replay_arg;
	struct host_tail tail; /* of hoststart_find_tail(), for a replay into a new index */
};
/* Make the store of a new folder, founded by this device; name: the folder's, also locally. */
enum err host_found(const char *store, const struct sign_pair *device, const char *device_name,
		    const char *name) MUST_USE;
/* Make the empty store of a folder to be joined; name: what it is called on this device. */
enum err host_prepare(const char *store, const struct sign_pair *device, const struct folder_id *id,
		      const char *name) MUST_USE;
/* Open a store that one of the two made, replay, start.  link may be NULL (no network).  store is
 * kept by copy.  With files also ERR_DAMAGED: they do not fit; it can be opened without. */
enum err host_open(const struct host_config *c, struct host **ret) MUST_USE;
/*
 * Read a store that no daemon has open, and write nothing into it: the tree is made in scratch, an
 * empty directory, from the journal, or from a copy of the store's index (ERR_DAMAGED, ERR_VERSION:
 * that cannot be used).  There are queries, EV_OPEN, host_read() and host_release(); of config only
 * store and device count.  Bundles that their authors did not sign are ERR_DAMAGED.
 */
enum err host_look(const struct host_config *c, const char *scratch, bool from_index,
		   struct host **ret) MUST_USE;
/*
 * The replica in which a folder has what is ignored on this device: in its store, without other
 * members or history, so contents that no file has any more are given up.  Of c only files, reopen
 * and sooner count.  make: found it first.  close(): host_close(); an empty one is removed.
 */
bool host_has_private(const struct host *of);
enum err host_open_private(struct host *of, const struct host_config *c, bool make,
			   struct host **ret) MUST_USE;
void host_close_private(const struct host *of, struct host *take);
/* Remove the index of a store that no daemon has open: the next host_open() makes it anew. */
enum err host_forget_index(const char *store) MUST_USE;
/* Cut and publish what is open, wait for seals, flush, mark clean, close.  Accepts NULL.  Nobody
 * may call anything on the host meanwhile. */
void host_close(struct host *h);
/* Close for a successor: nothing is cut nor waited for, and open files go on with their numbers
 * (node_hand_over()). */
void host_hand_over(struct host *h, struct wr *files);
/* Cut what is open and wait until everything is sealed and sent, at most so long, and not for a
 * store that takes no more; true: it is. */
bool host_settle(struct host *h, unsigned timeout_ms);

/* Fills in now, wall and journal_at, steps, and carries out the actions. */
enum err host_step(struct host *h, struct event *ev) MUST_USE;
/* Call check() and then step, without releasing the lock between them.  An error of check() is
 * returned without a step.  It is not for EV_WRITE, or for the store of ignored files. */
enum err host_step_if(struct host *h, struct event *ev,
		      enum err (*check)(void *arg, struct node *n), void *arg) MUST_USE;
/* Write a verified block to the packs, and step its EV_PIECE.  Call it without the lock. */
enum err host_store_block(struct host *h, struct event *ev, struct bytes sealed) MUST_USE;
/* One EV_OPEN undone, on a full disk, too: then the version is cut when there is room again. */
enum err host_release(struct host *h, uint64_t file, bool write) MUST_USE;
void host_lock(struct host *h); /* for queries on host_node() */
void host_unlock(struct host *h);
/* Between the parts of a long query: whoever waits for the lock by now has it first.  The tree may
 * be another one then. */
void host_yield(struct host *h);
/* Wait until test() returns true, as eventcount_wait() does.  The folder signals each step that has
 * an effect, a new policy, the end of an eviction, and a stop.  Call this without the lock; test()
 * may take it, and may retry a step that was refused with ERR_AGAIN or ERR_BUSY. */
bool host_wait(struct host *h, struct eventcount_limits limits, bool (*test)(void *arg), void *arg);
/* Each conflict, under the lock, which is yielded after each step of the search; until show()
 * returns false. */
enum err host_conflicts(struct host *h,
			bool (*show)(void *arg, struct node *n, const struct conflict *c),
			void *arg) MUST_USE;
/* Under the lock: open the bundle at this place of the journal.  The caller frees it. */
enum err host_read_bundle(struct host *h, uint64_t at, uint32_t len, struct bundle **ret) MUST_USE;
struct host_journal_range {
	uint64_t from, to;
	bool ends_in_frames; /* result: to is after the compacted part */
};
/* Call journal_scan() while no compaction runs.  Call it without the folder lock. */
enum err host_scan_journal(struct host *h, struct host_journal_range *range,
			   segments_visitor *visit, void *arg) MUST_USE;
/* Under the lock: node_stat(), with the blocks of an ignored file's plain file. */
enum err host_stat(struct host *h, struct inode_id inode, uint64_t file,
		   struct node_stat *ret) MUST_USE;
/* Return true if an extended attribute is the store's own, and must not be copied with a file. */
bool host_is_own_xattr(struct bytes key);
struct node *host_node(struct host *h); /* asserts that the calling thread has the lock */
const char *host_store(const struct host *h); /* its path */
void host_set_front(struct host *h, const struct host_front *f); /* NULL: none */
/* There is none until the next daemon has one for the same mount, which is told of all that was to
 * be told meanwhile. */
void host_leave_front(struct host *h);

/* Before a program's next change, of so many bytes, without the lock: waits HOST_PACE_MS if the
 * sealer or the index do not keep up, so that what waits for them hardly grows.  Whether it did. */
#define HOST_PACE_MS 20
bool host_pace(struct host *h, size_t bytes);
/* Before a write that can still be refused, without the lock.  The data log gives room back when
 * its bytes are in packs and the index has committed that.  ERR_NOSPC: len more bytes would not
 * leave room for both.  The unchanged rest of chunks that are written into is not counted. */
enum err host_room(struct host *h, struct inode_id inode, size_t len) MUST_USE;
#define HOST_TWICE_BYTES (UINT64_C(256) << 20) /* of reserved ones: for the data log, too */
/* Keep room for a range of an open file, which host_room() then gives to no other file; likewise
 * without the lock.  ERR_NOSPC, ERR_FBIG. */
enum err host_reserve(struct host *h, uint64_t file, uint64_t off, uint64_t len) MUST_USE;
/* host_space() as programs see it.  While keepers take contents, the cache counts as free. */
enum err host_space_left(struct host *h, struct files_space *ret) MUST_USE;
/* Write to an open file as the fields file, off and append of an EV_WRITE say; without the lock. */
enum err host_write(struct host *h, struct inode_id inode, struct bytes data,
		    struct event *ev) MUST_USE;
/* Let the next writes to a shared file bypass the data log: see sealer_import(). */
enum err host_import(struct host *h, uint64_t file, uint64_t size) MUST_USE;
/* Keep the bytes that have been imported, and let further writes go through the data log. */
enum err host_finish_import(struct host *h, uint64_t file) MUST_USE;
/* Write bytes to the data log for an EV_WRITE, and fill in address, sum and length; any thread, no
 * lock.  An ignored file needs host_write() instead. */
enum err host_data(struct host *h, struct bytes data, struct event *ev) MUST_USE;
/*
 * EV_READ and the bytes: reads at most len into buf.  ERR_AGAIN: parked under tag, read_again()
 * will come.  *done: bytes read (short only at the end of file).  HOST_TAG_DAEMON is like 0, but
 * starts the download of bytes that are in this device's bucket.
 */
#define HOST_TAG_DAEMON UINT64_MAX
enum err host_read(struct host *h, uint64_t file, uint64_t off, uint32_t len, uint64_t tag,
		   bool polite, uint8_t *buf, uint32_t *done) MUST_USE;
/* Read a whole version into the empty *ret, without the lock.  ERR_AGAIN: some of it is not on this
 * device.  ERR_TOOBIG: it has more than max bytes. */
enum err host_read_version(struct host *h, struct inode_id inode, struct dot version, size_t max,
			   struct wr *ret) MUST_USE;
/* node_seek() from *at on, until it is done; without the lock. */
enum err host_seek(struct host *h, uint64_t file, bool hole, uint64_t *at) MUST_USE;
/* How many bytes of a file are here, and its size; without the lock, which is taken for a little at
 * a time.  What is not looked at by until_usec (monotonic; 0: never) counts as absent.  ERR_NOENT,
 * ERR_DAMAGED. */
#define HOST_FILE_STEPS_MAX 16384 /* a member can make a file of more chunks than exist */
struct host_residency {
	uint64_t local, size;
};
enum err host_residency(struct host *h, struct inode_id inode, uint64_t until_usec,
			struct host_residency *ret) MUST_USE;
/* Give back now the parts of the data log that nothing needs any more.  This waits for an index
 * commit, so call it without the lock and not on the loop's thread.  Returns the bytes freed. */
uint64_t host_trim_data_log(struct host *h);
/* The same, after dropping the versions of removed files that a full disk has kept from being
 * sealed.  They never reach the history, so call it only if the user erases that. */
uint64_t host_erase_unsealed(struct host *h);
/* Return true if a write was refused for lack of space, and no space was found since.  When that
 * ends, the owner's timer is due.  Any thread. */
bool host_lacks_space(struct host *h);
enum err host_fsync(struct host *h) MUST_USE; /* data log and journal, group commit */
/* Return true if an incarnation is one of this device.  Call it under the lock. */
bool host_is_own(struct host *h, uint64_t incarnation);
enum err host_space(struct host *h, struct files_space *ret) MUST_USE;

void host_set_policy(struct host *h, const struct host_policy *p);
/* Apply the policy again, because metering_cause() has changed. */
void host_review_policy(struct host *h);
/* Say that a command waits for the kept and pinned files.  It must repeat that every second. */
void host_await_downloads(struct host *h);
/* Do the same for the files that wait because they keep changing (replica/retention/rewritten.h).
 */
void host_await_rewritten(struct host *h);
/* Say whether this computer has a network.  Until then, it is assumed to have one. */
void host_set_network(struct host *h, bool has_network);
struct host_policy host_policy(struct host *h);
/*
 * Write the command that copies the newest stored version of an absent file out of the folder. path
 * is the file's absolute path.  Returns false if no such version is here, or if size is too small.
 */
bool host_older_command(struct host *h, struct inode_id file, const char *path, char *ret,
			size_t size);
/* Measure the space that the cache takes and has.  Returns false if that fails. */
bool host_cache_usage(struct host *h, struct cache_usage *ret);
/* Return how many bytes can be downloaded without evicting anything. */
uint64_t host_cache_room(struct host *h);
bool host_is_evicting(struct host *h); /* after EV_EVICT: until the disk has its room back */
struct reclaim *host_reclaimer(struct host *h); /* store/reclaim.h; NULL after host_look() */
struct host_scrub { /* zeroed at first */
	struct hash after;
	uint64_t pieces, bytes, damaged; /* so far */
	bool done;
	bool samples; /* of a bucket, read only a sample, and later */
};
/* Verify about so many bytes more; what is damaged is asked of peers.  Not on the loop's thread.
 * ERR_NOMEM, ERR_IO. */
enum err host_scrub(struct host *h, struct host_scrub *s, uint64_t bytes) MUST_USE;
int64_t host_scrubbed_ms(struct host *h); /* when that was last done with all, since 1970 */

enum host_stop {
	HOST_RUNNING,
	HOST_STOP_DISK, /* a write to the store or a flush failed */
	HOST_STOP_INDEX, /* the index could not be read or rebuilt */
	HOST_STOP_MEMORY,
	HOST_STOP_UNREADABLE, /* nothing can be read from the disk */
	HOST_STOP_GONE, /* a pack of the store, or a disk of its pool, has disappeared */
	HOST_STOP_MISSING, /* the store is no longer at its path */
	HOST_STOP_REPLACED, /* other files have taken the place of the open ones */
};

struct host_health {
	enum host_stop stop; /* only a restart of the daemon ends it */
	enum err stop_error;
	enum err private_error; /* the store of ignored files has stopped or cannot be opened */
	enum err index_error; /* the index cannot be read or written */
	enum err seal_error; /* a version cannot be sealed; ERR_AGAIN: it waits for contents */
	bool disk_full;
	bool withholds; /* files have held back the acknowledgement for more than a moment */
};

/* Find out why the folder has stopped, or refuses or delays writes.  Call it without the lock. */
struct host_health host_health(struct host *h);
/* Stop the host and return ERR_IO if its store has been replaced, moved, deleted or unmounted.
 * Open files would go on accepting writes.  Call it without the lock. */
enum err hosthealth_check_present(struct host *h) MUST_USE;

/* Return true if the start has discarded a part of the journal, or of that of the ignored files. */
bool host_start_has_cut(const struct host *h);
/* Return true if the next start may not find the files that this host has written. */
bool host_is_displaced(struct host *h);

/* Return STORE_WORKS, or what to tell the members about a stop.  After a failed flush, the replica
 * may still serve what is stored, and *serves says so.  It takes no lock. */
enum store_state host_store_state(struct host *h, bool *serves);

/* Describe why a folder has stopped, for the log and for status. */
#define HOST_STOP_TEXT 160
void hosthealth_describe_stop(enum host_stop stop, enum err e, char ret[HOST_STOP_TEXT]);

/* The owner's timer, on the loop's thread: milliseconds until host_tick() is due; -1: never.  The
 * loop asks again after each host_tick() and when sooner() tells it to. */
int host_timeout(struct host *h);
void host_tick(struct host *h);
/* Return the folder's time (replica/parts/time/node_clock.h).  Call it without the lock. */
int64_t host_wall_ms(struct host *h);
/* Look at the local clock, and ask members whose clocks were off for new readings. */
void host_check_clocks(struct host *h);
/* Once, before there are threads: what is freed stays the process's until a folder is at rest. */
void host_keep_memory(void);

/* Return a number, never 0, that stays the same until a shared or ignored file is changed on this
 * device or the daemon restarts. */
uint64_t host_edit_mark(struct host *h);
/* While it is, other members are told that this device stores nothing: of two that leave at once
 * neither counts on the other. */
void host_set_leaving(struct host *h, bool is);
/* Keep of names (1..WIRE_NAMES_MAX, HASH_LEN bytes each) those that the member of that session does
 * not store.  Not on the loop's thread.  If ret_full is not NULL, it is set to whether the member
 * is a helper without space for them.  ERR_TIMEDOUT, ERR_CLOSED, ERR_NOMEM.
 */
#define HOST_OFFER_MS 20000
enum err host_offer(struct host *h, uint64_t session, struct wr *names, bool *ret_full) MUST_USE;

/* ---- for folder/inbox ---- */
bool host_is_leaving(struct host *h);
void host_lacks(struct host *h, const struct event *ev); /* the answer to host_offer() */
const struct folder_id *host_folder(const struct host *h);
struct link *host_link(struct host *h);
/* Begin or end a join of an open folder, with the callback of struct host_config.  After a call
 * with a zeroed join, the previous callback is not running and will not be called. */
void host_rejoin(struct host *h, const struct host_join *join,
		 void (*on_joined)(void *arg, enum err err, const char *text), void *arg);
/* Dial the members again, after the link has forgotten the folder. */
void host_dial_again(struct host *h);
bool host_joining(struct host *h, uint8_t secret[32]);
enum err host_keys(struct host *h, uint32_t epoch, struct seal_keys *ret) MUST_USE; /* no lock */
struct files *host_files(struct host *h);
struct marks *host_marks(struct host *h);
/* Run a job on a thread that never waits behind sealing. */
enum err host_submit(struct host *h, void (*job)(void *arg), void *arg) MUST_USE;
struct arrivals *host_arrivals(struct host *h); /* received blocks that wait to be stored */

#endif
