/* SPDX-License-Identifier: MIT */
/*
 * loop.h - the daemon's one event loop: network, timers, signals, and the folders it serves
 *
 * Everything of the link happens on the loop's thread.  Other threads reach it by loop_call().
 * Folders are counted: a struct folder that loop_get() gave stays until loop_put().
 */
#ifndef LOOP_H
#define LOOP_H

#include "base/map.h"
#include "codec/circuit_wire.h"
#include "codec/reach_protocol.h"
#include "folder/host.h"
#include "folder/loop/duplicates.h"
#include "net/conduct.h"
#include <pthread.h>

#define LOOP_FOLDERS_MAX 256
#define LOOP_ADDRS_MAX 256

/* What the network learns while this device joins a folder.  Called on the loop's thread. */
struct loop_join_ops {
	void (*relay_answered)(void *arg, const char *addr, enum circuit_reason reason);
	void (*inviter_missed)(void *arg); /* see struct link_ops */
	/* A device has answered with another protocol version.  If not the inviter, it is a relay.
	 */
	void (*other_version)(void *arg, bool is_inviter, uint8_t version);
	void (*inviter_too_old)(void *arg); /* it lacks FEATURES_REQUIRED */
	void (*search_changed)(void *arg, enum reach_target_state state); /* for the inviter */
	void (*offer_refused)(void *arg); /* another admin has answered with REFUSE_STRANGER */
};

struct loop;
struct folder {
	char name[LOCAL_TEXT_MAX + 1]; /* on this device */
	char *store; /* owned */
	uint32_t no;
	struct folder_id id;
	struct host *host;
	struct device_id admin; /* while we join: who invited */
	const struct loop_join_ops *join_ops; /* NULL unless joining; for the loop's thread */
	void *join_arg;
	void *mount; /* for the mounts' owner; under loop_lock() */
	struct map *conducts; /* device -> struct conduct, of members; loop_conduct() */
	struct presence *presence; /* loop_members.c */
	struct { /* loop_members.c */
		uint64_t journal_end;
		uint64_t awake_usec; /* the journal has grown, so the disk is awake until then */
		uint64_t due_usec; /* when the times of connected members are next saved */
	} seen;
	struct map *traffic; /* device -> struct loop_traffic of its ended sessions */
	uint32_t roster_records; /* loop_offers.c: when it last looked */
	uint32_t reviewed_records; /* loop_reach.c: the same */
	bool is_search_promising; /* loop_reach.c: as the replica knows it */
	char device_name[MEMBER_NAME_MAX + 1]; /* when the folder was opened */
	uint64_t opened_usec; /* tells one opening of the folder from another */
	_Atomic uint64_t collector_claimed_usec; /* daemon/rpc/contents/space.c */
	struct long_locks *locks; /* daemon/rpc/claims/claim_store.c; malloc()ed, or NULL */
	_Atomic bool has_refused_stranger; /* for its release; a recovery key knows no member yet */
	unsigned users;
	bool leaving;
};
struct loop_config {
	const struct sign_pair *device; /* outlives the loop */
	const char *device_name; /* until loop_rename() */
	const char *announce; /* comma list of addresses, or "": the listener's own */
	void (*signalled)(void *arg, int signal); /* SIGTERM, SIGINT, SIGHUP; the loop's thread */
	bool (*has_passphrase)(void *arg); /* as in struct host_config */
	void *arg;
};
enum err loop_new(const struct loop_config *c, struct loop **ret) MUST_USE;
/* Before loop_run(), once for each "HOST:PORT"; ERR_BUSY: the port is in use. */
enum err loop_listen(struct loop *l, const char *addr) MUST_USE;
/* After loop_listen(), before loop_run(): find peers on this machine's links and be found, if it
 * listens on all addresses.  An error is logged and returned. */
enum err loop_discover(struct loop *l, uint16_t udp_port);
enum err loop_try_also(struct loop *l,
		       const char *addrs) MUST_USE; /* link_try_also(); any thread */
uint16_t loop_port(const struct loop *l);
void loop_run(struct loop *l); /* until loop_end() */
/* The same, with a thread that may call the loop from its beginning on; the caller joins it.
 * ERR_NOMEM: neither has run. */
enum err loop_run_beside(struct loop *l, void *(*work)(void *arg), void *arg,
			 pthread_t *ret) MUST_USE;
/* From another thread: close the network, then let loop_run() return. */
void loop_end(struct loop *l);
void loop_free(struct loop *l); /* accepts NULL; all folders are gone */

/* Run job on the loop's thread and wait for it.  From other threads, or before loop_run(). */
enum err loop_call(struct loop *l, enum err (*job)(void *arg), void *arg) MUST_USE;

struct loop_folder { /* what to open */
	const char *name, *store;
	uint32_t read_timeout_ms;
	bool brake; /* mass changes of other devices wait for a word: oplog/brake.h */
	bool brake_warns; /* with brake: they are applied, and raise an alert */
	struct host_policy policy;
	struct bytes files; /* as in struct host_config, like the next two */
	enum err (*reopen)(void *arg, struct node *n);
	void *reopen_arg;
	const struct host_join *join; /* NULL: we are a member */
	const struct invitation *by; /* with join: whom to ask, and where */
	void (*on_joined)(void *arg, enum err err, const char *text);
	const struct loop_join_ops *join_ops; /* with join: used until the folder's is cleared */
	void *arg;
};
/* Open a folder and serve it; one user more.  ERR_EXIST: the name is taken; ERR_FULL; and those of
 * host_open(). */
enum err loop_open(struct loop *l, const struct loop_folder *f, struct folder **ret) MUST_USE;
/* End the sessions of an open folder, and begin a join like loop_open().  It uses only the members
 * of *how from join on.  If join is NULL, it gives up such a join instead. */
enum err loop_rejoin(struct loop *l, struct folder *f, const struct loop_folder *how) MUST_USE;
/* No longer served: sessions end, other users are awaited, the host is closed; consumes the user
 * that the caller is. */
void loop_leave(struct loop *l, struct folder *take_f);
void loop_hand_over(struct loop *l, struct folder *take_f, struct wr *files); /* host_hand_over() */
/* host_set_policy(); a folder that is paused has no sessions.  Errors of loop_call(). */
enum err loop_set_policy(struct loop *l, struct folder *f, const struct host_policy *p) MUST_USE;
struct folder *loop_get(struct loop *l, const char *name); /* NULL: no such folder */
struct folder *loop_at(struct loop *l, uint32_t i); /* the i-th; NULL: no more */
void loop_put(struct loop *l, struct folder *f);
void loop_lock(struct loop *l);
void loop_unlock(struct loop *l);

struct loop_terms {
	enum role role;
	int64_t seconds; /* from now */
	uint32_t uses; /* 1..MEMBERS_MAX */
	const char *person; /* a valid name, or NULL */
	const struct device_id *only_for; /* the one device that can use it, or NULL */
	bool is_local; /* it is not printed, so nobody looks for it in the DHT */
	int64_t until_ms; /* when the access of its users ends, or 0 */
};
/* Give out an invitation.  ERR_REFUSED: this device is no admin; ERR_UNREACHABLE: it does not
 * listen and knows no relay; and those of host_step(). */
enum err loop_invite(struct loop *l, struct folder *f, const struct loop_terms *t,
		     char text[INVITATION_TEXT_MAX]) MUST_USE;
/* Fill in the fields of an invitation that say where to join: folder, folder_name, admin and addr.
 * with_admins adds the addresses of the other admins.  The errors are those of loop_invite(). */
enum err loop_invite_address(struct loop *l, struct folder *f, bool with_admins,
			     struct invitation *i) MUST_USE;

/* Tell the members of a folder our name and addresses; also done at opening and when they change.
 */
void loop_announce(struct loop *l, struct folder *f);
/* Addresses at which others reach this device, by commas; "" if it does not listen. */
void loop_addrs(struct loop *l, char ret[LOOP_ADDRS_MAX]);
/* Get the address at which a program on this computer reaches the daemon; "" if it does not listen.
 */
void loop_local_addr(const struct loop *l, char ret[WIRE_ADDR_MAX]);
/* Also announce these addresses, each followed by a comma.  Any thread may call it. */
void loop_set_public_addrs(struct loop *l, const char list[LOOP_ADDRS_MAX]);
struct loop_session {
	uint64_t sent, received, rtt_usec;
	uint32_t release; /* as in struct link_stats */
	char addr[WIRE_ADDR_MAX];
	bool dialled;
	enum link_path path;
	struct device_id relay; /* as in struct link_up */
};
struct conduct loop_conduct(struct loop *l, const struct folder *f, const struct device_id *d);
/* Of a session that a node names; false: gone. */
bool loop_session(struct loop *l, uint64_t session, struct loop_session *ret);
/* Call link_ping() from another thread. */
void loop_ping(struct loop *l, uint64_t session);
/* End a session whose peer does not answer.  Any thread. */
void loop_time_out(struct loop *l, uint64_t session);

struct loop_traffic {
	uint64_t sent, received; /* bytes on the wire */
};
/* Count the bytes exchanged with a member since the folder was opened.  Any thread. */
struct loop_traffic loop_traffic_of(struct loop *l, const struct folder *f,
				    const struct device_id *d);

/* ---- loop_members.c; any thread ---- */

/* Set this device's display name and announce it in every folder.  Failures are logged. */
void loop_rename(struct loop *l, const char *name);
void loop_device_name(struct loop *l, char ret[MEMBER_NAME_MAX + 1]);

/* Tell whether this device was revoked or retired from a folder. */
enum removal loop_own_removal(struct loop *l, struct folder *f);

/* Return when a member was last connected, in ms since 1970, or 0 if it never was. */
int64_t loop_last_seen(struct loop *l, const struct folder *f, const struct device_id *d);

/* Return true if a member's key, or this device's, runs on two machines, and copy their addresses.
 */
bool loop_is_duplicate(struct loop *l, const struct folder *f, const struct device_id *d,
		       char addresses[DUPLICATES_TEXT]);

/* Return true if another machine has used this device's key since the folder was opened.  That
 * machine may be asleep now. */
bool loop_shares_key(struct loop *l, const struct folder *f);

#endif
