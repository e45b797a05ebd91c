/* SPDX-License-Identifier: MIT */
/*
 * maker.h - make a checkpoint, or verify one
 *
 * Both compute the tree at the cut from this device's own logs.  Both end by loading the stored
 * parts and comparing the two trees, so no checkpoint is relied on before it has been read back.
 */
#ifndef MAKER_H
#define MAKER_H

#include "replica/checkpoint/scratch.h"

enum maker_job {
	MAKER_MAKE,
	MAKER_VERIFY,
	MAKER_TRY /* only check that it can be loaded */
};
struct maker_config {
	enum maker_job job;
	struct scratch_config scratch; /* MAKER_VERIFY takes cut and seen from the subject */
	const struct checkpoint *subject; /* NULL for MAKER_MAKE */
	/* For MAKER_MAKE: */
	struct checkpoint_head head; /* from folder to wall_ms */
	struct bytes purge; /* copied */
	const struct sign_pair *author;
	size_t page_bytes;
};

struct maker;
struct maker *maker_new(const struct maker_config *c); /* NULL: no memory */
void maker_free(struct maker *m); /* accepts NULL */

/* Do a few milliseconds of work, and return ERR_AGAIN until it is done.  Returns ERR_MALFORMED if
 * the checkpoint is wrong, ERR_TOOBIG if none can be made, and the errors of scratch_step(). */
enum err maker_step(struct maker *m, struct step *s) MUST_USE;
size_t maker_room(const struct maker *m); /* the journal space that the next step needs */
const struct maker_config *maker_config(const struct maker *m); /* with the new subject, if any */
/* Return true if a bundle after the cut has not seen the seen vector. */
bool maker_found_late(const struct maker *m);

#endif
