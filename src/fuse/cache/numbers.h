/* SPDX-License-Identifier: MIT */
/*
 * numbers.h - what the kernel holds by a number that we gave it: open files and directories
 *
 * A number means the same to the daemon that takes the mount over, as an address would not.  Any
 * thread.
 */
#ifndef NUMBERS_H
#define NUMBERS_H

#include "base/err.h"
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct numbers {
	pthread_mutex_t lock;
	struct numbers_slot *at;
	uint64_t room, last, unused; /* numbers begin at 1; unused: given back last, 0: none */
};
void numbers_init(struct numbers *n);
void numbers_fini(struct numbers *n);
enum err numbers_give(struct numbers *n, void *what, uint64_t *ret) MUST_USE; /* ERR_NOMEM */
/* That very number, which nothing has: ERR_NOMEM, ERR_DAMAGED. */
enum err numbers_put(struct numbers *n, uint64_t no, void *what) MUST_USE;
void *numbers_get(struct numbers *n, uint64_t no); /* of one that was given and not ended */
bool numbers_has(struct numbers *n, uint64_t no);
void numbers_end(struct numbers *n, uint64_t no);

#endif
