/* SPDX-License-Identifier: MIT */
/*
 * log_base.h - logs that begin at a checkpoint
 *
 * The base is the checkpoint that the tree rests on.  The bundles within its cut are final: they
 * are accepted whatever the roster says, they are not sent to anybody, and another bundle under one
 * of their numbers is ignored.
 */
#ifndef LOG_BASE_H
#define LOG_BASE_H

#include "replica/step/step.h"

struct log;

/*
 * Set the base, or remove it if number is 0.  The vectors are borrowed, and bound to the table
 * of ended logs.  The log is unsettled afterwards if it has not applied the cut, or if the base was
 * removed.
 */
enum err log_base_set(struct log *l, uint64_t number, const struct vector *cut,
		      const struct vector *seen) MUST_USE;
uint64_t log_base_number(const struct log *l); /* 0: there is no base */
const struct vector *log_base_cut(const struct log *l); /* borrowed; NULL without a base */
bool log_base_has(const struct log *l, struct where in);
/* Return true if the record with this dot was applied from a bundle within the base. */
bool log_base_has_dot(struct log *l, struct dot dot);
/* Return true if the logs have not applied the base, so that the tree must be loaded from it. */
bool log_base_is_ahead(const struct log *l);
/* Return true if a bundle of this log, with this whole vector, has seen all of seen. */
bool log_base_has_seen(const struct log *l, const struct vector *seen, uint64_t inc,
		       const struct vector *vec);

/* Make the tree wait for a rebuild from the base, even if it seems to have applied the cut. */
enum err log_base_expect_load(struct log *l) MUST_USE;
/* Have the tree rebuilt, because it may show files that the base has dropped.  Programs must wait,
 * or their changes to those files would be lost. */
enum err log_base_reject_tree(struct log *l) MUST_USE;
/* Return true if a bundle could revive what the base has dropped.  It must wait until the tree has
 * been rebuilt from the base.  The arguments are those of log_base_has_seen(). */
bool log_base_defers(const struct log *l, uint64_t inc, const struct vector *vec);
/* Return true from log_base_reject_tree() until the rebuild. */
bool log_base_is_unfit(const struct log *l);
/* Return how many bundles of a log this device does not serve. */
uint64_t log_base_start(const struct log *l, uint64_t inc);
/* Return true if bundles may flow between this device and a peer with this vector. */
bool log_base_exchanges(const struct log *l, const struct vector *peer);

/* From now on, note the bundles that have not seen the seen vector of a future base. */
enum err log_base_watch(struct log *l, uint64_t number, const struct vector *seen) MUST_USE;
/* Return true if the tree equals one that is built from that checkpoint, with this cut. */
bool log_base_fits(const struct log *l, uint64_t number, const struct vector *cut);

#endif
