/* SPDX-License-Identifier: MIT */
/* personal_gaps.h - name the missing answer that keeps a computer from the user's sealed copies */
#ifndef PEERFS_PERSONAL_GAPS_H
#define PEERFS_PERSONAL_GAPS_H

#include "daemon/rpc/method.h"
#include "daemon/rpc/person_view.h"

/* Add "personal_missing_answer" and "personal_unconfirmed_paper" to the status of each folder to
 * which they apply.  view may be NULL. */
void personal_gaps_add_status(struct daemon *d, const struct person_view *view,
			      const json_t *folders);

extern const struct method personal_gaps_methods[];

#endif
