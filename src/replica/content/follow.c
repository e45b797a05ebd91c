// SPDX-License-Identifier: MIT
/*
 * follow.c - grow a read-only handle when a newer version only extends its own: see follow.h
 *
 * A file keeps its target until it has reached it, even if newer versions arrive.  Otherwise a file
 * that grows quickly would never be caught up with.
 */
#include "replica/content/follow.h"
#include "replica/content/content_impl.h"

#define WINDOW_BYTES (8u << 20) /* looked at, and fetched, at a time */
#define WINDOW_PIECES 64

struct follow {
	struct dot base; /* the file's version when the target was chosen */
	struct dot version; /* the target */
	uint8_t manifest[MANIFEST_BYTES_MAX];
	size_t manifest_len;
	bool verified; /* it begins with the bytes of the base */
	bool failed; /* a block could not be fetched */
	uint64_t fetched; /* the added bytes before this offset are here */
	/* scratch space for fetch_window() */
	struct piece pieces[WINDOW_PIECES];
	struct missing missing[WINDOW_PIECES];
};

struct bytes follow_target(const struct follow *state)
{
	return (struct bytes){state->manifest, state->manifest_len};
}

static void drop_target(struct file *f)
{
	free(f->follow);
	f->follow = NULL;
}

static bool may_grow(const struct file *f)
{
	return f->stale && f->opens && !f->writers && !f->active && !f->sealing;
}

/* Return whether the visible version of f's inode is longer than f, and get its attributes. */
static bool is_behind(struct content *c, const struct file *f, struct view_attr *ret)
{
	return !view_stat(c->k.view, f->inode, ret) &&
	       manifest_size(ret->content) > content_size(f);
}

static void wake(struct step *s, const struct file *f)
{
	struct action *a = step_act(s, ACT_NEW_DATA);

	if (!a)
		return;
	a->file.inode = f->inode;
	a->file.file = f->no;
}

void follow_changed(struct content *c, struct step *s, struct inode_id inode)
{
	struct view_attr a;

	for (const struct file *f = *content_bucket(c, inode); f; f = f->next_by_inode)
		if (inode_equal(f->inode, inode) && may_grow(f) && is_behind(c, f, &a))
			wake(s, f);
}

void follow_settled(struct content *c, struct step *s, uint64_t file, enum err err)
{
	const struct file *f = content_file(c, file);

	if (!f || !f->follow)
		return;
	f->follow->failed |= err != ERR_OK;
	wake(s, f);
}

static enum err choose_target(struct content *c, struct file *f)
{
	struct view_attr a;

	if (!is_behind(c, f, &a) || dot_compare(a.version, f->differs) == 0)
		return ERR_OK;
	if (a.content.len > MANIFEST_BYTES_MAX)
		return fail(ERR_DAMAGED);
	f->follow = calloc(1, sizeof(*f->follow));
	if (!f->follow)
		return fail(ERR_NOMEM);
	f->follow->base = f->version;
	f->follow->version = a.version;
	f->follow->fetched = content_size(f);
	memcpy(f->follow->manifest, a.content.at, a.content.len);
	f->follow->manifest_len = a.content.len;
	return ERR_OK;
}

static void reject_target(struct file *f)
{
	f->differs = f->follow->version;
	drop_target(f);
}

/* Request a block.  Return ERR_AGAIN if that succeeded. */
static enum err want(struct content *c, const struct file *f, const struct missing *block)
{
	const enum err e =
		fetch_want(c->k.fetch, block, FETCH_AHEAD, (struct waiter){WAITER_FOLLOW, f->no});

	return e ? e : ERR_AGAIN;
}

/* Advance *off towards end over bytes that are here.  ERR_AGAIN: blocks were requested instead. */
static enum err fetch_window(struct content *c, const struct file *f, const struct manifest *m,
			     uint64_t *off, uint64_t end)
{
	struct missing *missing = f->follow->missing;
	struct sink sink = {.pieces = f->follow->pieces,
			    .max = WINDOW_PIECES,
			    .missing = missing,
			    .missing_max = WINDOW_PIECES,
			    .stream = fetch_stream(c->k.fetch)};
	enum err e = mapping_range(c->k.kv, m, *off, MIN(end - *off, WINDOW_BYTES), &sink);

	for (uint32_t k = 0; k < sink.missing_count && (!e || e == ERR_AGAIN); k++)
		e = want(c, f, &missing[k]);
	if (!e)
		*off += sink.len;
	return e;
}

/* Fetch the bytes that the manifests cannot compare, and ask the caller to compare them. */
static enum err prepare_comparison(struct content *c, struct file *f, const struct manifest *target,
				   struct event *ev)
{
	struct manifest base = {.is_inline = true};
	struct missing node;
	uint64_t from;

	if (f->manifest.len && manifest_decode(wr_view(&f->manifest), &base))
		return fail(ERR_DAMAGED);
	struct streambuf *stream = fetch_stream(c->k.fetch);
	enum err e = mapping_shared_prefix(stream ? streambuf_index(stream) : c->k.kv, &base,
					   target, &from, &node);
	if (e)
		return e == ERR_AGAIN ? want(c, f, &node) : e;
	if (base.size - from > FOLLOW_COMPARE_MAX) {
		reject_target(f);
		return ERR_OK;
	}
	f->follow->verified = from == base.size;
	if (f->follow->verified)
		return ERR_OK;
	uint64_t old_end = from, new_end = from;
	e = fetch_window(c, f, &base, &old_end, base.size);
	const enum err e2 = fetch_window(c, f, target, &new_end, base.size);
	if (e || e2)
		return e ? e : e2;
	const struct past_version version = {.inode = f->inode,
					     .dot = f->follow->version,
					     .content = f->follow->manifest,
					     .content_len = f->follow->manifest_len};
	ev->follow.next = FOLLOW_COMPARE;
	ev->follow.from = from;
	return content_open_version(c, &version, &ev->follow.target);
}

/* Take the next step towards the target. */
static enum err approach(struct content *c, struct file *f, struct event *ev)
{
	struct follow *state = f->follow;
	const struct bytes manifest = {state->manifest, state->manifest_len};
	struct manifest target;

	if (state->failed)
		return fail(ERR_UNREACHABLE);
	if (manifest_decode(manifest, &target))
		return fail(ERR_DAMAGED);
	if (!state->verified)
		return prepare_comparison(c, f, &target, ev);
	const uint64_t end = MIN(target.size, content_size(f) + FOLLOW_FETCH_MAX);
	if (state->fetched < end)
		return fetch_window(c, f, &target, &state->fetched, end);
	if (ev->follow.what != FOLLOW_GROW) {
		ev->follow.next = FOLLOW_GROW;
		return ERR_OK;
	}
	const enum err e = content_file_base(f, manifest, state->version);
	drop_target(f);
	return e;
}

enum err follow_step(struct content *c, struct event *ev)
{
	struct file *f = content_file(c, ev->follow.file);

	if (!f)
		return fail(ERR_STALE);
	if (f->follow && (!may_grow(f) || dot_compare(f->follow->base, f->version) != 0))
		drop_target(f);
	if (f->follow && ev->follow.what == FOLLOW_SAME)
		f->follow->verified = true;
	if (f->follow && ev->follow.what == FOLLOW_DIFFERENT)
		reject_target(f);
	const bool chooses = !f->follow && may_grow(f) && ev->follow.what != FOLLOW_GROW;
	enum err e = chooses ? choose_target(c, f) : ERR_OK;
	ev->follow.size = content_size(f);
	ev->follow.next = f->follow ? FOLLOW_LOOK : FOLLOW_WAIT;
	if (!e && f->follow)
		e = approach(c, f, ev);
	if (e == ERR_AGAIN) {
		ev->follow.next = FOLLOW_WAIT;
		return ERR_OK;
	}
	if (e)
		drop_target(f);
	return e;
}
