// SPDX-License-Identifier: MIT
/*
 * revive.c - from the ledger to a mount that is served again
 *
 * What the kernel holds by number stands in the ledger.  What it has cached does not, nor what it
 * was yet to be told: so it is made to look all names up again, and to drop the attributes of what
 * it holds.  Then it repeats the requests that had no answer.  Those may have been carried out:
 * each that would not come to the same twice looks first (context_is_resent()).
 *
 * An open file that stood on an older version than the one shown is lost: its node is left behind
 * and answers ESTALE.  What was written through it is in the journal, and is merged as ever.
 */
#include "fuse/revive.h"
#include "fuse/listing.h"
#include "fuse/poke.h"
#include <linux/fuse.h>
#include <unistd.h>

#define NOTIFY_RESEND 7 /* <linux/fuse.h> of Linux 6.9 */
#define NOTIFY_INC_EPOCH 8 /* of 6.16 */

static enum err tell_kernel(const struct mount *m, int32_t code)
{
	const struct fuse_out_header h = {.len = sizeof(h), .error = code};

	if (write(fuse_session_fd(m->session), &h, sizeof(h)) == sizeof(h))
		return ERR_OK;
	return fail(errno == EINVAL ? ERR_NOTSUP : ERR_CLOSED);
}

enum err revive_mount(struct mount *m)
{
	enum err e = tell_kernel(m, NOTIFY_INC_EPOCH);

	/* A release that is repeated must not meet another's number. */
	m->open.last = ledger_head(m->ledger)->last_number;
	if (!e)
		e = nodes_revive(m->nodes, &m->open);
	if (!e)
		e = listing_revive(m);
	if (!e && m->poke)
		e = poke_revive(m->poke);
	return e ? e : tell_kernel(m, NOTIFY_RESEND);
}
