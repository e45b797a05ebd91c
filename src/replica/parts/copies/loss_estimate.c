// SPDX-License-Identifier: MIT
/* loss_estimate.c - count the files that may be lost with another device: see loss_estimate.h */
#include "replica/parts/copies/loss_estimate.h"
#include "replica/parts/copies/grade.h"
#include "replica/parts/copies/loss_walk.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/transfer/mapping.h"
#include <stdlib.h>

#define STEP_CHUNKS 512
#define CHUNKS_MAX (1u << 26) /* of one version, whose manifest may claim any size */

struct loss_estimate {
	struct device_id subject;
	uint64_t files;
	bool has_own_file; /* the subject wrote one of them */
	struct inode_id examples[LOSS_EXAMPLES_MAX];
	uint32_t orphans; /* the first examples, whose author is gone */
	struct inode_id counted; /* last */
	struct loss_walk walk;
	struct loss_version version;
	bool is_in_version; /* its chunks are being counted */
	struct mapping_count local;
};

struct loss_estimate *loss_estimate_new(const struct device_id *subject)
{
	struct loss_estimate *e = calloc(1, sizeof(*e));

	if (e)
		e->subject = *subject;
	return e;
}

static void count_file(struct loss_estimate *e, struct node *n)
{
	const struct device_id author = node_author_device(n, e->version.dot.inc);
	const bool is_orphan =
		device_equal(&author, &e->subject) || node_role(n, &author) == ROLE_NONE;
	const uint64_t at = is_orphan ? e->orphans : e->files;

	e->counted = e->version.file;
	e->files++;
	e->has_own_file |= device_equal(&author, &e->subject);
	if (at >= LOSS_EXAMPLES_MAX)
		return;
	memmove(&e->examples[at + 1], &e->examples[at],
		(LOSS_EXAMPLES_MAX - 1 - at) * sizeof(e->examples[0]));
	e->examples[at] = e->version.file;
	e->orphans += is_orphan;
}

static enum err next_version(struct loss_estimate *e, struct node *n)
{
	struct loss_version next;
	const enum err err = loss_walk_next(&e->walk, n->view, &next);

	if (err)
		return err == ERR_NOENT ? ERR_OK : err;
	assert(next.kind == LOSS_CURRENT);
	if (inode_equal(next.file, e->counted))
		return ERR_AGAIN;
	if (grade_count(n, next.file, COPY_PROBABLE, &e->subject))
		return ERR_AGAIN;
	if (node_keep_has_file(n, next.file))
		return ERR_AGAIN;
	e->version = next;
	e->is_in_version = true;
	e->local = (struct mapping_count){0};
	return ERR_AGAIN;
}

enum err loss_estimate_step(struct loss_estimate *e, struct node *n)
{
	if (!e->is_in_version)
		return next_version(e, n);
	struct manifest manifest;
	enum err err = manifest_decode(e->version.manifest, &manifest);

	if (!err)
		err = mapping_count(n->kv, &manifest, STEP_CHUNKS, &e->local);
	const bool is_complete_so_far = e->local.here == e->local.off;

	if (err == ERR_AGAIN && is_complete_so_far && e->local.chunks < CHUNKS_MAX)
		return ERR_AGAIN;
	if (err || e->local.here < manifest.size)
		count_file(e, n);
	e->is_in_version = false;
	return ERR_AGAIN;
}

uint64_t loss_estimate_files(const struct loss_estimate *e, const struct inode_id **ret_examples)
{
	*ret_examples = e->examples;
	return e->files;
}

bool loss_estimate_has_own_file(const struct loss_estimate *e)
{
	return e->has_own_file;
}

void loss_estimate_free(struct loss_estimate *e)
{
	loss_walk_fini(&e->walk);
	free(e);
}
