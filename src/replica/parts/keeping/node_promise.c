// SPDX-License-Identifier: MIT
/*
 * node_promise.c - when this device promises as a keeper, and what
 *
 * When the download has nothing left, the keeper promises the applied bundles, except the files
 * that nobody could supply.  While a download lasts longer than a second, or files are postponed,
 * it repeats that base with an interim part (codec/interim.h).
 *
 * I1  A promise is made only while the tree is exactly that of the applied bundles.
 * I2  An interim part is made only while every file that may be missing is in the backlog.
 * I3  An interim part never replaces a published base that still counts.
 */
#include "replica/parts/keeping/node_promise.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/keeping_impl.h"
#include "replica/parts/keeping/node_complete.h"

void node_promise_fini(struct node *n)
{
	vector_unref(n->keep->promise.last.through);
	vector_unref(n->keep->promise.applied);
}

void node_promise_load(struct node *n)
{
	struct ack_promise last = node_complete_promise(n);

	/* After a crash, the stored promise may be older than a keep rule in the journal. */
	if (!keepers_own_has_terms(n->keepers, &last)) {
		vector_unref(last.through);
		last = (struct ack_promise){0};
	}
	node_promise_fini(n);
	n->keep->promise = (struct node_promise){.last = last};
}

void node_promise_renew(struct node *n)
{
	vector_unref(n->keep->promise.applied);
	n->keep->promise.applied = NULL;
}

static uint64_t interim_deadline(const struct node *n)
{
	const struct node_promise *p = &n->keep->promise;
	const struct duty *download = n->keep->duties[DUTY_KEEPS];

	if (!p->interim_usec)
		return UINT64_MAX;
	if (duty_deadline(download) == 0) /* I2 */
		return UINT64_MAX;
	if (n->keep->damaged && !p->is_last_new) /* The base may include the damaged blocks. */
		return UINT64_MAX;
	if (p->applied == log_applied(n->log) &&
	    p->arrivals == backlog_arrivals(duty_backlog(download)))
		return UINT64_MAX;
	return p->interim_usec;
}

uint64_t node_promise_deadline(const struct node *n)
{
	const struct node_promise *p = &n->keep->promise;

	if (!n->keep->keeps)
		return UINT64_MAX;
	if (!log_applied(n->log)) /* There is nothing to promise yet. */
		return UINT64_MAX;
	if (mirror_is_helper(&n->mirror)) /* A helper has no tree, so members check its files. */
		return UINT64_MAX;
	if (outbox_count(n->outbox)) /* I1 */
		return UINT64_MAX;
	const struct duty_state download = duty_state(n->keep->duties[DUTY_KEEPS]);

	if (duty_is_unfinished(n->keep->duties[DUTY_KEEPS]))
		return interim_deadline(n);
	if (p->was_interim || p->applied != log_applied(n->log))
		return 0;
	return p->failed_changes != download.failed_changes ? 0 : UINT64_MAX;
}

static enum err make_base(struct node *n, const struct keepers_interim *interim,
			  struct ack_promise *ret)
{
	const enum err e =
		keepers_promise(n->keepers, duty_failed(n->keep->duties[DUTY_KEEPS]), ret);

	if (!e)
		keepers_end_backlog(n->keepers, interim, ret);
	return e;
}

static enum err make_interim(struct node *n, const struct keepers_interim *interim,
			     struct ack_promise *ret)
{
	const struct ack_promise *last = &n->keep->promise.last;

	assert(duty_deadline(n->keep->duties[DUTY_KEEPS]) != 0); /* I2 */
	if (keepers_own_is_applied(n->keepers, last))
		ret->through = vector_ref(last->through);
	else if (keepers_own_has_terms(n->keepers, stable_newest_promise(n->stable))) /* I3 */
		return ERR_NOTSUP;
	const enum err e = keepers_add_interim(n->keepers, interim, ret);

	if (e)
		vector_unref(ret->through);
	return e;
}

enum err node_promise_tick(struct node *n)
{
	struct node_promise *p = &n->keep->promise;
	const struct duty_state download = duty_state(n->keep->duties[DUTY_KEEPS]);
	const struct keepers_interim interim = {.keeper = &n->config.device.pub,
						.backlog =
							duty_backlog(n->keep->duties[DUTY_KEEPS])};
	const bool is_unfinished = duty_is_unfinished(n->keep->duties[DUTY_KEEPS]);
	const bool is_due = node_promise_deadline(n) <= n->now;
	struct ack_promise promise = {0};

	if (!is_unfinished)
		p->interim_usec = 0;
	else if (is_due || !p->interim_usec)
		p->interim_usec = n->now + BACKLOG_INTERIM_USEC;
	if (!is_due)
		return ERR_OK;
	assert(!outbox_count(n->outbox)); /* I1 */
	const enum err e = is_unfinished ? make_interim(n, &interim, &promise)
					 : make_base(n, &interim, &promise);

	if (e == ERR_NOMEM)
		return e;
	vector_unref(p->applied);
	p->applied = vector_ref(log_applied(n->log));
	p->failed_changes = download.failed_changes;
	p->arrivals = backlog_arrivals(interim.backlog);
	p->was_interim = is_unfinished;
	if (e) /* The previous promise stays. */
		return ERR_OK;
	vector_unref(p->last.through);
	p->last = promise;
	p->is_last_new = true;
	stable_promise(n->stable, &n->step, &promise);
	return node_complete_note(n, DUTY_KEEPS, &promise);
}
