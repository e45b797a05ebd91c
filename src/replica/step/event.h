/* SPDX-License-Identifier: MIT */
/*
 * event.h - what goes into a step of the core and what comes out: pure data
 *
 * Actions of one step are unordered; what must come later waits for the completion event of the
 * same name (ACT_SEAL / EV_SEALED, ACT_BUNDLE / EV_BUNDLE_SEALED).
 */
#ifndef EVENT_H
#define EVENT_H

#include "base/ratelimit.h"
#include "codec/bundle.h"
#include "codec/manifest.h"
#include "codec/sqlite.h"
#include "codec/wire.h"
#include "replica/tree/write/local.h"

#define NODE_PEERS_MAX 256 /* sessions of one folder */
#define NODE_PIECES_MAX 1024 /* pieces one read or seal step may touch */
#define NODE_FILES_MAX 65536 /* files open or with unsealed writes */

/* ---- contents: where the bytes of a file are ---- */

enum piece_kind { PIECE_ZERO = 1, PIECE_INLINE, PIECE_DATA, PIECE_CHUNK };
struct piece {
	enum piece_kind kind;
	uint64_t len; /* bytes of the file this piece covers, > 0 */
	const uint8_t *data; /* INLINE: borrowed until the next step; copy under the lock */
	uint64_t addr; /* DATA: data log address; CHUNK: pack address of the sealed bytes */
	uint32_t from; /* CHUNK: first byte used of the chunk's plaintext */
	struct entry entry; /* CHUNK */
};
struct missing { /* a sealed piece that is not here */
	struct hash name;
	uint8_t kind; /* enum seal_kind */
	uint32_t stored;
	struct span below; /* of a node: those of its bytes that are wanted; or len 0 */
};

struct cache_usage { /* bytes */
	uint64_t stored; /* the disk space of the packs */
	uint64_t freeing; /* the part of it that is on its way back to the file system */
	uint64_t available; /* on the disk */
};
struct disk_shortfall { /* bytes to free before a waiting keeper gets something; 0: none waits */
	uint64_t any;
	uint64_t supplied; /* the same, if only needs with a reachable author count */
};
struct disk_claim { /* bytes, of one folder or of several: retention/disk_order.h */
	uint64_t lacks; /* from a keeper's stop until it has caught up; of several, the least */
	uint64_t room; /* above keep_free, that this keeper needs to catch up */
	struct disk_shortfall for_all; /* to catch up; of several, the least */
	uint64_t held; /* expired history that only holds keep */
	uint64_t goal; /* the free space at which a waiting keeper catches up; of several, the least
			*/
	uint64_t cached; /* that caches can be expected to evict for it */
};
struct cache_disk { /* the folders that share the default limit: retention/cache_share.h */
	uint32_t folders; /* including this one; 0: that limit does not apply */
	uint64_t others_stored, others_evictable;
	struct disk_claim others; /* of all other folders on the disk, whatever their limits */
};
struct cache_policy {
	uint64_t size, keep_free; /* 0: no limit */
	uint64_t reserve; /* retention/disk_reserve.h */
	uint64_t withheld; /* free space that this keeper leaves to others; only cache.c sets it */
	/* Not 0 if the packs move on to a bucket.  Nothing is evicted then, and background
	 * downloads wait while usage.stored has reached this. */
	uint64_t backlog;
	struct cache_usage usage;
	struct cache_disk disk;
};
struct bucket_policy {
	bool is_used; /* a promise must wait until its blocks and bundles are in the bucket */
	bool is_lost; /* another device has the prefix, so nothing is promised */
	bool is_failing; /* the last request has failed */
	uint64_t ticket; /* from node_bucket_ticket(); all that was stored then is in the bucket */
};
struct metered_policy { /* see transfer/metered.h */
	bool is_metered;
	bool command_waits; /* for the kept and pinned files */
	uint64_t large_bytes; /* a larger kept or pinned file does not come through a tunnel */
};
struct working_set_policy {
	int64_t window_ms; /* how long a file stays in the working set after a use; 0: off */
	uint64_t free_bytes; /* that may be stored before cache_size or keep_free is reached */
	uint64_t total_bytes; /* the same for a store without contents */
	uint64_t large_bytes; /* a larger download needs most of an earlier version to be here */
};
struct rewritten_policy { /* see rewritten.h */
	uint64_t limit_bytes; /* 0: there is none */
	bool command_waits; /* "wait --ready" */
};

struct collect_request {
	int64_t older_than_ms; /* versions that ended so long ago have expired; -1: keep_ms */
	bool trust_clock; /* use the folder's time instead of the time that expiry may trust */
	bool dry_run; /* only measure */
	bool force; /* last readable versions and held ones (holds.h) expire too */
	uint64_t reclaim_bytes; /* as for node_collect_reclaim(); or 0 */
};

struct purge_request;

/* ---- events ---- */

/* Each kind needs a row in the table of node_events.c. */
enum event_kind {
	/* operations of a program on the mount; results stand in the event when the step returns
	   ERR_OK */
	EV_MAKE = 1, /* make.{dir, name, what} -> make.inode */
	EV_UNLINK, /* name.{dir, name} */
	EV_RMDIR, /* name */
	EV_RENAME, /* rename */
	EV_LINK, /* link */
	EV_SETATTR, /* setattr; a size goes by EV_TRUNCATE */
	EV_XATTR, /* xattr */
	EV_SETTLE, /* settle; ERR_AGAIN, with a base: the file is being written */
	EV_RESTORE, /* restore.{dir, name, what} -> restore.inode; ERR_AGAIN: it is being written */
	EV_REDO, /* record: write a lost link or attribute record again (node_salvage.h) */
	EV_OPEN, /* open.{inode, write, version} -> open.file */
	EV_USE, /* open.inode: the open counts for the working set (see open.needs_use) */
	EV_PART_READ, /* part, program: how far an open has read; see parts/fs/node_probe.h */
	EV_RELEASE, /* file.file: one EV_OPEN undone; the last writer's release cuts a version */
	EV_WRITE, /* write: bytes already in the data log */
	EV_FLUSH, /* file.file, program: it has called fsync(); see content/flushed.h */
	EV_TRUNCATE, /* truncate */
	EV_ZERO, /* zero: a range becomes a hole */
	EV_COPY, /* copy -> copy.len: contents that are stored are named once more; ERR_NOTSUP: the
		    bytes must be copied */
	EV_SIDECAR, /* sidecar: a program is about to use the journal files of a database */
	EV_RESERVE, /* reserve -> reserve.unused; ERR_NOSPC, ERR_FBIG.  As the next: notes.h */
	EV_ACCESS, /* access */
	EV_READ, /* read -> pieces, or ERR_AGAIN: parked, ACT_READ_AGAIN comes */
	EV_READ_CANCEL, /* read.tag */
	EV_FOLLOW, /* follow: let a stale file grow; see content/follow.h */
	EV_IGNORING, /* ignoring: the mount's part in content/first_versions.h */
	/* completions */
	EV_SEALED, /* sealed: of ACT_SEAL */
	EV_BUNDLE_SEALED, /* bundle_sealed: of ACT_BUNDLE */
	EV_PIECE, /* piece: a wanted piece has been stored (of ACT_SEND_WANT) */
	EV_STREAMED, /* piece: a wanted piece has come, and is not stored (node_cache.h) */
	EV_WRONG_PIECE, /* piece.{name, stored}: a peer sent what node_expects() not */
	/* network */
	EV_UP, /* up: a session with a device */
	EV_FEATURES, /* features: those of a session, before its first message; without it, none */
	EV_DOWN, /* peer, has_hung_up */
	EV_ROSTER, /* message.bytes: a roster message, decoded here */
	EV_HEADS, /* message */
	EV_CARDS, /* message: WIRE_CARDS, WIRE_CARD_DIGEST or WIRE_CARD_INDEX */
	EV_VECTOR, /* vector: takes vec */
	EV_GOSSIP, /* gossip: a message of codec/gossip.h */
	EV_ACK, /* message.bytes: an acknowledgement, decoded here */
	EV_CLOCK, /* message.bytes: a clock message, decoded here; empty: only look at the clock */
	EV_BLOCK_LIST, /* block_list: a WIRE_LIST_ASK, WIRE_LIST or WIRE_COLLECT */
	EV_KEEP_MESSAGE, /* keep_message: about a helper's promise, a store or a receipt */
	EV_CHECKPOINT, /* body: that of a WIRE_CHECKPOINT */
	EV_HISTORY, /* body: that of a WIRE_HISTORY */
	EV_BUNDLE, /* bundle: takes it; signature verified, opened if we hold the key */
	EV_JOIN, /* join: somebody asks to join */
	EV_REFUSE, /* refuse: our wish to join was refused */
	EV_WANT, /* names */
	EV_NEED, /* names */
	EV_NO, /* names */
	EV_CANCEL, /* names */
	EV_OFFER, /* names; ERR_FULL: the session is to end */
	EV_LACK, /* names */
	EV_FORWARD, /* names */
	EV_BLOCK_STATE, /* names */
	EV_PATCH, /* patch: see enum patch_stage */
	/* from the owner */
	EV_START, /* once, after replay: opens an incarnation when needed, cuts what a crash left */
	EV_CUT, /* cut everything now (clean stop, wait) */
	EV_FLUSH_APPENDS, /* commit the drafts that are delayed or withheld: a command waits */
	EV_REMIND, /* send each peer a message, so that it soon notices the loss of this device */
	EV_INVITE, /* invite: remember a token */
	EV_ADMIT, /* member: change a role, remove, retire (roster records by this device) */
	EV_OWNER, /* owner: make, use or trust an owner key: node_owner.h */
	EV_ADDR, /* addr: announce this device's addresses if they changed */
	EV_LOAD_CARDS, /* message: from node_cards_save() */
	EV_FETCH, /* hold.inode: all contents of that file or below that directory, once; by_daemon:
		     whatever the limits */
	EV_PIN, /* hold.{inode, yes}: and from now on, and they stay; or no longer */
	EV_KEEP, /* hold.{inode, yes}: likewise, and others may count on it; ERR_REFUSED, ERR_FULL
		  */
	EV_COPIES, /* hold.copies; ERR_REFUSED: this is no admin */
	EV_KEEP_HELPER, /* hold.{helper, yes}: make it a keeper, or not; ERR_REFUSED, ERR_FULL */
	EV_REPLACED, /* member.subject: another device has answered at its address */
	EV_SEARCH, /* is_search_promising: an absent member may connect within seconds */
	EV_DISTRUST, /* distrust: all members whose copies do not count; see node_distrust.h */
	EV_EVICT, /* hold.{inode, bytes}: node_evict.h; hold.yes: promises replace receipts;
		     ERR_NODATA: no other device keeps anything */
	EV_COLLECT, /* collect.request -> collect.ticket: node_collect.h */
	EV_EXPIRE_DRAFTS, /* the user erases the history: content_expire_drafts() */
	EV_DISCARD_DRAFT, /* draft: the user gives it up; see waiting_drafts_discard() */
	EV_COLLECT_HELPERS, /* make helpers collect garbage now: node_lists.h */
	EV_LOAD, /* load: store all blocks of an open version; see content_load_version() */
	EV_LOSS, /* loss: continue a check for last copies; see node_loss.h */
	EV_DAMAGED, /* piece.{name, addr}: other bytes are there; ERR_NOENT: it has gone from there
		     */
	EV_HEAL, /* ask once more for what is damaged */
	EV_CHECK_KEEPERS, /* ask the reachable keepers to check their stores again */
	EV_STORE_CHECKED, /* hold.yes: the check for node_stores_wants_check() has passed */
	EV_BLOCKS_READ, /* reading: the blocks of node_vouch_next() have been verified */
	EV_POLICY, /* policy */
	EV_GIT, /* git: repair a repository, or deliver a file for a repair (node_git.h) */
	EV_DECIDE, /* decide: dismiss an alert, or take one step of undoing it; ERR_ROFS */
	EV_DISPLAY_NAME, /* display_name: announce it if it changed; ERR_INVAL, ERR_FULL */
	EV_TRUNCATE_LOGS, /* truncation: make a checkpoint, and truncate now: node_floor.h */
	EV_PURGE, /* purge: node_purge.h */
	EV_EXITED, /* exited: processes that have read files are gone; see content/loads.h */
	EV_TICK /* the last kind */
};
#define EVENT_KINDS (EV_TICK + 1) /* size of an array that is indexed by kind */

/* Whether a new file is a SQLite journal that stays on this device (content/sidecars.h). */
enum make_sidecar { MAKE_NO_SIDECAR, MAKE_COPIED_SIDECAR, MAKE_NATIVE_SIDECAR };

enum follow_op {
	FOLLOW_WAIT,
	FOLLOW_LOOK,
	FOLLOW_COMPARE,
	FOLLOW_SAME,
	FOLLOW_DIFFERENT,
	FOLLOW_GROW
};

enum ignoring_op {
	IGNORING_MOVE_BEGINS, /* entries are being copied to the ignored tree */
	IGNORING_MOVE_ENDS,
	IGNORING_JUDGED /* the answer to ACT_JUDGE_FILL */
};

struct process_id { /* of a process that uses the mount; zeros: unknown */
	uint64_t program; /* as in struct event */
	uint32_t pid, parent;
};

enum read_purpose {
	READ_CONTENTS,
	READ_PROBE, /* for an open (parts/fs/node_probe.h): no pieces, and no program sees the bytes
		     */
	READ_OPTIONAL_PROBE, /* the same, for a program that does not mistake a failure for no file
			      */
};

enum patch_stage {
	PATCH_ASKED, /* ask: a WIRE_PATCH_ASK has arrived */
	PATCH_SENT, /* bytes, stored: an ACT_SEND_PIECE has become a WIRE_PATCH */
	PATCH_CAME, /* name, bytes: a WIRE_PATCH has arrived; ERR_NOENT: it was not requested */
	PATCH_FAILED, /* name: the block could not be rebuilt.  Otherwise EV_PIECE follows. */
};

struct event {
	enum event_kind kind;
	uint64_t now_usec; /* monotonic */
	uint64_t slept_usec; /* in suspend since boot, which now_usec leaves out */
	int64_t wall_ms; /* since 1970 */
	uint64_t journal_at; /* file offset at which this step's journal payload will stand */
	uint64_t peer; /* network events: the session */
	uint64_t program; /* a number for the program that changes contents or names, or 0 */
	struct process_id caller; /* of EV_OPEN, EV_TRUNCATE and the changes of names */
	bool by_shell; /* the caller is a shell, which keeps no document in memory */
	bool needs_exits; /* result, with a caller: look for exited processes (EV_EXITED) */
	bool by_daemon; /* an operation that no program on the mount asked for */
	bool is_intended; /* EV_UNLINK, EV_RMDIR: raises no alert (tree/view/harm.h) */
	union {
		uint64_t draft; /* its number */
		struct record *record;
		struct {
			struct inode_id dir;
			struct bytes name;
			struct make what;
			bool open,
				write; /* a file: with EV_OPEN, so that no tick cuts it between */
			bool may_wait; /* a mount judges it: content/first_versions.h */
			bool has_rules; /* with may_wait: a rename may make it an ignored file */
			bool extends_ignored; /* with has_rules: as ".env.new" beside ".env" */
			bool is_beside_personal; /* with has_rules: a person's own .env is there */
			enum make_sidecar sidecar;
			struct inode_id
				database; /* of a sidecar; ERR_STALE: it has lost the name */
			struct inode_id inode; /* result */
			uint64_t file; /* result, if open */
		} make;
		struct {
			/* See content_database_enter() and content_sidecar_adopt(). */
			enum { SIDECAR_ENTER, SIDECAR_LEAVE, SIDECAR_ADOPT } what;
			struct inode_id database;
			uint64_t file; /* ENTER: the database, as the program has it open */
			bool may_switch;
			struct place at; /* ADOPT */
		} sidecar;
		struct {
			struct inode_id dir;
			struct bytes name;
			bool has_ignored_copy; /* EV_UNLINK: it ends a move to the ignored tree */
		} name;
		struct {
			enum ignoring_op what;
			uint64_t question; /* IGNORING_JUDGED: that of the action */
		} ignoring;
		struct {
			struct inode_id from_dir, to_dir;
			struct bytes from, to;
			unsigned flags; /* enum local_rename_flags */
		} rename;
		struct {
			struct inode_id inode, dir;
			struct bytes name;
		} link;
		struct {
			struct inode_id inode;
			uint64_t file; /* of the handle it came through, or 0 */
			bool set_mode, set_owner, set_mtime;
			uint32_t mode, uid, gid;
			int64_t mtime_ns;
		} setattr;
		struct {
			struct inode_id inode;
			struct bytes key, value; /* value.at NULL: remove */
			bool create, replace; /* XATTR_CREATE, XATTR_REPLACE */
		} xattr;
		struct {
			struct inode_id repo; /* to be repaired, if request is 0 */
			uint64_t request; /* the number from node_git_wanted() */
			enum err err; /* of reading the file; never ERR_AGAIN */
			struct bytes contents;
		} git;
		struct settle settle;
		struct {
			struct inode_id dir;
			struct bytes name;
			struct make what; /* files: content is that of the version */
			struct inode_id inode; /* result */
		} restore;
		struct {
			struct inode_id inode;
			bool write;
			struct dot version; /* {0, 0}: that which is shown; else that one, which
					       may be past, to be read */
			bool may_load; /* it allows reading, and does not truncate */
			uint64_t file; /* result: a number never 0 */
			bool needs_reads; /* result: the page cache must not serve this open */
			bool is_written; /* result: the file has writes that are no version yet */
			bool needs_use; /* result: send EV_USE, unless an indexer opens it */
		} open;
		struct {
			uint64_t file, bytes;
			bool has_failed; /* one of its reads */
			bool has_granted; /* also the result: this open gave the program its right
					   */
		} part;
		struct {
			uint64_t file;
			bool write; /* as it was opened */
			bool full; /* the disk: nothing is written; the cut is left to a tick */
		} file;
		struct {
			uint64_t file, off, addr;
			uint64_t sum; /* hash_xxh() of the bytes: content_written() */
			uint32_t len; /* > 0 */
			uint8_t first_byte;
			bool append; /* off is ignored and set to the size */
		} write;
		struct {
			struct inode_id inode; /* used if file is 0 */
			uint64_t file, size;
		} truncate;
		struct {
			uint64_t file, off, len; /* len > 0 */
			bool keep_size; /* what lies behind the end is left out */
		} zero;
		struct {
			uint64_t file, off, len; /* len 0: only the result is wanted */
			uint64_t most; /* bytes that the result may grow to */
			uint64_t unused; /* result: bytes reserved and not written, of all files */
		} reserve;
		struct {
			struct inode_id inode;
			bool is_set; /* by a program, to atime_ns; else it is read now */
			int64_t atime_ns;
			int64_t touched_ns; /* if not 0, only call node_ctimes_touch() */
		} access;
		struct {
			uint64_t from, file; /* files; the second is written */
			uint64_t from_off, off,
				len; /* len: also the result, 0 at the end of from */
		} copy;
		struct {
			uint64_t file, off, tag; /* tag: the owner's, unique among parked reads; 0:
						    do not park, fail with ERR_AGAIN */
			uint32_t len;
			bool polite; /* absent bytes: ERR_UNREACHABLE at once */
			uint8_t purpose; /* enum read_purpose */
			struct piece *pieces; /* room for NODE_PIECES_MAX */
			uint32_t count; /* result, with len: the bytes mapped, short only at the end
					   of file or when more is set */
			bool more; /* result: the pieces ran out before the range did */
		} read;
		struct {
			uint64_t file;
			enum follow_op what;
			enum follow_op next; /* this and the rest are results */
			uint64_t size; /* of the file before the step */
			uint64_t target, from; /* FOLLOW_COMPARE: an open file; [from, size) */
		} follow;
		struct {
			uint64_t work;
			enum err err; /* ERR_OK; ERR_AGAIN: missing[] first; else tried again later
				       */
			bool goes_on; /* only pieces are told; more EV_SEALED will come */
			const struct sqlite_recovery
				*recovery; /* the result, if the work was a journal */
			struct bytes manifest; /* encoded root */
			const struct sealed_piece *pieces; /* new ones */
			uint32_t pieces_count;
			const struct missing *missing;
			uint32_t missing_count;
		} sealed;
		struct {
			enum err err;
			uint64_t seq;
			uint8_t *take_raw; /* malloc'd */
			size_t len;
		} bundle_sealed;
		struct {
			struct hash name;
			uint8_t kind; /* enum seal_kind */
			uint32_t stored;
			uint64_t addr;
			struct bytes
				plain; /* of a node, checked, or a streamed chunk; else len 0 */
			struct bytes sealed; /* EV_STREAMED: as it came */
			bool refused; /* EV_STREAMED: it was to be stored, but the disk is full */
		} piece;
		struct {
			enum patch_stage stage;
			struct patch_ask ask; /* borrowed */
			struct hash name;
			uint32_t bytes, stored; /* of the message, and of the block */
		} patch;
		struct {
			struct device_id device;
			bool far; /* not on the local network */
			bool tunnel; /* through peerfs-reach; such a session is also far */
			bool same_subnet; /* as this device, even if the address is public */
			uint32_t rtt_usec; /* the shortest round trip of the handshake, or 0 */
			bool accepted; /* a member has dialled this device */
			bool indirect; /* the session began in a circuit through relay */
			struct device_id relay;
			bool joining; /* it is not in the roster and asks to join */
			bool is_too_old; /* with joining: for its release, it must be refused */
			bool we_join; /* we are not in the roster yet and ask */
			uint8_t hash[64]; /* the session's */
			uint8_t secret[32]; /* we_join: the invitation's */
			const struct device_id *issuer; /* we_join: NULL if it is that device */
		} up;
		uint64_t features; /* codec/features.h */
		bool is_search_promising;
		bool has_hung_up; /* the session was closed, and has not timed out */
		struct {
			struct bytes bytes; /* the whole message */
		} message;
		struct {
			struct vector *take_applied;
			struct bytes heads; /* of its entries, WIRE_HEAD bytes each; borrowed */
			struct hash roster;
		} vector;
		struct {
			struct bundle *take;
		} bundle;
		const struct wire_message *gossip; /* borrowed */
		struct wire_join join;
		const struct wire_message *block_list; /* borrowed */
		const struct wire_message *keep_message; /* borrowed */
		struct {
			uint8_t code;
			struct bytes text;
		} refuse;
		struct {
			const uint8_t *at; /* count times HASH_LEN */
			uint32_t count;
			uint64_t number; /* of OFFER and LACK */
			bool leaving; /* OFFER: this device is; nobody may count on what it stores
				       */
			bool full; /* the helper has no room: its sender if LACK, this device if
				      OFFER */
			/* OFFER: it is a WIRE_DRAFT; full then means that this device has a bucket.
			 */
			bool is_draft;
			struct span below; /* of NEED */
		} names;
		struct {
			uint8_t secret[32];
			enum role role;
			int64_t expires_ms;
			uint16_t more; /* uses, beside the first */
			bool revoke; /* instead: all that this device gave out end */
			uint32_t revoked; /* result: so many could still be used */
			const char *person; /* the label for its users, or NULL */
			const struct device_id *only_for; /* makes it an offer; or NULL */
			const struct people_record *record; /* instead: write this record */
		} invite;
		struct {
			enum member_kind what; /* MEMBER_ADD: of a recovery sheet */
			struct device_id subject;
			enum role role;
		} member;
		struct {
			const struct device_id *devices; /* borrowed */
			uint32_t count;
		} distrust;
		struct owner_request *owner;
		struct {
			struct bytes text; /* "host:port,..." */
		} addr;
		struct {
			const struct alert *alert;
			struct revert *revert; /* NULL: accept */
		} decide;
		struct {
			struct collect_request request;
			uint64_t ticket; /* result */
		} collect;
		struct {
			uint64_t file;
			bool nodes_only; /* leave out the chunks */
			/* Zeros at first, and then the results of the previous step: */
			uint64_t off; /* all blocks before it are here */
			struct hash awaited; /* the block at off, which was requested */
		} load;
		struct {
			const uint32_t *pids;
			uint32_t count;
		} exited;
		struct loss_call *loss;
		struct bytes display_name;
		struct bytes body;
		struct collect_request truncation;
		struct purge_request *purge;
		struct {
			struct inode_id inode; /* of a conflict copy: that of its file */
			bool yes;
			uint8_t copies; /* 1 or more */
			bool spares_used; /* EV_EVICT without yes: the working set stays */
			uint64_t bytes;
			struct device_id helper;
		} hold;
		const struct vouch_reading *reading;
		struct {
			uint64_t up[RATELIMIT_CLASSES],
				down[RATELIMIT_CLASSES]; /* of contents, bytes a second; 0: any */
			bool dial; /* ACT_KEEP once more, for all */
			bool is_offline; /* the folder is paused, or there is no network */
			bool no_relay;
			bool no_purge_wait; /* approve other devices' large purges at once */
			uint64_t relay_rate; /* bytes a second; 0: no limit */
			int64_t keep_ms; /* replaces that of struct node_config, unless it is 0 */
			struct cache_policy cache;
			struct bucket_policy bucket;
			struct working_set_policy working_set;
			struct rewritten_policy rewritten;
			struct metered_policy metered;
		} policy;
		struct {
			bool full; /* the disk: only what writes nothing is done */
		} tick;
		struct {
			bool moved; /* the store is a copy, or was put back: see node_start.c */
		} start;
	};
};
/* Kind and names of the event for a message of names; false: it is of another type. */
bool event_of_names(const struct wire_message *m, struct event *ev);
struct sealed_piece {
	struct entry entry; /* kind ENTRY_CHUNK or ENTRY_NODE */
	uint64_t addr; /* pack address */
	struct bytes plain; /* nodes: encoded plaintext */
};

/* ---- actions ---- */

enum free_reason { /* see transfer/gate.h */
		   FREE_DEAD,
		   FREE_RECEIPT,
		   FREE_FORCED
};

enum action_kind {
	ACT_SEAL = 1, /* seal.work: cut, seal and store a version; read it by node_work_*();
			 EV_SEALED */
	ACT_BUNDLE, /* bundle: compress, seal, sign; EV_BUNDLE_SEALED */
	ACT_SEND, /* send: a whole control message */
	ACT_SEND_BUNDLE, /* stored: a WIRE_BUNDLE of journal bytes [addr, addr + len), once they are
			    durable: what was published must not be made again in another bundle */
	ACT_SEND_PIECE, /* stored: a WIRE_DATA of pack bytes [addr, addr + len) */
	ACT_READ_AGAIN, /* read: give EV_READ again (ERR_OK), or fail it */
	ACT_NOTIFY, /* notify: the visible tree has changed */
	ACT_NEW_DATA, /* file: file no. is stale: a newer version is shown; its node must be left to
			 it */
	ACT_JUDGE_FILL, /* question: move the ignored entries of the fill; EV_IGNORING */
	ACT_DROP, /* drop: end the session; why */
	ACT_KEEP, /* keep: dial that device at these addresses from now on (again when they change);
		     none: it is no member any more, let it be */
	ACT_JOINED, /* we are a member now, and hold the keys */
	ACT_REFUSED, /* refused: our wish to join was refused */
	ACT_FREE, /* stored: that piece of a pack is given up, once the rows no longer know it on
		     disk */
	ACT_REPORT /* report: something an operator should read */
};
struct action {
	enum action_kind kind;
	union {
		struct {
			uint64_t work;
		} seal;
		struct {
			struct bundle_head head; /* but for body and signature; delta and tags owned
						    by the action */
			uint8_t *body; /* encoded records; owned by the action */
			size_t len;
		} bundle;
		struct {
			uint64_t peer;
			bool urgent; /* in order with the pieces that are */
			bool durable; /* once the journal is, up to this step */
			bool promise; /* and the packs */
			bool indexed; /* and the rows of the index */
			bool bulk; /* a block that nobody waits for, so its order does not matter */
			uint8_t *message; /* owned by the action */
			size_t len;
		} send;
		struct {
			uint64_t peer, addr;
			uint32_t len;
			struct hash name; /* of ACT_FREE and ACT_SEND_PIECE */
			enum free_reason reason; /* of ACT_FREE */
			struct patch_bases bases; /* if there are any, a WIRE_PATCH may be sent */
			bool urgent; /* a piece: in order with the others that are, before all bulk
				      */
		} stored;
		struct {
			uint64_t tag;
			enum err err;
		} read;
		struct change notify;
		uint64_t question; /* a number, never 0 */
		struct {
			struct inode_id inode;
			uint64_t file;
		} file;
		struct {
			uint64_t peer;
			enum err why;
		} drop;
		struct {
			struct device_id device;
			char addr[WIRE_ADDR_MAX];
		} keep;
		struct {
			uint8_t code; /* enum refuse_code */
			char text[128];
		} refused;
		struct {
			bool warn;
			bool is_alert; /* about a mass change or held changes */
			char text[256];
			struct inode_id unreadable; /* the file whose read failed, or {0, 0} */
		} report;
	};
};
struct actions { /* a zeroed struct is empty; reuse it with actions_reset() */
	struct wr journal; /* payload of one frame; empty: nothing to append */
	struct action *at;
	uint32_t count, room;
	bool bad; /* memory ran out: the step returned ERR_NOMEM */
};
void actions_reset(struct actions *a); /* frees what the actions own; keeps the arrays */
void actions_fini(struct actions *a);

enum database_state {
	DATABASE_FREE, /* the file has no hot SQLite journal */
	DATABASE_PENDING, /* it has changes that are in no image yet */
	DATABASE_PUBLISHED, /* its last commit is in a version */
	DATABASE_STUCK /* no image can be made from its journal */
};

/* Attributes as a program sees them: node_stat(). */
struct node_stat {
	struct view_attr a;
	uint64_t size;
	uint64_t blocks; /* 512-byte units allocated in the version, local or not */
	uint64_t reserved; /* bytes among them that are only reserved, on this device */
	int64_t atime_ns, mtime_ns, ctime_ns;
	bool unsealed; /* it shows writes that are in no version yet */
	bool stale; /* file is older than what the name shows */
};

#endif
