// SPDX-License-Identifier: MIT
/* checkpoint_job.c - make, verify or try one checkpoint, a slice in each tick */
#include "replica/parts/agree/checkpoint_job.h"
#include "replica/parts/agree/agenda.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/agree/node_trigger.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"

void checkpoint_job_cancel(struct node_checkpoint *c)
{
	maker_free(c->job);
	c->job = NULL;
}

bool checkpoint_job_may_begin(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	if (c->rest_usec > n->now)
		agenda_schedule(c, c->rest_usec);
	else if (n->rebuild || generations_is_claimed(n->generations))
		agenda_schedule(c, n->now + RECHECK_USEC);
	else
		return true;
	return false;
}

struct scratch_config checkpoint_job_scratch(struct node *n)
{
	return (struct scratch_config){.generations = n->generations,
				       .checkpoints = n->checkpoints,
				       .io = &n->config.io,
				       .folder = &n->config.folder,
				       .live = n->log,
				       .from = node_base_get(n),
				       .is_blind = !node_roster_has_keys(n)};
}

enum err checkpoint_job_begin(struct node *n, const struct maker_config *config)
{
	n->checkpoint->job = maker_new(config);
	node_checkpoint_wake(n);
	return n->checkpoint->job ? ERR_OK : fail(ERR_NOMEM);
}

enum err checkpoint_job_check(struct node *n, const struct checkpoint *x, enum maker_job job)
{
	agenda_set_activity(n->checkpoint, CHECKPOINT_VERIFYING);
	if (!checkpoint_job_may_begin(n))
		return ERR_OK;
	const enum err e =
		job == MAKER_VERIFY ? log_base_watch(n->log, x->id.number, x->head.seen) : ERR_OK;

	return e ? e
		 : checkpoint_job_begin(n,
					&(struct maker_config){.job = job,
							       .scratch = checkpoint_job_scratch(n),
							       .subject = x});
}

enum err checkpoint_job_object(struct node *n, const struct checkpoint *x)
{
	const struct roster_member *author = roster_find(n->roster, &x->head.author);

	step_report(&n->step, true,
		    "the checkpoint that %s has made does not match this computer's changes, so it "
		    "is not used. Run peerfs fsck on both computers",
		    author ? author->name : "an admin");
	agenda_shun(n, &x->id, REMAKE_USEC);
	return agenda_issue(n, &x->id, VERDICT_MISMATCH);
}

static enum err on_job_failed(struct node *n, const struct maker_config *job, enum err e)
{
	struct node_checkpoint *c = n->checkpoint;

	if (e == ERR_NOMEM || e == ERR_IO)
		return e;
	if (e == ERR_STALE)
		return ERR_OK;
	if (e == ERR_MALFORMED && job->job != MAKER_MAKE)
		return checkpoint_job_object(n, job->subject);
	c->rest_usec = n->now + (e == ERR_NOENT ? RECHECK_USEC * 10 : RETRY_USEC * 10);
	if (e == ERR_NOENT) /* a key has not arrived yet */
		return ERR_OK;
	step_report(&n->step, true,
		    "cannot %s a checkpoint: %s. To check the store, run: peerfs fsck",
		    job->job == MAKER_MAKE ? "make" : "verify", err_text(e));
	node_trigger_cancel(&c->trigger);
	return ERR_OK;
}

static enum err on_job_done(struct node *n, const struct maker_config *job)
{
	struct node_checkpoint *c = n->checkpoint;

	c->tried = job->subject->id;
	if (job->job == MAKER_TRY)
		return ERR_OK;
	const enum err e = maker_found_late(c->job) ? log_base_watch(n->log, 0, NULL) : ERR_OK;

	return e ? e
		 : agenda_issue(n, &job->subject->id,
				job->job == MAKER_MAKE ? VERDICT_PROPOSED : VERDICT_APPROVED);
}

enum err checkpoint_job_run(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	enum err e = maker_step(c->job, &n->step);

	if (e == ERR_AGAIN) {
		agenda_schedule(c, n->now + SLICE_USEC);
		return ERR_OK;
	}
	e = e ? on_job_failed(n, maker_config(c->job), e) : on_job_done(n, maker_config(c->job));
	checkpoint_job_cancel(c);
	return e;
}

void checkpoint_job_rest(struct node_checkpoint *c, uint64_t until_usec)
{
	c->rest_usec = until_usec;
}
