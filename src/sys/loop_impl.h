/* SPDX-License-Identifier: MIT */
/* loop_impl.h - what loop.c and loop_link.c share */
#ifndef LOOP_IMPL_H
#define LOOP_IMPL_H

#include "sys/loop.h"
#include "sys/machine.h"

#define SESSIONS_MAX 1024

struct session {
	uint64_t id;
	struct folder *folder;
	struct device_id who;
	bool member; /* it was seen to be one */
	struct loop_session shown;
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
	char addrs[LOOP_ADDRS_MAX];
	bool running, ending;
	uint64_t slept;
	struct session sessions[SESSIONS_MAX];
	uint32_t session_count;
	pthread_mutex_t mutex; /* folders, jobs, addrs, sessions */
	pthread_cond_t changed;
	struct job *jobs, **jobs_last;
	struct folder *folders[LOOP_FOLDERS_MAX];
	uint32_t next_no;
};

struct folder *loop_folder_no(struct loop *l, uint32_t no); /* as loop_get() */
struct link_ops loop_link_ops(struct loop *l);

#endif
