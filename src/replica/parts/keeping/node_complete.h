/* SPDX-License-Identifier: MIT */
/* node_complete.h - remember which kept and pinned files are here, so that a walk can skip them */
#ifndef NODE_COMPLETE_H
#define NODE_COMPLETE_H

#include "codec/ack.h"

struct node;

/* Record the result of a download that has ended.  The duty is DUTY_KEEPS, with the promise that it
 * has led to, or DUTY_PINS, with NULL. */
enum err node_complete_note(struct node *n, uint8_t duty, const struct ack_promise *p) MUST_USE;
/* Delete the record, because the duty's rules or the tree have been replaced. */
enum err node_complete_forget(struct node *n, uint8_t duty) MUST_USE;
/* Return true if no file of the duty was missing then, and nothing has changed since. */
bool node_complete_is_current(struct node *n, uint8_t duty);
/* Return this keeper's last recorded promise.  The caller must release its field "through".
 * That field is NULL if no promise is recorded. */
struct ack_promise node_complete_promise(struct node *n);

#endif
