// SPDX-License-Identifier: MIT
/* order.c - the oracle's check of publication order: see order.h */
#include "order.h"
#include "replica/content/content_impl.h"
#include "replica/node_impl.h"
#include "replica/oplog/outbox_impl.h"

static void note_close(struct order_check *order, struct node *n, const struct event *ev)
{
	const struct file *f = content_file(n->content, ev->file.file);
	const struct work *w = !f || f->writers ? NULL : f->active ? f->active : f->sealing;
	uint64_t op, clock;

	if (!w || order->count == ORDER_CLOSES_MAX)
		return;
	outbox_clock(n->outbox, &op, &clock);
	order->closes[order->count++] = (struct order_close){
		.inode = f->inode, .draft = w->no, .clock = clock, .journal_at = ev->journal_at};
}

/* Return the file that has the closed draft, or NULL.  After a restart, a later draft can get the
 * number of one that has been ingested. */
static const struct file *file_of(struct content *c, const struct order_close *close)
{
	const struct file *f = content_file_of_work(c, close->draft);

	if (!f)
		return NULL;
	const struct work *w = f->active && f->active->no == close->draft ? f->active : f->sealing;

	return w->journal_at <= close->journal_at ? f : NULL;
}

static bool is_stuck(const struct file *f)
{
	if (content_is_withheld(f) && !f->writers) /* It waits on purpose, as a barrier. */
		return false;
	return (f->active && (f->writers || !f->sealing)) ||
	       (f->sealing && (f->writers || f->sealing->retry_usec || f->sealing->lacks));
}

/* Return whether a pending operation, such as a rename, joins the inode to another one. */
static bool is_joined(const struct outbox *o, struct inode_id inode)
{
	for (uint32_t k = 0; k < o->count; k++) {
		const struct item *i = &o->items[k], *before = k ? i - 1 : i;
		if (!inode_none(i->origin) &&
		    (inode_equal(i->inode, inode) || inode_equal(i->origin, inode)))
			return true;
		if (before->group == i->group &&
		    inode_equal(before->inode, inode) != inode_equal(i->inode, inode))
			return true;
	}
	return false;
}

/* A version cannot be placed before the promotion of a conflict copy that it may refer to. */
static bool follows_promotion(const struct outbox *o, const struct order_close *close)
{
	for (uint32_t k = 0; k < o->count; k++)
		if (inode_equal(o->items[k].origin, close->inode) && o->items[k].t > close->clock &&
		    o->items[k].t < close->version)
			return true;
	return false;
}

static bool is_excused(struct node *n, const struct order_close *close)
{
	struct content *c = n->content;
	const struct file *own = file_of(c, close);

	if ((own && own->sealing && own->sealing->beside) || follows_promotion(n->outbox, close))
		return true;
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		/* A committed version does not depend on what is written on top of it. */
		if (f == own && f->sealing && f->sealing->no == close->draft &&
		    !f->sealing->retry_usec && !f->sealing->lacks)
			continue;
		if (inode_equal(f->inode, close->inode)
			    ? is_stuck(f) || (own && f != own && f->active)
			    : is_joined(n->outbox, close->inode))
			return true;
	}
	return false;
}

/* Return whether the close has records that are neither published nor in the current bundle. */
static bool is_pending(struct node *n, struct order_close *close, bool count_taken)
{
	const struct file *f = file_of(n->content, close);
	const struct outbox *o = n->outbox;

	if (f && f->sealing && f->sealing->no == close->draft)
		close->version = f->sealing->at.t;
	if (f)
		return true;
	for (uint32_t k = 0; k < o->count; k++) {
		const struct item *i = &o->items[k];
		if ((count_taken || !i->taken) && inode_equal(i->inode, close->inode) &&
		    (i->t <= close->clock || i->t == close->version))
			return true;
	}
	return false;
}

/* A version of a file that was closed earlier may have a later clock, so positions are compared. */
static bool is_overtaken(const struct outbox *o, const struct order_close *close)
{
	for (uint32_t k = 0; k < o->count; k++)
		if (o->items[k].taken && item_position(&o->items[k]) > close->clock)
			return true;
	return false;
}

bool order_step(struct order_check *order, struct node *n, const struct event *ev,
		const struct actions *acts, bool disk_full)
{
	bool publishes = false;
	uint32_t kept = 0;

	if (ev->kind == EV_RELEASE && ev->file.write)
		note_close(order, n, ev);
	for (uint32_t k = 0; k < acts->count; k++)
		publishes |= acts->at[k].kind == ACT_BUNDLE;
	for (uint32_t k = 0; k < order->count && !disk_full; k++) {
		struct order_close *close = &order->closes[k];
		if (ev->kind == EV_START && close->journal_at >= ev->journal_at)
			continue; /* a power failure has undone it */
		if (!is_pending(n, close, true) || is_excused(n, close))
			continue;
		if (publishes && is_pending(n, close, false) && is_overtaken(n->outbox, close))
			return false;
		order->closes[kept++] = *close;
	}
	order->count = kept;
	return true;
}
