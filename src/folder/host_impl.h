/* SPDX-License-Identifier: MIT */
/* host_impl.h - struct host, for the modules that share it: those named host* */
#ifndef HOST_IMPL_H
#define HOST_IMPL_H

#include "folder/arrivals.h"
#include "folder/host.h"
#include "folder/hostload.h"
#include "folder/hostrebuild.h"
#include "folder/plain.h"
#include "store/index.h"
#include "store/pool.h"
#include "store/reader.h"
#include "store/reclaim.h"
#include "store/remote/downloads.h"
#include "store/sealer.h"
#include <pthread.h>
#include <stdatomic.h>

struct outgoing { /* a message that waits to be handed to the link */
	struct outgoing *next;
	enum action_kind kind;
	uint64_t peer, addr;
	struct hash name; /* of a block */
	uint64_t end; /* it leaves when the journal is durable up to there */
	bool promise; /* and all packs are */
	bool indexed; /* and the index has committed its rows */
	bool bulk;
	uint8_t *message;
	size_t len;
};
struct kept { /* what only the loop's thread may tell the link */
	struct kept *next;
	struct device_id device;
	char addr[WIRE_ADDR_MAX];
};
struct read_room { /* the pieces of one read; they go round */
	struct read_room *next;
	struct piece at[NODE_PIECES_MAX];
};
#define TRIM_SEGMENTS_MAX 256
#define HOST_KEYS_KEPT 64 /* epochs whose keys are had without the lock: those asked for last */
struct spare_segment { /* of the data log: seen without use */
	uint64_t no, since_usec;
	bool rested; /* for long enough */
	uint64_t commit; /* of the index, that was due then */
};
struct queue {
	struct outgoing *first, **last;
	bool sending; /* somebody hands it to the link */
};
struct host_care { /* hostcare.c; under the lock; times are monotonic */
	struct host_policy policy;
	uint64_t usec; /* when it is to look */
	uint64_t scrub_usec; /* no scrub goes on before */
	bool evicting; /* for EV_EVICT */
	bool scrubbing;
	uint64_t looks; /* calls of hostcare_look() that have ended */
	bool is_looking;
	uint64_t write_bytes; /* that waiting writes need */
	_Atomic uint64_t keep_free; /* in bytes, as of the last look */
	bool dial; /* it was paused */
};
struct host_git { /* hostgit.c; under the lock */
	uint64_t tried; /* the last request that was tried since a block arrived */
	bool reading; /* a job is running */
};
struct host_seed { /* hostseed.c; under the lock, except for the atomic field */
	struct header_request *request; /* that waits for its answer, or NULL */
	uint64_t number; /* of the last request */
	_Atomic uint32_t last_peer; /* an index into the list of sessions */
};
struct host_erase { /* hosterase.c; under the lock */
	uint64_t number; /* node_purge_files_due() */
	uint64_t ticket; /* of the stage's request; or the last segment or batch that must go */
	uint64_t retry_usec;
	uint8_t stage;
	uint8_t rounds; /* of dropping tombstones */
	bool is_queued; /* a job of the pool is waiting or running */
	bool had_bucket; /* when the packs were erased */
	enum err error; /* of the last attempt */
};
struct host_ignored { /* hosterase.c */
	pthread_mutex_t mutex; /* protects host and its struct host_erase; taken before its lock */
	struct host *host; /* the store of ignored files, or NULL unless it is open */
};
struct host_cards { /* hostcards.c; under the lock */
	uint64_t saved; /* node_cards_serial() of the file */
	bool is_saving; /* a job is waiting or running */
};
struct host_journal { /* hostjournal.c; under the lock */
	pthread_mutex_t mutex; /* held during a compaction; taken before the folder lock */
	atomic_bool stopping;
	bool queued; /* a job of the pool is waiting or running */
	uint64_t seen_end, seen_usec; /* the journal's end, and since when it has been there */
	uint64_t done_end; /* the journal's end after the last snapshot */
	uint64_t done_inodes; /* the number of inodes then */
	uint64_t due_usec; /* when to look again; 0: only after the next write */
	uint64_t retry_usec; /* after a failure, no compaction starts before this time */
	uint32_t failures; /* in a row */
	enum err reported;
};
struct host_faults { /* hosthealth.c; under the lock, except for the atomic fields */
	enum host_stop stop;
	enum err stop_error;
	uint64_t seal_work; /* the last one that failed */
	enum err seal_error;
	uint64_t withheld_usec; /* since when files hold back the acknowledgement, or 0 */
	_Atomic enum err private_error;
	atomic_bool no_space; /* a write was refused, and hosttime.c has not seen space since */
	_Atomic uint64_t refused_usec; /* see hosthealth_wrote(); 0: never */
};
struct host_repair { /* hostrepair.c */
	pthread_t thread;
	bool is_running;
	atomic_bool stop;
	uint64_t tried; /* node_import_count() at the last attempt */
};
struct host {
	struct host *_Atomic parent; /* set in the store of ignored files */
	char *store;
	char *index_dir; /* its own but for one that only looks */
	bool looking; /* host_look() */
	struct host_config c;
	struct folder_id folder;
	struct files *files;
	struct index *index;
	struct node *node;
	struct reader *reader;
	struct sealer *sealer;
	struct reclaim *reclaim;
	struct pool *pool; /* serves peers: pieces in and out */
	struct marks marks;
	struct rewrite_folder parts; /* for the modules that move blocks */
	struct hostbucket *_Atomic bucket; /* this and the next are NULL without one */
	struct downloads *_Atomic downloads;
	uint8_t bucket_mode; /* enum bucket_mode, when the store was opened */
	void (*on_download)(void *host, const uint64_t *tags, size_t count, enum err e);
	struct plain *_Atomic plain; /* only in the store of ignored files */
	atomic_bool plain_job; /* hostplain.c: a job is waiting or running */
	atomic_bool plain_loss_logged;
	_Atomic uint64_t plain_retry_usec; /* no encryption starts before this time */

	pthread_mutex_t lock; /* the node's */
	_Atomic uint64_t came; /* how often somebody asked for the lock in host_lock() */
	uint64_t went; /* and got it */
	pthread_cond_t stepped; /* signalled after steps while somebody settles, or yields */
	pthread_cond_t rebuilt; /* signalled when a blocking rebuild ends */
	struct eventcount changes; /* for host_wait() */
	struct host_rebuild rebuild;
	struct host_load load;
	unsigned settling;
	bool dead; /* the node must not be stepped any more; why has been reported */
	bool joining;
	_Atomic bool leaving;
	_Atomic uint64_t edit_mark; /* host_edit_mark(); 0 after each edit */
	struct {
		uint64_t session, number;
		struct wr *answer; /* NULL: none is waited for, or it has come */
		bool busy, full;
	} offer; /* host_offer() */
	struct host_care care;
	struct host_erase erase;
	struct host_ignored ignored;
	struct host_cards cards;
	struct host_git git;
	struct host_seed seed;
	struct host_journal journal;
	struct host_faults health;
	struct host_repair repair;
	struct scrub_batch *_Atomic scrub[2]; /* hostscrub.c: of a command, and of the background */
	uint64_t timer_usec; /* when the owner comes with a tick, for all it knows */
	uint64_t retry_usec; /* the node gets none before */
	uint64_t chores_went; /* went, at the last ones */
	uint64_t space_usec; /* when free space is looked for; 0: not due, UINT64_MAX: it is running
			      */
	uint64_t chores_usec; /* when they are due; 0: there are none */

	_Atomic uint64_t unsealed; /* node_unsealed(), for writers, who hold no lock */
	_Atomic uint64_t reserved; /* bytes, when EV_RESERVE was stepped last: no more are now */
	atomic_bool reserved_known;
	_Atomic int64_t credit; /* bytes that they may write before the disk is looked at again */
	_Atomic int64_t staging; /* writes between host_data() and their step */
	struct arrivals arrivals;
	pthread_mutex_t out_mutex;
	struct queue messages, bundles; /* to the link; bundles leave when they are durable */
	struct queue urgent; /* likewise: pieces that readers wait for, which the pool reads */
	struct queue stalled; /* taken from urgent, until a download from the bucket ends */
	bool has_downloaded; /* since they were last tried */

	pthread_mutex_t small; /* keys, kept, rooms */
	struct seal_keys keys[HOST_KEYS_KEPT];
	uint32_t keys_count;
	struct kept *kept;
	struct read_room *rooms;

	pthread_rwlock_t front_lock; /* the next three change under this and the node's lock */
	bool have_front;
	struct host_front front;
	_Atomic bool front_left; /* host_leave_front() */
	struct wr missed; /* under small: what the next front is to be told */

	/* the loop's thread alone */
	uint64_t chores_journal; /* its end at the last ones */
	uint32_t chores_busy; /* how many found it at work */

	pthread_mutex_t trim_lock; /* of the next two; taken before the node's */
	struct spare_segment spare[TRIM_SEGMENTS_MAX];
	uint32_t spare_count;
};

/* hosthands.c: what one step asked for, carried out.  hosthands_queue() under the lock, for what
 * must keep the order of the steps; hosthands_carry() after, without it; consumes the actions. */
void hosthands_queue(struct host *h, struct actions *a);
void hosthands_carry(struct host *h, struct actions *a);
void hosthands_flush(struct host *h); /* hand the queue to the link */
void hosthands_fini(struct host *h); /* drop what is queued */
/* What was to be told since host_leave_front(): for the next daemon; from the last; to the front.
 */
void hosthands_put_missed(struct host *h, struct wr *to);
enum err hosthands_take_missed(struct host *h, struct rd *r) MUST_USE;
void hosthands_tell_missed(struct host *h);
/* Read a block, without the lock, also if a rewrite has moved it.  ERR_NOENT: it was dropped. */
enum err hosthands_read_block(struct host *h, struct pack_piece block, uint8_t *to) MUST_USE;
/* Continue the reads and the messages that have waited for a download from the bucket. */
void hosthands_downloaded(void *host, const uint64_t *tags, size_t count, enum err e);
/* Seal and sign; the completion event, to be stepped. */
void hosthands_bundle(struct host *h, struct action *a, struct event *ret);

/* hosttime.c, under the lock: a step is over, which has written or wanted to. */
void hosttime_stepped(struct host *h, uint64_t now, bool writes);
/* Wait briefly for versions that are being sealed, then call host_trim_data_log().  No lock. */
void hosttime_await_data_log(struct host *h);
/* Look for free space from now on, because a write was refused outside a step.  No lock. */
void hosttime_refused(struct host *h);
void hosttime_entered(struct host *h); /* somebody has got the lock */

/* hosthealth.c.  Stop the host for good, or note the result of a step; both under the lock. */
void hosthealth_stop(struct host *h, enum host_stop stop, enum err e);
void hosthealth_stepped(struct host *h, const struct event *ev);
/* Note the result of a write to the store.  Any thread. */
void hosthealth_wrote(struct host *h, enum err e);

/* Fill the reserve and the margins (folder/admission.h).  Returns false if writes are refused for
 * lack of space.  Call it without the lock. */
bool hosthealth_refill(struct host *h);

/* Ask for host_tick() at usec at the latest.  Call it under the lock. */
void host_schedule_tick(struct host *h, uint64_t usec);

/* Return the usage that the replica's limits apply to.  Copies of remote packs do not count. */
struct cache_usage host_usage_of(struct host *h, const struct files_space *s);

/* Return the free space that a write of len bytes needs, apart from reservations. */
uint64_t host_space_needed(const struct host *h, const struct files_space *s, size_t len);

/* hostcards.c */
void hostcards_load(struct host *h); /* after EV_START, without the lock */
void hostcards_stepped(struct host *h, const struct event *ev); /* under the lock */
/* hostgit.c */
void hostgit_stepped(struct host *h, const struct event *ev); /* under the lock */
/* hostcare.c */
void hostcare_stepped(struct host *h, const struct event *ev,
		      const struct actions *a); /* under the lock */
/* Log a failed read with the command that opens an older version.  Returns false if there is none.
 */
bool hostcare_report_older(struct host *h, struct inode_id file, const char *failure);
/*
 * Start an eviction if a write that needs that many bytes would go below keep_free.  If the write
 * does not fit into the free space, wait for the eviction, and return true if it fits then.  Call
 * it without the lock.
 */
bool hostcare_make_room(struct host *h, const struct files_space *s, uint64_t need);
void hostcare_look(struct host *h, uint64_t now); /* the loop's thread */
void hostcare_reclaimed(void *host); /* struct reclaim_config */
bool hostcare_unreadable(void *host, const struct piece *p); /* struct reader_ops */

/* One step without its actions, for those who must look at results under the lock.  On return
 * the lock is held; host_end() releases it and carries out the actions. */
enum err host_begin(struct host *h, struct event *ev, struct actions *a) MUST_USE;
void host_end(struct host *h, struct actions *a);

#endif
