/* SPDX-License-Identifier: MIT */
/*
 * loss_estimate.h - count the files that may be lost with another device, without asking anybody
 *
 * A file counts if it is not completely here, and no other keeper probably has it.  The result
 * rests on promises, so it is good only for warnings.
 */
#ifndef LOSS_ESTIMATE_H
#define LOSS_ESTIMATE_H

#include "replica/node.h"

#define LOSS_EXAMPLES_MAX 10

struct loss_estimate;

struct loss_estimate *loss_estimate_new(const struct device_id *subject); /* NULL: no memory */
void loss_estimate_free(struct loss_estimate *e);

/* Read a few rows.  Returns ERR_AGAIN if there are more, or an error of the index. */
enum err loss_estimate_step(struct loss_estimate *e, struct node *n) MUST_USE;

/* Return the number of files so far, and up to LOSS_EXAMPLES_MAX of them.  Those of the subject and
 * of former members come first, because any other is probably still on its author's device. */
uint64_t loss_estimate_files(const struct loss_estimate *e, const struct inode_id **ret_examples);

/* Return true if the subject wrote the counted version of one of those files. */
bool loss_estimate_has_own_file(const struct loss_estimate *e);

#endif
