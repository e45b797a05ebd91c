/* SPDX-License-Identifier: MIT */
/* node_rules.h - which tree rules a folder uses, and which devices must be upgraded for them */
#ifndef NODE_RULES_H
#define NODE_RULES_H

#include "codec/member.h"
#include "replica/parts/core/part.h"

struct node_rules_report {
	uint32_t active; /* node_rules_active() */
	uint32_t needed; /* the rules on which the folder's history depends */
	uint32_t refusals; /* of devices that are too old, since the start */
	/* The name of the last device that was refused, until it joins or a day has passed. */
	char refused[MEMBER_NAME_MAX + 1];
};

/* Describe the folder's rules.  now_usec is the monotonic time. */
void node_rules_report(struct node *n, uint64_t now_usec, struct node_rules_report *ret);

struct node_outdated {
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1];
	uint32_t lacks; /* rules that another member supports */
};

/* Find the next member that lacks rules.  *cursor starts at 0.  Returns false at the end. */
bool node_rules_next_outdated(struct node *n, uint32_t *cursor, struct node_outdated *ret);

enum err node_rules_on_join(struct node *n, struct event *ev) MUST_USE;
enum err node_rules_on_features(struct node *n, struct event *ev) MUST_USE;

extern const struct part node_rules_part;

#endif
