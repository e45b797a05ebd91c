/* SPDX-License-Identifier: MIT */
/*
 * host_impl.h - struct host, for the modules of src/folder
 *
 * hoststart.c gives the fields their first values, and frees them.  In between, each field is
 * written only by the module under whose name it is listed.  Jobs keep their state in jobs_state().
 */
#ifndef HOST_IMPL_H
#define HOST_IMPL_H

#include "folder/arrivals.h"
#include "folder/host.h"
#include "folder/jobs.h"
#include "folder/plain.h"
#include "store/index.h"
#include "store/pool.h"
#include "store/reader.h"
#include "store/reclaim.h"
#include "store/remote/downloads.h"
#include "store/sealer.h"
#include <pthread.h>
#include <stdatomic.h>

struct read_room { /* the pieces of one read; they go round */
	struct read_room *next;
	struct piece at[NODE_PIECES_MAX];
};
#define HOST_RETRY_USEC SECOND_USEC /* on a full disk */
#define HOST_KEYS_KEPT 64 /* epochs whose keys are had without the lock: those asked for last */
struct host_rebuild { /* hostrebuild.c */
	/* hostrebuild_job.c: runs a rebuild that has begun; NULL: none runs in the background */
	void (*job)(void *host);
	struct pool *thread; /* of that job; NULL until it is needed */
	unsigned restarts; /* background rebuilds that were abandoned in a row */
	bool is_running; /* in the background */
	bool is_blocking; /* nobody else may step or look */
	bool is_stopped; /* the folder is being closed */
	/* A replay at the start may leave out changes that a rebuild had applied.  So the tree is
	 * served during a rebuild only if it has been settled, or the previous daemon served it. */
	bool may_serve;
	bool is_impossible; /* hostsalvage.c: the journal has gaps */
};
struct host_load { /* hostload.c */
	_Atomic uint64_t period; /* rises with each change; odd while changes should wait */
	uint64_t deadline_usec; /* of the waits; 0 if no load is running */
};

struct host_seed { /* hostseed.c; under the lock, except for the atomic field */
	struct header_request *request; /* that waits for its answer, or NULL */
	uint64_t number; /* of the last request */
	_Atomic uint32_t last_peer; /* an index into the list of sessions */
};
struct host_faults { /* hosthealth.c; under the lock, except for the atomic fields */
	_Atomic enum host_stop stop;
	enum err stop_error;
	atomic_bool is_draining; /* it has stopped, but still sends its changes: see hostdrain.c */
	uint64_t seal_work; /* the last one that failed */
	enum err seal_error;
	uint64_t withheld_usec; /* since when files hold back the acknowledgement, or 0 */
	_Atomic enum err private_error;
	atomic_bool no_space; /* a write was refused, and hostspace.c has not seen space since */
	_Atomic uint64_t refused_usec; /* see hosthealth_wrote(); 0: never */
	_Atomic uint64_t hung_usec; /* when the running check of hostprobe.c is overdue, or 0 */
};
struct host_repair { /* hostrepair.c */
	pthread_t thread;
	bool is_running;
	atomic_bool stop; /* hoststart.c */
	uint64_t tried; /* node_import_count() at the last attempt */
};
struct host {
	/* hoststart.c */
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
	void (*on_download)(void *host, const uint64_t *tags, size_t count, enum err e);
	struct arrivals arrivals;
	struct outgoing_queues *out;
	struct jobs *jobs;
	atomic_bool stopping; /* long jobs end early */
	atomic_bool has_cut; /* host_start_has_cut(); also hostrepair.c and hostprivate.c */

	/* locks and signals, for all modules */
	pthread_mutex_t lock; /* the node's */
	pthread_cond_t stepped; /* signalled after steps while somebody settles */
	pthread_cond_t turn_ended; /* signalled at a release of the lock while a thread yields */
	pthread_cond_t rebuilt; /* signalled when a blocking rebuild ends */
	struct eventcount changes; /* for host_wait() */
	pthread_mutex_t small; /* keys, rooms, missed, the state of JOB_DIAL */
	pthread_mutex_t compacting; /* held during a compaction; taken before the folder lock */

	/* host.c */
	_Atomic uint64_t came; /* how often somebody asked for the lock in host_lock() */
	uint64_t went; /* and got it */
	unsigned settling, yielding; /* threads in host_await_unlock(), and in host_yield() */
	_Atomic bool leaving;
	struct seal_keys keys[HOST_KEYS_KEPT];
	uint32_t keys_count;
	struct {
		uint64_t session, number;
		struct wr *answer; /* NULL: none is waited for, or it has come */
		bool busy, full;
	} offer; /* host_offer() */

	struct hostfeed *feed; /* hostfeed.c: under the lock; NULL until a client asks */

	/* hostcolleagues.c */
	struct {
		_Atomic uint8_t verdict; /* enum colleagues */
		/* the number of roster records: now, in the running review, and in the verdict */
		_Atomic uint32_t records, reviewed_records, decided_records;
	} colleagues;

	/* hostpersonal.c */
	struct hostpersonal *personal;

	/* hosthealth.c */
	bool dead; /* the node is not stepped any more, except to drain; why has been reported */
	struct host_faults health;

	/* hosthands.c, which also writes the join in c */
	bool joining;
	pthread_rwlock_t front_lock; /* the next three change under this and the node's lock */
	bool have_front;
	struct host_front front;
	_Atomic bool front_left; /* host_leave_front() */
	struct wr missed; /* under small: what the next front is to be told */

	/* hoststep.c */
	_Atomic uint64_t edit_mark; /* host_edit_mark(); 0 after each edit */
	_Atomic uint64_t unsealed; /* node_unsealed(), for writers, who hold no lock */
	_Atomic uint64_t next_save_usec; /* hostearly.c expects a save until then */
	_Atomic int64_t staging; /* writes between host_data() and their step */

	/* hostearly.c */
	bool expects_bucket; /* hostearly_end() was called; under the lock */
	_Atomic bool saves_repeat; /* the last save came while one was expected */

	/* hostcontent.c */
	struct read_room *rooms;
	atomic_bool plain_loss_logged;

	/* hostbucket.c */
	struct hostbucket *_Atomic bucket; /* this and the next are NULL without one */
	struct downloads *_Atomic downloads;
	uint8_t bucket_mode; /* enum bucket_mode, when the store was opened */

	/* hostcare.c */
	struct host_policy policy; /* under the lock */
	_Atomic uint64_t keep_free; /* in bytes, as of the last look */

	uint64_t chores_went; /* hosttime.c: went, at the last chores */
	struct plain *_Atomic plain; /* hostplain.c: only in the store of ignored files */
	struct host *_Atomic parent; /* hostprivate.c: set in the store of ignored files */
	struct host_rebuild rebuild;
	struct host_load load;
	struct host_seed seed;
	struct host_repair repair;
};

extern const struct job_kind hosthands_dial_job, hostspace_job, hosttime_tick_job,
	hosttime_chores_job, hostcare_job, hostgit_job, hostcards_job, hosterase_job, hostscrub_job,
	hostplain_encrypt_job, hostplain_discard_job, hostjournal_job, hostprobe_job;

/* host.c.  Call the first three under the lock. */
void host_want_chores(struct host *h, uint64_t now);
bool host_was_busy(const struct host *h); /* since the last chores */
/* Wait until another thread has released the lock.  Returns false if the time has passed. */
bool host_await_unlock(struct host *h, const struct timespec *until);
/* Find the plain file of an open file, without the lock.  Its number is 0 if there is none. */
enum err host_find_plain(struct host *h, uint64_t file, struct plain_id *ret) MUST_USE;

/* hosthands.c: what one step asked for, carried out.  hosthands_queue() under the lock, for what
 * must keep the order of the steps; hosthands_carry() after, without it; consumes the actions. */
void hosthands_queue(struct host *h, struct actions *a);
void hosthands_carry(struct host *h, struct actions *a);
/* What was to be told since host_leave_front(): for the next daemon; from the last. */
void hosthands_put_missed(struct host *h, struct wr *to);
enum err hosthands_take_missed(struct host *h, struct rd *r) MUST_USE;
/* Continue the reads and the messages that have waited for a download from the bucket. */
void hosthands_downloaded(void *host, const uint64_t *tags, size_t count, enum err e);
/* Seal and sign; the completion event, to be stepped. */
void hosthands_bundle(struct host *h, struct action *a, struct event *ret);

/* hoststep.c, under the lock: a step is over, which has written or wanted to. */
void hoststep_ended(struct host *h, uint64_t now, bool writes);
void hoststep_expect_writes(struct host *h, int count); /* add to staging; any thread */
void hoststep_note_edit(struct host *h); /* for host_edit_mark(); any thread */

/* hosthealth.c.  Stop the host for good, or note the result of a step; both under the lock. */
void hosthealth_stop(struct host *h, enum host_stop stop, enum err e);
void hosthealth_stepped(struct host *h, const struct event *ev);
/* Return false if the host has stopped, and an event must be refused.  Under the lock. */
bool hosthealth_admits(struct host *h, enum event_kind kind);
/* Note the result of a write to the store.  Any thread. */
void hosthealth_wrote(struct host *h, enum err e);
void hosthealth_set_full(struct host *h, bool is_full); /* for host_lacks_space() */
void hosthealth_set_private_error(struct host *h, enum err e);

/* Fill the reserve and the margins (folder/admission.h).  Returns false if writes are refused for
 * lack of space.  Call it without the lock. */
bool hosthealth_refill(struct host *h);

/* Return the free space that a write of len bytes needs, apart from reservations. */
uint64_t host_space_needed(const struct host *h, const struct files_space *s, size_t len);

/* hostcards.c */
void hostcards_load(struct host *h); /* after EV_START, without the lock */
void hostcards_rewrite(struct host *h); /* the file may be damaged; without the lock */
/* hostgit.c */
void hostgit_downloaded(struct host *h); /* from the bucket; without the lock */
/* hostcare.c and hostscrub.c */
void hostcare_reclaimed(void *host); /* struct reclaim_config */
bool hostscrub_unreadable(void *host, const struct piece *p); /* struct reader_ops */

/* One step without its actions, for those who must look at results under the lock.  On return
 * the lock is held; host_end() releases it and carries out the actions. */
enum err host_begin(struct host *h, struct event *ev, struct actions *a) MUST_USE;
void host_end(struct host *h, struct actions *a);

#endif
