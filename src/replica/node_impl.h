/* SPDX-License-Identifier: MIT */
/*
 * node_impl.h - the inside of a node, for node.c, node_net.c, node_local.c and node_query.c alone
 */
#ifndef NODE_IMPL_H
#define NODE_IMPL_H

#include "replica/admit.h"
#include "replica/content/appends.h"
#include "replica/content/content.h"
#include "replica/content/content_database.h"
#include "replica/content/content_sidecar.h"
#include "replica/content/reads.h"
#include "replica/db/generations.h"
#include "replica/db/schema.h"
#include "replica/node.h"
#include "replica/node_cache.h"
#include "replica/node_cards.h"
#include "replica/node_clock.h"
#include "replica/node_compact.h"
#include "replica/node_contact.h"
#include "replica/node_dial.h"
#include "replica/node_keep_history.h"
#include "replica/oplog/roster_sync.h"
#include "replica/oplog/spread.h"
#include "replica/oplog/stable.h"
#include "replica/retention/duty.h"
#include "replica/retention/evict.h"
#include "replica/retention/keepers.h"
#include "replica/retention/lifetime.h"
#include "replica/retention/working_set.h"
#include "replica/transfer/mirror.h"
#include "replica/transfer/relay.h"
#include "replica/tree/history/alert_rows.h"
#include "replica/tree/history/history.h"
#include "replica/tree/notes.h"
#include "replica/write_state.h"

/* Of bundles that waited, in one step; and then one more. */
#define NODE_APPLY_BYTES_MAX (4u << 20)

enum { DUTY_ERRANDS, DUTY_PINS, DUTY_KEEPS, DUTY_DAEMON, DUTY_HISTORY, DUTIES };
struct node_keep { /* node_keep.c */
	struct keepers *keepers;
	struct duty *duties[DUTIES];
	struct working_set *working_set; /* its download has the number DUTIES */
	struct evict *evict;
	enum keepers_state evict_state; /* the keepers on which the last EV_EVICT relies */
	bool evict_may_journal; /* false in a tick on a full disk */
	bool is_local_step; /* the running step is an operation of this device */
	uint64_t pins, damaged; /* rows */
	bool keeps; /* this device does */
	bool no_room;
	bool united; /* directories were met that are shown as one: pins may have to follow */
	bool kept_united; /* the same for what this device keeps */
	const struct vector *promised; /* what was applied then; owned */
	uint64_t promised_failed; /* duty_state.failed_changes then */
	uint64_t review_usec; /* when to check that the awaited blocks are still needed; 0: never */
};
struct node_rules { /* node_rules.c */
	bool due; /* a tick is wanted, to compare the roster's statements with the facts */
	bool warned_of_quota, warned_of_size;
	uint32_t statements; /* about this device, since the start */
	uint32_t refusals;
	struct device_id refused; /* the last device that was refused for lack of a rule */
	char refused_name[MEMBER_NAME_MAX + 1];
	uint64_t refused_until; /* usec: status shows the refusal until then */
};
struct node_guard { /* node_guard.c */
	struct alert_rules rules;
	bool review; /* the roster or an alert has changed: look for acceptances */
	bool report; /* the log may not have the current alerts */
	bool dirty; /* entries were written in this step */
	uint64_t sweep_usec; /* when to delete old rows; 0: there are none */
	struct map *reported; /* device -> the first position of the alert that the log has */
	struct map *holders; /* the devices that the log names as holding our changes */
	bool release_due;
	struct device_id release; /* the device whose restoring records are to be released */
	uint32_t unapplied; /* bundles, after the previous step */
	uint64_t destroyed,
		destroyed_usec; /* records of others that remove or rewrite, and since */
	bool hurry; /* such a record may belong to a mass change */
};
struct node_borrowing { /* node_tidy.c */
	const struct vector *safe; /* the last acknowledgement that was not held back; owned */
	uint64_t until_t; /* it is repeated until the records up to this timestamp are published */
	bool suspected; /* since the last look */
};
struct node {
	struct generations *generations;
	struct kv *kv; /* the live tables */
	struct node_config config;
	struct rng rng;
	struct view *view;
	struct roster *roster;
	struct log *log;
	struct outbox *outbox;
	struct brake *brake;
	struct fetch *fetch;
	struct content *content;
	struct appends appends;
	struct databases *databases;
	struct ahead *ahead;
	struct reads *reads;
	struct spread *spread;
	struct roster_sync roster_sync;
	struct stable *stable;
	struct supply *supply;
	struct relay *relay;
	struct mirror mirror;
	struct notes notes;
	struct node_keep keep;
	struct node_cache cache;
	struct node_dial dial;
	struct node_contact contact;
	struct node_keep_history kept_history;
	struct node_collect *collect;
	struct node_lists *lists;
	struct node_helpers *helpers;
	const struct vector *most_acked; /* from node_tidy_acked(), since the start or a rebuild */
	struct node_borrowing borrowing;
	struct node_guard guard;
	struct node_rules rules;
	struct node_cards cards;
	struct checkpoints *checkpoints;
	struct node_checkpoint *checkpoint;
	struct node_floor *floor;
	struct node_rescue *rescue;
	struct node_backfill *backfill;
	struct node_purge *purge;
	struct node_rebuild *rebuild; /* NULL unless one is under way */
	struct node_git *git;
	bool git_rescan; /* the tree was rebuilt, so any repository may have new conflicts */
	struct write_state write;
	uint32_t epoch; /* to seal under, with have_keys */
	bool have_keys;
	bool admitted; /* it has keys, or is a helper, which needs none */
	bool shut_told; /* of a bundle without a key, since the roster grew */
	bool keys_due; /* more are to be given than a step has room for: the next tick goes on */
	bool waiting_due; /* bundles that waited may be ready: the next tick looks */
	bool cut_all; /* EV_CUT was given: publish without waiting for acknowledgements */
	uint32_t forks_told; /* of those that the log knows */
	bool unsettled; /* what is applied is not what is accepted */
	bool decided; /* a record of the roster came since it was made again */
	uint64_t rebuilt_usec[2]; /* what the rebuilds so far are worth, without and with such */
	uint64_t now; /* of the last step */
	int64_t ahead_ms; /* how far the clock was ahead of that, at the last write */
	bool own_limited; /* nothing more is accepted of the current incarnation */
	bool own_ended; /* it was so, forks aside, since the tree was last made or settled */
	bool apart; /* no record of the roster alone lets it write, all together do */
	bool cuts_due; /* what a crash left unsealed is still to be cut, once the tree is settled */
	struct inode_id sealing; /* of the EV_SEALED or EV_RELEASE being stepped */
	bool sealing_shown; /* what is sealed was written over the version that is shown */
	struct step step; /* of the running step */
	struct change *changes;
	uint32_t changes_count, changes_room;
	uint64_t
		work_spent; /* on the look at that bundle; in a rebuild: on all, beyond the usual */
	uint32_t changes_tried; /* so many there were before the bundle that is tried */
	const struct vector *let_go; /* by node_accept_here(); owned */
	bool changes_lost; /* memory ran out */
	uint64_t pieces, piece_bytes;
	struct history_sweep sweep;
	struct node_clock clock;
	struct compact_state compact;
	int64_t dated_ms; /* of the last J_DATE */
	uint64_t tidy_due; /* when removed things are looked at; UINT64_MAX: nothing to look at */
	bool disputes_due; /* the next tick removes disputed files again */
	bool tidy_busy; /* something waits only for a program that has it open */
	bool tidy_unaware; /* likewise, what is acknowledged */
	bool tidy_withheld; /* tidy_unaware at the last tick; other callers update only that flag */
	const struct vector *tidy_seen; /* applied, when stable was last told; owned */
	uint32_t tidy_aside; /* bundles set aside then */
	struct sink sink; /* of node_work_map() */
};

/* Return true if a member runs the first release. */
static inline bool node_has_old_member(struct node *n)
{
	return roster_rules_lacking(n->roster) & n->config.rules & RULE_SEEN_REMOVAL;
}

/* node_identity.c */
void node_device(void *node, uint64_t inc, char name[65]); /* struct view_hooks */
enum err node_identity_rename(struct node *n, struct bytes name) MUST_USE; /* EV_DISPLAY_NAME */

/* node_rules.c */
enum err node_rules_tick(struct node *n) MUST_USE;
enum err node_rules_on_join(struct node *n, struct event *ev) MUST_USE;
enum err node_rules_on_features(struct node *n, struct event *ev) MUST_USE;
enum err node_rules_on_compatible(struct node *n, struct event *ev) MUST_USE;

#define NODE_KEYS_AT_ONCE 16 /* records, in the step that makes them due */
#define NODE_KEYS_IN_TICK 128
#define NODE_KEY_BYTES 1024 /* of journal for each, at most */
static inline uint64_t node_inodes_max(const struct node *n)
{
	return n->config.inodes ? n->config.inodes : VIEW_INODES_MAX;
}
/* node_start.c */
void node_refresh_keys(struct node *n);
enum err node_begin(struct node *n) MUST_USE; /* once there are keys: an incarnation, and works */
enum err node_start_over(struct node *n) MUST_USE; /* what could not begin then */
enum err node_begin_incarnation(struct node *n) MUST_USE;
enum err node_begin_write(struct node *n) MUST_USE; /* before something is written */
enum err node_replay_inc(struct node *n, struct bytes body) MUST_USE; /* J_INC */
enum err node_replay_life(struct node *n, struct bytes body) MUST_USE; /* J_LIFE */
/* node_accept.c */
void node_saw_clocks(struct node *n, const struct bundle *b);
enum err node_judge(void *node, const struct bundle *b) MUST_USE; /* struct log_judge */
void node_accept_rules(struct node *n);
void node_accept_head(struct node *n, struct hash *ret); /* that bundles name now */
/* Raise *vec (replaced; NULL on error) to all that is held of d; ERR_NODATA: nothing is set aside.
 */
enum err node_accept_all(struct node *n, const struct device_id *d, struct vector **vec) MUST_USE;
/* Where this device may not decide for all: what its brake holds of d goes on.  Else ERR_NODATA. */
enum err node_accept_here(struct node *n, const struct device_id *d) MUST_USE;
enum err node_accept_replay_released(struct node *n, struct bytes body) MUST_USE; /* J_RELEASED */
enum err node_accept_decided(struct node *n) MUST_USE; /* the roster has grown */
/* A member has so many bundles of the current incarnation: if that is more than this device, a new
 * one is due; node_accept_told() begins it. */
bool node_accept_outlived(const struct node *n, uint64_t seq);
enum err node_accept_told(struct node *n, uint64_t seq) MUST_USE;
uint64_t node_rebuild_due(const struct node *n); /* usec; UINT64_MAX: it is settled, or busy */
void node_accept_look(struct node *n); /* the roster, or what is held, has changed */
enum err node_accept_load(struct node *n) MUST_USE;
enum err node_accept_remember(struct node *n) MUST_USE; /* before a rebuild */
bool node_accept_due(const struct node *n); /* a tick is wanted, for node_accept_go_on() */
enum err node_accept_go_on(struct node *n, bool may_write) MUST_USE; /* at the end of a step */
/* node_local.c: what programs on the mount do */
enum err node_local_on_make(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_unlink(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_rmdir(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_rename(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_link(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_setattr(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_xattr(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_settle(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_restore(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_redo(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_open(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_write(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_truncate(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_zero(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_copy(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_release(struct node *n, struct event *ev) MUST_USE;
enum err node_local_on_sidecar(struct node *n, struct event *ev) MUST_USE;
enum err node_local_finish(struct node *n, const struct event *ev, bool may_journal) MUST_USE;
/* node_absent.c */
/* Call this before the records of EV_RENAME or EV_UNLINK.  It may link the file that they replace.
 */
enum err node_absent_preserve(struct node *n, const struct emitter *emitter,
			      const struct event *ev) MUST_USE;
bool node_absent_spares_base(void *node, struct inode_id file, struct dot *ret_base);
/* node_notes.c */
enum err node_notes_access(struct node *n, struct event *ev) MUST_USE;
enum err node_notes_reserve(struct node *n, struct event *ev) MUST_USE;
enum err node_notes_changed(struct node *n, const struct event *ev) MUST_USE; /* contents, by ev */
/* node_net.c: what other devices say, and the roster */
enum err node_net_on_up(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_down(struct node *n, struct event *ev) MUST_USE;
void node_net_drop_unheld(struct node *n); /* waiting bundles that no connected peer has */
enum err node_net_on_roster(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_vector(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_gossip(struct node *n, struct event *ev) MUST_USE;
/* Return how many bundles of the current incarnation a vector or delta names; 0 for other events.
 */
uint64_t node_net_own_bundles_claimed(const struct node *n, const struct event *ev);
enum err node_net_on_bundle(struct node *n, struct event *ev) MUST_USE;
/* Handle EV_JOIN.  Returns ERR_VERSION if the joiner was refused because it lacks a needed rule. */
enum err node_net_join(struct node *n, struct event *ev, uint32_t needed_rules) MUST_USE;
enum err node_net_on_refuse(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_names(struct node *n, struct event *ev) MUST_USE;
enum err node_net_on_admit(struct node *n, struct event *ev) MUST_USE;
enum err node_net_give_keys(struct node *n) MUST_USE; /* in a tick, with keys_due */
/* A record of this device with all heads as its parents. */
enum err node_net_join_heads(struct node *n) MUST_USE;
enum err node_net_apply_waiting(struct node *n) MUST_USE;
/* Add a record of this device about any subject, and tell the members.  ERR_REFUSED, ERR_FULL. */
enum err node_net_write(struct node *n, const struct member_record *m) MUST_USE;
/* End a session.  Until it has ended, nothing is sent or accepted in it. */
enum err node_net_part_with(struct node *n, struct peer *p, enum err why) MUST_USE;
/* A record of this device about itself.  ERR_REFUSED, ERR_FULL. */
enum err node_net_say(struct node *n, struct member_record *m) MUST_USE;
/* node_keep.c */
bool node_keep_build(struct node *n); /* false: no memory */
void node_keep_fini(struct node *n);
enum err node_keep_replay_pin(struct node *n, struct bytes body) MUST_USE; /* J_PIN */
enum err
node_keep_begin(struct node *n) MUST_USE; /* at the start, and when the view was made again */
enum err node_keep_roster(struct node *n) MUST_USE; /* it has grown */
enum err node_keep_roster_record(struct node *n, struct bytes record) MUST_USE; /* was added */
enum err node_keep_ending(void *node, struct inode_id file) MUST_USE; /* struct outbox_hooks */
enum err node_keep_on_hold(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_copies(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_helper(struct node *n, struct event *ev) MUST_USE; /* EV_KEEP_HELPER */
enum err node_keep_on_evict(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_damaged(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_heal(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_on_policy(struct node *n, struct event *ev) MUST_USE;
void node_keep_touched(void *node, struct inode_id id); /* struct view_hooks */
void node_keep_met(struct node *n); /* somebody new may be asked */
void node_keep_settled(struct node *n, struct step *s, uint64_t waiter, enum err err);
enum err node_keep_stored(struct node *n, const struct hash *name,
			  uint64_t at) MUST_USE; /* a piece is */
enum err node_keep_opened(struct node *n, struct event *ev) MUST_USE; /* EV_OPEN */
enum err node_keep_on_use(struct node *n, struct event *ev) MUST_USE;
enum err node_keep_tree_changed(struct node *n, const struct event *ev) MUST_USE; /* locally */
enum collect_class node_keep_class(void *node, struct inode_id file); /* struct collect_config */
bool node_keep_is_damaged(void *node, const struct hash *name);
enum err node_keep_tick(struct node *n) MUST_USE;
uint64_t node_keep_deadline(const struct node *n);
/* node_query.c */
/* Return true if a rejection concerns a log, or a log without which it cannot be accepted. */
bool node_is_rejected(struct node *n, const struct log_inc *i);
/* Return true if a quarantined bundle within a vector is neither accepted nor rejected yet.  NULL
 * stands for all bundles. */
bool node_is_undecided(struct node *n, const struct vector *within);

/* node_pieces.c */
void node_pieces_up(struct node *n, const struct peer *p); /* a member: it may be asked */
enum err node_pieces_named(struct node *n, struct peer *from, const struct event *ev) MUST_USE;
enum err node_pieces_came(struct node *n, struct event *ev) MUST_USE; /* EV_PIECE */
enum err node_pieces_streamed(struct node *n, struct event *ev) MUST_USE; /* EV_STREAMED */
enum err node_pieces_wrong(struct node *n, struct event *ev) MUST_USE;
enum err node_pieces_sealed(struct node *n, const struct event *ev) MUST_USE; /* behind EV_SEALED */

/* node_tidy.c: what may be forgotten, and who must have heard of it */
#define TIDY_USEC (30u * 1000 * 1000) /* from a change to the look at what it removed */
void node_tidy_note(struct node *n, const struct event *ev); /* at the end of each step */
enum err node_tidy_tick(struct node *n) MUST_USE;
enum err node_tidy_ack(struct node *n, struct event *ev) MUST_USE; /* EV_ACK */
/* Return what this device may acknowledge, or NULL without memory.  The caller owns it. */
struct vector *node_tidy_acked(struct node *n);
uint64_t node_tidy_deadline(const struct node *n);

#endif
