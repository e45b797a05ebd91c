/* SPDX-License-Identifier: MIT */
/*
 * exchange_hook.h - run "peerfs daemon hook guests" when the records of the shares have changed
 *
 * A retirement that another admin has ordered is the work of a command: it waits for the exchange,
 * and may have to unmount a folder.  The latest hook also does the work of all earlier ones.
 */
#ifndef PEERFS_EXCHANGE_HOOK_H
#define PEERFS_EXCHANGE_HOOK_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

struct exchange_hook {
	/* Call exchange_hook_review() again when pidfd is readable, or at retry_usec. */
	int pidfd;
	uint64_t retry_usec; /* UINT64_MAX unless it has failed */
	/* Private: */
	json_t *guests; /* the records that it was started for */
	pid_t child; /* 0 unless it is running */
	uint64_t pause_usec;
};

void exchange_hook_init(struct exchange_hook *h);

/* Start the hook if the records have changed, or again after a failure.  guests may be NULL. */
void exchange_hook_review(struct exchange_hook *h, json_t *guests);

#endif
