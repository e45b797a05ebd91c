/* SPDX-License-Identifier: MIT */
/* loop_impl.h - what the files loop*.c share */
#ifndef LOOP_IMPL_H
#define LOOP_IMPL_H

#include "folder/loop/loop.h"
#include "os/machine.h"

#define SESSIONS_MAX 1024

struct session {
	uint64_t id;
	struct folder *folder;
	struct device_id who;
	bool member; /* it was seen to be one */
	bool joining, introduction;
	bool is_unnamed; /* at its start, because one of the two devices was joining */
	enum report_level log_level; /* for its start and end */
	int64_t began_ms;
	uint64_t slept; /* clock_slept_usec() at its last message */
	struct loop_session shown;
	struct loop_traffic traffic; /* when it was last asked for; under the lock */
	struct wr refused; /* the first bundle that the full disk did not take */
	uint64_t refused_usec; /* the last one */
	uint64_t burst_count,
		burst_bytes; /* refused without a pause or a repetition of the first */
	bool missed; /* another message was refused, which the peer does not repeat */
	uint64_t features;
	bool has_sent_offers; /* loop_offers.c: the peer has sent that message; under the lock */
	bool knows_features, knows_stop; /* the latter: it was told that the folder has stopped */
	bool is_too_old; /* it lacks FEATURES_REQUIRED */
	struct link_up up; /* for the replica, which gets it once the features are known */
};
struct loop {
	struct loop_config c;
	uv_loop_t uv;
	uv_async_t wake;
	uv_timer_t beat; /* set for the host that is due first */
	uv_poll_t news[MACHINE_NEWS]; /* data NULL: there are none to be had */
	uv_signal_t signals[3];
	struct link *link;
	uint16_t port;
	char listen[WIRE_ADDR_MAX];
	char listen_more[WIRE_ADDR_MAX]; /* the further listeners, each followed by a comma */
	char addrs[LOOP_ADDRS_MAX], public_addrs[LOOP_ADDRS_MAX];
	_Atomic bool addrs_changed; /* and have not been announced yet */
	char device_name[MEMBER_NAME_MAX + 1];
	bool running, ending;
	struct session sessions[SESSIONS_MAX];
	uint32_t session_count;
	pthread_mutex_t mutex; /* folders, jobs, addrs, device_name, sessions, presence */
	pthread_cond_t changed;
	struct job *jobs, **jobs_last;
	struct folder *folders[LOOP_FOLDERS_MAX];
	uint32_t next_no;
	const struct loop_offers_ops *offers; /* or NULL */
	struct loop_reach *reach; /* or NULL */
	/* Called on the loop's thread when folders, invitations or addresses change; or NULL. */
	void (*changed_folders)(struct loop *l);
};

struct folder *loop_folder_no(struct loop *l, uint32_t no); /* as loop_get() */
enum err loop_review_circuits(struct loop *l) MUST_USE; /* circuit_review(), from any thread */
void loop_announce_name(struct loop *l, struct folder *f);
void loop_run_jobs(struct loop *l); /* those of loop_call() */
void loop_look_around(struct loop *l, bool routes_changed); /* announce new addresses */
void loop_announce_changes(struct loop *l);
struct link_ops loop_link_ops(struct loop *l);
void loop_link_progress(void *loop, uint64_t session, uint64_t bytes); /* a link_progress_fn */
enum err loop_link_enable_circuits(struct loop *l) MUST_USE;
/* If a folder has stopped, tell its peers why, and end the sessions that would mislead them. */
void loop_link_tell_stop(struct loop *l, const struct folder *f);
/* Catch up with the peers of a folder whose disk was full, if it has space again. */
void loop_link_catch_up(struct loop *l, const struct folder *f);

/* Add a session that is being removed to its member's totals.  Call it under the lock. */
void loop_traffic_end(struct loop *l, struct session *s);

/* ---- loop_members.c ---- */

/* Return true if a member's date has passed. */
bool loop_access_has_ended(const struct folder *f, const struct device_id *d);

/* The rest is for the loop's thread. */

/* Queue the message in w, which is left empty.  A failure means that the session is ending. */
void loop_send(struct loop *l, uint64_t session, struct wr *w);
/* If a new session is with a former member, send it a removal notice, close it and return true. */
bool loop_dismiss(struct loop *l, struct folder *f, const struct link_up *up);
/* Act on a member's message if it is a removal notice or a duplicate-key warning. */
void loop_take_notice(struct loop *l, const struct session *s, struct bytes message);
/* Record which run of its daemon a member's session is with. */
void loop_note_instance(struct loop *l, const struct session *s, uint32_t instance);
/* Record that a member was connected until so many ms ago. */
void loop_note_seen(struct loop *l, const struct session *s, int64_t ago_ms);
/* Save the last-seen times of connected members, if that is due.  It sets no timer. */
void loop_refresh_seen(struct loop *l, struct folder *f);

/* ---- loop_offers.c ---- */

/* Report that a session with a member has begun or ended. */
void loop_offers_note_session(struct loop *l);
/* Report if the folder's roster has grown since the last call. */
void loop_offers_note_roster(struct loop *l, struct folder *f);
/* If a message is a JOIN with an offer that must not be honoured, refuse it and return true. */
bool loop_offers_bars(struct loop *l, const struct session *s, struct bytes message);
/* Tell a waiting join if a message says that an admin cannot check its offer. */
void loop_offers_note_refusal(const struct session *s, struct bytes message);
/* Act on a member's message if it is a list of offers. */
void loop_offers_take(struct loop *l, struct session *s, struct bytes message);

#endif
