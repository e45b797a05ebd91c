/* SPDX-License-Identifier: MIT */
/*
 * node.h - one device's replica of one folder: the whole core behind one step
 *
 * node_step() takes an event and fills in actions; node_deadline() says when the next EV_TICK is
 * due.  Nothing here knows of clocks, files, sockets or threads: time comes with the event,
 * chance from the node's own rng, rows live in the kv.  The same code runs in the daemon
 * (folder/host) and in the simulator (tests/sim).  Calls are serialised by the owner's lock.
 *
 * The journal is the truth: what a step changes for good it also writes into actions->journal.
 * The owner appends that as one frame, before it lets anybody see the step's results.  After a
 * crash node_replay() is fed the frames in order and comes to the same state.  If the append fails
 * the node must not be stepped any more.
 *
 * Actions of one step are unordered; what must come later waits for the completion event of the
 * same name (ACT_SEAL / EV_SEALED, ACT_BUNDLE / EV_BUNDLE_SEALED).
 *
 * Queries (node_lookup() and the like) change nothing and may be called under the same lock at
 * any time between steps.
 */
#ifndef NODE_H
#define NODE_H

#include "base/rng.h"
#include "replica/members/roster.h"
#include "replica/oplog/brake.h"
#include "replica/retention/cache.h"
#include "replica/retention/copy_grade.h"
#include "replica/step/event.h"
#include "replica/step/node_io.h"

struct node;

struct node_config {
	struct folder_id folder;
	struct sign_pair device;
	char device_name[MEMBER_NAME_MAX + 1];
	uint8_t seed[32]; /* secret, fresh at each start */
	uint32_t read_timeout_ms; /* deadline of a read while a holder is connected */
	struct brake_limits brake; /* percent 0: none */
	uint64_t inodes; /* the most, if that is not to be VIEW_INODES_MAX; or 0 */
	int64_t keep_ms; /* superseded versions and removed names are remembered; 0: for ever */
	bool has_bucket; /* struct bucket_policy's is_used, until the first EV_POLICY */
	bool is_read_only; /* it accepts no local change, whatever its role */
	bool is_private; /* it never has other members, so it makes no bundles */
	bool keeps_garbage; /* node_salvage_keep_garbage() */
	const struct sign_pair
		*reader; /* a member that reads the store of another device, or NULL */
	uint32_t rules; /* the tree rules that this replica supports; 0: as the first release */
	struct node_io io; /* optional */
	uint32_t thin_early_bytes; /* tests: the smallest version that is thinned early; or 0 */
	uint32_t checkpoint_bytes; /* tests: the least log for a checkpoint, and its page size; or 0
				    */
};

/* ---- life ---- */

/* A node on an empty or replayed kv, which outlives it.  NULL: no memory. */
struct node *node_new(struct kv *kv, const struct node_config *c);
void node_free(struct node *n); /* accepts NULL */
/* Found a new folder: fills in config->folder and appends the founding entries to journal (one
 * payload, to be appended to a fresh journal and then replayed).  ERR_INVAL: bad name. */
enum err node_found(struct node_config *c, struct bytes folder_name, int64_t wall_ms,
		    struct wr *journal) MUST_USE;
/*
 * Feed one journal payload, standing at file offset at, before EV_START.  open() turns raw bundle
 * bytes into an opened bundle (owned by the node from then on).  ERR_DAMAGED, ERR_NOMEM, ERR_IO.
 */
enum err node_replay(struct node *n, uint64_t at, struct bytes payload,
		     enum err (*open)(void *arg, struct bytes raw, struct bundle **ret),
		     void *arg) MUST_USE;
/* A piece found in a pack at start-up (also before EV_START). */
enum err node_replay_piece(struct node *n, const struct hash *name, uint8_t kind, uint64_t addr,
			   uint32_t stored) MUST_USE;
/* In-memory state from the rows of a kv that was not empty; before node_replay(). */
enum err node_load(struct node *n) MUST_USE;
/*
 * Files that programs have open, from the node of a daemon that ends to that of its successor: they
 * keep their numbers, the versions they stand on and what was written into them, with or without a
 * name.  hand_over(): after the last step; to->bad: no memory.  take_over(): after replay, before
 * EV_START; ERR_DAMAGED: these are not files of this folder as it stands; the node is of no use.
 */
void node_hand_over(struct node *n, struct wr *to);
enum err node_take_over(struct node *n, struct bytes files) MUST_USE;
/* In place of that, after a crash: EV_OPEN once more for a program that has held the file since
 * that version was shown.  ERR_STALE: another device has changed it since, or nothing is left of
 * it. */
enum err node_reopen(struct node *n, struct inode_id inode, struct dot version, bool write,
		     uint64_t *ret) MUST_USE;

/* So many one after another (forks of branches show one by one), then one in that time: whoever
 * forks its log again and again must not keep the others busy.  What members decide is counted
 * apart. */
#define NODE_REBUILD_BURST 16
#define NODE_REBUILD_USEC (UINT64_C(30) * 1000 * 1000)
/* The most rebuilds that one step can need.  A new index finds the forks of its journal one pass
 * at a time.  Its tree is incomplete until it has found all, so these passes never wait. */
#define NODE_REBUILDS_MAX (NODE_REBUILD_BURST + VECTOR_MAX)
/*
 * Whether what is applied is no longer what is accepted (a member was removed, say): asked after
 * each step.  If so, call node_rebuild_begin(), then node_rebuild_frame() with all frames of the
 * journal, then node_rebuild_end(), which fills in actions and writes nothing to the journal.
 * node_rebuild.h does the same in slices, with steps between them.  Errors as node_replay().
 */
bool node_wants_rebuild(const struct node *n);
/* Whether the view stands where it should; if not it will be made again. */
bool node_settled(const struct node *n);
/* Whether a store that was moved has begun a log of its own; else the next start must, too. */
bool node_begun(const struct node *n);
enum err node_rebuild_begin(struct node *n) MUST_USE;
enum err node_rebuild_frame(struct node *n, uint64_t at, struct bytes payload,
			    enum err (*open)(void *arg, struct bytes raw, struct bundle **ret),
			    void *arg) MUST_USE;
enum err node_rebuild_end(struct node *n, struct actions *a) MUST_USE;

/* One step.  The error is the event's answer (local operations: what the program gets); the node
 * stays sound whatever it is, but for ERR_NOMEM and ERR_IO from the kv, after which it must be
 * replayed.  An event that takes something takes it also on error. */
enum err node_step(struct node *n, struct event *ev, struct actions *a) MUST_USE;
/* Journal bytes that a step with this event may write; 0: it writes nothing, and goes ahead on a
 * full disk.  What adds to the folder asks for more than it needs: so removals still find room. */
size_t node_room(const struct node *n, const struct event *ev);
/* Free what the event owns.  Call this instead of node_step() for an event that is not stepped. */
void node_drop_event(struct event *ev);
/* Monotonic usec at which EV_TICK is due; UINT64_MAX: never. */
uint64_t node_deadline(const struct node *n);

/* ---- queries ---- */

struct view *node_view(struct node *n);
/* Attributes as a program sees them: unsealed writes included.  file: of an open handle, whose
 * version may be older than the one shown; or 0. */
enum err node_stat(struct node *n, struct inode_id inode, uint64_t file,
		   struct node_stat *ret) MUST_USE;
/* view_lookup(), view_next() and view_find() as programs here see the tree: with the journal files
 * of SQLite databases, which are in no record (content/sidecars.h). */
enum err node_lookup(struct node *n, struct inode_id dir, struct bytes name,
		     struct shown *ret) MUST_USE;
enum err node_next(struct node *n, struct inode_id dir, struct bytes after,
		   struct shown *ret) MUST_USE;
enum err node_find(struct node *n, struct inode_id id, struct shown *ret) MUST_USE;
/* Return the database that such a file is attached to, or {0, 0}. */
struct inode_id node_database_of(struct node *n, struct inode_id id);
enum database_state node_database(struct node *n, struct inode_id id);
/* Step *id, which starts as {0, 0}, to the next database with a hot journal; false at the end. */
bool node_next_database(struct node *n, struct inode_id *id);
bool node_database_misleads(struct node *n, const struct shown *entry); /* content_database.h */
bool node_stuck_database(struct node *n, struct inode_id *ret); /* the first, if there is any */
/* The inode with that st_ino, if any is known; ERR_NOENT: none is, or it is a conflict copy's. */
enum err node_by_ino(struct node *n, uint64_t ino, struct inode_id *ret) MUST_USE;
/* The first byte of an open file from off on that is in a hole, or is not; the end of the file is a
 * hole.  What is not known for want of a manifest node counts as data.  ERR_AGAIN: ask again from
 * *ret on.  ERR_NODATA: there is none up to the end, or off lies behind it. */
enum err node_seek(struct node *n, uint64_t file, uint64_t off, bool hole, uint64_t *ret) MUST_USE;
/* As EV_READ's map, for one work of ACT_SEAL: [off, off + len), as far as there is room for pieces.
 * ERR_AGAIN: chunks or nodes are missing, told as far as there is room. */
struct node_map {
	struct piece *pieces; /* room for count of them; count: those filled in */
	struct missing *missing;
	uint32_t count, missing_count;
};
enum err node_work_map(struct node *n, uint64_t work, uint64_t off, uint64_t len,
		       struct node_map *map) MUST_USE;
/* Unless it is SQLITE_NONE, the work is such a journal: answer with sealed.recovery. */
enum sqlite_kind node_work_journal(struct node *n, uint64_t work);
uint64_t node_work_size(struct node *n, uint64_t work);
struct waiting_draft; /* the next function is waiting_drafts_next() of content/waiting_drafts.h */
bool node_next_waiting_draft(struct node *n, uint64_t after, struct waiting_draft *ret);
/* The base chunk (or hole) that starts at off and may be taken over as it is; ERR_NOENT. */
enum err node_work_reuse(struct node *n, uint64_t work, uint64_t off, struct entry *ret) MUST_USE;
/* A chunk or node with the kind and plaintext id of e that is stored here; ERR_NOENT.  A node must
 * also have that plaintext: its id does not tell the names of its chunks, and those may be gone. */
enum err node_known(struct node *n, const struct entry *e, struct bytes plain,
		    struct entry *ret) MUST_USE;
/* Whether a piece of that name has been asked of that session and not arrived; *kind 0: a helper
 * has, and does not know it. */
bool node_expects(struct node *n, uint64_t peer, const struct hash *name, uint8_t *kind);
uint64_t node_take_unasked(struct node *n, uint64_t peer); /* bytes of EV_WRONG_PIECE, once */
/* List the sessions with members, and return their number. */
uint32_t node_member_sessions(struct node *n, uint64_t ret[NODE_PEERS_MAX]);
/* Return the number of entries in a peer's vector. */
uint32_t node_peer_incarnations(struct node *n, uint64_t peer);
uint64_t node_unsealed(const struct node *n); /* bytes in the data log */
/* The offset of the first payload of the journal that may tell of them; UINT64_MAX: none does. */
uint64_t node_unsealed_since(const struct node *n);
bool node_segment_in_use(struct node *n,
			 uint64_t segment); /* of the data log: EXTENTS_SEGMENT_BYTES */

struct node_keys { /* for store/pool: newest first; borrowed until the next step */
	bool have;
	struct seal_keys newest;
	uint8_t id_key[KEY_LEN], cut_key[KEY_LEN];
};
void node_keys(struct node *n, struct node_keys *ret);
enum err node_keys_of(struct node *n, uint32_t epoch,
		      struct seal_keys *ret) MUST_USE; /* ERR_NOENT */

/* The memory in which keys stay for as long as the node lives. */
void node_secrets(struct node *n, void (*show)(const void *at, size_t len));
/* Whether a device that is no member holds the key that this one seals under. */
bool node_key_exposed(struct node *n);

enum role node_role(struct node *n, const struct device_id *d); /* ROLE_NONE: no member */
/* Copy the current name of a device that is or was a member, or else "". */
void node_display_name(struct node *n, const struct device_id *d, char name[MEMBER_NAME_MAX + 1]);
bool node_has_member_session(struct node *n); /* one that has been greeted */
bool node_knows(struct node *n, const struct device_id *d); /* it is or was a member */
bool node_is_member(struct node *n); /* this device is in the roster, with keys or as a helper */
/* Return true if this device is an admin and one of its invitations can still be used. */
bool node_invites(struct node *n, int64_t wall_ms);
bool node_may_write(struct node *n); /* else operations get ERR_ROFS */
bool node_folder_name(struct node *n, char name[MEMBER_NAME_MAX + 1]);

/* Return the tree rules under which this device writes new records (codec/features.h). */
uint32_t node_rules_active(struct node *n);

struct node_member {
	struct device_id device;
	enum role role, left; /* struct roster_member */
	char name[MEMBER_NAME_MAX + 1], joined_as[MEMBER_NAME_MAX + 1];
	char addr[WIRE_ADDR_MAX];
	bool self, connected;
	bool heard; /* connected, and all that it has is here */
	bool sheet; /* see struct roster_member */
	uint64_t lacks; /* bundles it is not known to hold */
	uint64_t aside; /* bundles of this device that it holds and has set aside */
	uint64_t peer; /* session, if connected */
	uint64_t fetched, served; /* bytes of pieces since start */
	uint32_t wrong; /* of them, not what was asked for */
	bool far; /* connected, and not on the local network */
	bool relayed; /* its contents arrive through another member */
	bool keeps; /* it is a keeper of something */
	bool is_silent; /* another keeper whose copies do not count; see KEEPERS_SILENT */
	bool is_distrusted; /* see node_distrust.h; such a keeper is not called silent */
	bool is_replaced; /* silent because another device has answered at its address */
	int64_t contact_ms; /* the last contact with another keeper, also through a member; or 0 */
	bool is_full; /* another keeper that is online has no space for some files */
	enum store_state store; /* of a keeper, as last reported */
	int64_t heard_ms; /* of another member: node_heard_ms() */
	struct device_id through;
};
uint32_t node_members(struct node *n, struct node_member *ret, uint32_t max);
/* These call the functions of the roster that have the same names. */
bool node_was_keeping_helper(struct node *n, const struct device_id *d);
bool node_was_named(struct node *n, const struct device_id *d, const char *name);
bool node_was_admitted_by(struct node *n, const struct hash *token);
enum err node_removal_notice(struct node *n, const struct device_id *d, struct wr *w) MUST_USE;
enum removal node_own_removal(struct node *n, struct bytes notice);
/* Whether something is written into inode that is no version yet. */
bool node_is_written(struct node *n, struct inode_id inode);
/* Return true if a program has any version of a file open for writing. */
bool node_is_open_for_writing(struct node *n, struct inode_id inode);
/* Return true if a committed draft of a file will soon be a version. */
bool node_is_ingesting(struct node *n, struct inode_id inode);
/* Return true if that is so for an open file, and EV_COPY cannot share its blocks until then. */
bool node_copy_awaits_version(struct node *n, struct inode_id inode, uint64_t file);
/* Return true if node_is_ingesting() is, and the file has not changed after a time. */
bool node_is_ingesting_save(struct node *n, struct inode_id inode, int64_t until_ms);
/* Return true if node_is_ingesting_save() is true for any file. */
bool node_is_ingesting_until(struct node *n, int64_t until_ms);
/* The display name of the device behind an incarnation, and whether it is this one. */
bool node_author(struct node *n, uint64_t inc, char name[MEMBER_NAME_MAX + 1]);
struct device_id node_author_device(struct node *n, uint64_t inc); /* zeros: unknown */
bool node_lacks_key(const struct node *n); /* for bundles that have come */
/* How many bytes of contents that are known by their manifest are here, of many gigabytes an
 * estimate; ERR_DAMAGED. */
enum err node_local_bytes(struct node *n, struct bytes manifest, uint64_t *ret) MUST_USE;
/* mapping_names() and mapping_pieces().  The first: ERR_NOENT at the end; ERR_DAMAGED. */
enum err node_names(struct node *n, struct bytes manifest, uint64_t *off, struct wr *to,
		    bool *lacks_node) MUST_USE;
enum err node_pieces(struct node *n, struct hash *after, uint32_t most, struct wr *to) MUST_USE;
struct node_counts {
	uint64_t inodes; /* also those that are only remembered */
	uint64_t files; /* names in the tree, but for directories */
	uint64_t bundles, waiting_bundles, records_held, works, bytes_unsealed;
	uint64_t set_aside; /* bundles held and not applied */
	uint64_t parked_reads, pieces, piece_bytes;
	uint64_t removed; /* inodes of which something removed is remembered */
};
void node_counts(struct node *n, struct node_counts *ret);
enum aside_why {
	ASIDE_BRAKE = 1, /* too much at once: a member accepts or rejects it */
	ASIDE_LIMIT, /* its author was removed, retired, rejected, or may write no more */
	ASIDE_CAUSES, /* it had seen what is set aside for one of the other reasons */
	ASIDE_INCS /* too many incarnations of its author; of this device: for the others */
};
struct node_aside { /* what is held of one incarnation and not applied */
	struct device_id device;
	uint64_t inc, bundles, bytes;
	enum aside_why why;
	bool is_rejected; /* LIMIT: a member has decided against the bundles */
	bool is_retired; /* LIMIT: a retirement is the only cause, so their author may save copies
			  */
	int64_t since_ms; /* BRAKE: when it was held */
	enum brake_why brake; /* and why */
};
struct node_fork { /* a log whose device gave one number to two bundles */
	struct device_id device;
	struct where at; /* the last bundle that all agree on */
};
uint32_t node_forks(struct node *n, struct node_fork *ret, uint32_t max);
/* The k-th branch of an incarnation's log, from 0; 0: no more. */
uint64_t node_branch(struct node *n, uint64_t inc, uint32_t k);
/* Which bundle is held under a number; zeros: none. */
struct bundle_tag node_tag(struct node *n, struct where in);
uint32_t node_aside(struct node *n, struct node_aside *ret, uint32_t max);
/* Return true if node_aside() lists a log with ASIDE_BRAKE. */
bool node_has_braked_log(struct node *n);
#define NODE_PARTS_MAX                                                                             \
	64 /* of directories that are shown as one, so many are pinned or kept with it */
struct node_holding { /* of a file; or, but for copies, of a directory */
	uint32_t copies,
		keepers; /* other devices that have promised it as it is; that are to keep it */
	bool pinned, pinned_itself, kept; /* here */
	bool busy; /* open, or being written */
};
void node_holding(struct node *n, struct inode_id id, struct node_holding *ret);
enum copy_grade node_holds(struct node *n, struct inode_id id, const struct device_id *other);
/* Return true if a device cannot fetch a file: this one, which pins or keeps it, or a keeper. */
bool node_misses(struct node *n, struct inode_id file, const struct device_id *d);
/* List up to max such files, and return their number. */
uint32_t node_missed(struct node *n, const struct device_id *d, struct inode_id *ret, uint32_t max);
/* Whether a member that is connected knows of a file as it is here. */
bool node_is_pushed(struct node *n, struct inode_id file);
bool node_is_pushed_to(struct node *n, struct inode_id file, uint64_t session);
/* ERR_DAMAGED: a piece of a version was found so.  ERR_AGAIN: ask again; *off is 0 at first. */
#define NODE_DAMAGE_LOOKS 4096
enum err node_damaged(struct node *n, struct bytes manifest, uint64_t *off) MUST_USE;
struct mapping_count;
bool node_is_healing(struct node *n); /* a damaged piece is still being asked for */
/* Return ERR_DAMAGED if a block of this pack was found damaged and has not been replaced yet. */
enum err node_damage_in_pack(struct node *n, uint32_t pack) MUST_USE;
/* List up to max of those packs, and return their number.  With very much damage it finds fewer. */
size_t node_damaged_packs(struct node *n, uint32_t *ret, size_t max);
/* Return the address at which a block was found damaged, or 0 if it has been replaced. */
uint64_t node_damaged_at(struct node *n, const struct hash *name);
/* Return true if this device has keys, but has not read this manifest node. */
bool node_lacks_plaintext(struct node *n, const struct hash *name);
/* Return a number that rises whenever a promise begins to wait for the bucket. */
uint64_t node_bucket_ticket(const struct node *n);
struct node_keeping { /* of the folder */
	uint32_t wanted; /* copies */
	uint32_t keepers, complete; /* other devices that keep something; that have everything */
	uint32_t current; /* keepers that know the tree as it is here, and have their part of it */
	uint32_t with_names; /* the same, though they may still be downloading */
	uint32_t unreachable, silent; /* other keepers: now, and for seven days or more */
	bool keeps, no_room; /* this device */
	bool has_promise; /* this helper is a keeper, and a writer has signed for all its changes */
	bool was_keeping_helper; /* this device is one, or has been */
	enum cache_streaming streaming; /* why reads are not stored */
	bool fetching, errands, evicting; /* in the background; for EV_FETCH */
	uint64_t pins;
	uint64_t wants, damaged; /* pieces */
	uint64_t lacking; /* files, pinned or kept, that nobody who is connected has */
	uint64_t evicted; /* bytes, since the start */
	/* Outdated files of the working set that no connected device has, or that do not fit. */
	uint64_t used_unavailable, used_no_space;
	uint64_t used_postponed; /* those that wait for an unmetered connection */
	bool has_postponed; /* kept or pinned files wait so */
};
void node_keeping(struct node *n, struct node_keeping *ret);
/* How many bytes of a version are here, a little in each call.  ERR_AGAIN: ask again; ERR_DAMAGED.
 */
enum err node_count_local(struct node *n, struct bytes manifest, struct mapping_count *c) MUST_USE;
/* Why a read of inode last failed; false if none did since start. */
bool node_last_failure(struct node *n, struct inode_id inode, enum err *e, int64_t *wall_ms);
const struct vector *node_vector(struct node *n); /* what is applied; borrowed */
bool node_idle(
	struct node *n); /* nothing dirty, held, unsealed or unsent: a clean stop may follow */
void node_check(struct node *n); /* asserts the invariants; costs a walk */

#endif
