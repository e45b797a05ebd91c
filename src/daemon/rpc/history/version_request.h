/* SPDX-License-Identifier: MIT */
/* version_request.h - the version that a request names, and the messages if there is none */
#ifndef PEERFS_VERSION_REQUEST_H
#define PEERFS_VERSION_REQUEST_H

#include "daemon/rpc/method.h"
#include "replica/plans/version_choice.h"
#include <jansson.h>

/* Choose by the parameters "inode" and "version", or else by the path and the arguments, which are
 * those of struct version_query.  *ret is overwritten.  Call it without the lock. */
enum exits version_request_choose(struct asked *a, uint64_t at, bool may_go_back,
				  struct version_choice *ret);

/* Fail with the message for a verdict.  e is the error of VERSION_FAILED. */
enum exits version_request_refuse(struct asked *a, enum version_verdict verdict, enum err e);

/* Add to the answer the count of entries left out, or the instant that a time led to and whether
 * the history reaches back to it.  Call it without the lock. */
void version_request_add_instant(struct asked *a, const struct version_choice *c);

/* Write or parse the id of an inode or a version: two hexadecimal numbers with a dot between. */
json_t *version_request_id(uint64_t inc, uint64_t op);
bool version_request_parse_id(const char *text, uint64_t *inc, uint64_t *op);

/* Add a fragment of the file at a path to the answer's list "passed_over", if there is one. */
void version_request_add_passed_over(json_t *answer, const char *path,
				     const struct passed_over *fragment);

#endif
