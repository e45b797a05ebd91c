// SPDX-License-Identifier: MIT
/*
 * ack.c - see ack.h
 *
 * Little-endian.
 *	0	4	magic	"PFSA"
 *	4	1	version	1; 2 with a promise
 *	5	32	folder
 *	37	32	device
 *	69	8	t	its clock
 *	77	32	roster	digest of the roster it holds
 *	109		promise	if so: terms 32, bundles 32, vector
 *			held	vector: count u32, then inc u64, seq u64 each
 *			less	count u32, then inc u64, seq u64 each, ascending: entries of held
 *				that it does not acknowledge so far; seq is less, 0 for not at all
 *		64	signature over all before it
 *
 * Mostly nothing is held back, and `less` is empty.
 */
#include "codec/ack.h"

#define ACK_VERSION 1
#define ACK_PROMISE 2 /* as that: it has one */
#define ACK_SHORT 'S' /* the first byte of the short form: then device, t and signature */
#define DEVICE_AT (4 + 1 + 32)

static const uint8_t magic[4] = {'P', 'F', 'S', 'A'};

void ack_fini(struct ack *a)
{
	vector_unref(a->held);
	vector_unref(a->acked);
	vector_unref(a->promise.through);
	a->promise.through = a->held = a->acked = NULL;
}

bool ack_excludes(const struct ack_promise *p, struct inode_id file)
{
	const struct where one = ack_exclusion(file);
	const struct where all = ack_exclusion((struct inode_id){file.inc, 0});

	return vector_get(p->through, one.inc) == one.seq ||
	       vector_get(p->through, all.inc) == all.seq;
}

bool ack_withdraws(const struct ack_promise *p, const struct ack_promise *previous)
{
	if (!p->through || !previous->through)
		return previous->through != NULL;
	for (uint32_t k = 0; k < p->through->count; k++) {
		const struct where at = p->through->at[k];
		if (ack_is_exclusion(at) && vector_get(previous->through, at.inc) != at.seq)
			return true;
	}
	return false;
}

uint64_t ack_promise_tag(const struct ack_promise *p)
{
	return p && p->through ? bytes_get_u64(p->terms.b) | 1 : 0;
}

void ack_promise_get_signature(const struct ack_promise *p, uint8_t ret[SIG_LEN])
{
	memcpy(ret, p->terms.b, HASH_LEN);
	memcpy(ret + HASH_LEN, p->bundles.b, HASH_LEN);
}

void ack_promise_set_signature(struct ack_promise *p, const uint8_t signature[SIG_LEN])
{
	memcpy(p->terms.b, signature, HASH_LEN);
	memcpy(p->bundles.b, signature + HASH_LEN, HASH_LEN);
}

/* The terms include a roster record about the helper, so they name it and the folder. */
static void signed_text(struct wr *w, const struct ack_promise *p)
{
	wr_bytes(w, bytes_text("PFSK"));
	wr_raw(w, p->terms.b, HASH_LEN);
	wr_raw(w, p->bundles.b, HASH_LEN);
	vector_encode(w, p->through);
}

enum err ack_promise_sign(struct ack_promise *p, const struct sign_pair *by)
{
	uint8_t signature[SIG_LEN];
	struct wr text = {0};

	signed_text(&text, p);
	const enum err e = text.bad ? fail(ERR_NOMEM) : ERR_OK;

	if (!e) {
		sign_make(by, wr_view(&text), signature);
		ack_promise_set_signature(p, signature);
	}
	wr_fini(&text);
	return e;
}

bool ack_promise_verify(const struct ack_promise *p, const struct hash *terms,
			const struct hash *bundles, const struct device_id *by)
{
	uint8_t signature[SIG_LEN];
	struct wr text = {0};

	signed_text(&text, &(struct ack_promise){*terms, *bundles, p->through});
	ack_promise_get_signature(p, signature);
	const bool is_valid = !text.bad && sign_ok(by, wr_view(&text), signature);

	wr_fini(&text);
	return is_valid;
}

/* The entries of held that acked does not reach. */
static void less_encode(struct wr *w, const struct ack *a)
{
	uint32_t count = 0;

	for (uint32_t k = 0; a->held && k < a->held->count; k++)
		count += vector_get(a->acked, a->held->at[k].inc) < a->held->at[k].seq;
	wr_u32(w, count);
	for (uint32_t k = 0; a->held && k < a->held->count; k++) {
		struct where at = a->held->at[k];
		uint64_t seq = vector_get(a->acked, at.inc);
		if (seq >= at.seq)
			continue;
		wr_u64(w, at.inc);
		wr_u64(w, seq);
	}
}

static void body_encode(struct wr *w, const struct ack *a)
{
	wr_raw(w, magic, sizeof(magic));
	wr_u8(w, a->promise.through ? ACK_PROMISE : ACK_VERSION);
	wr_raw(w, a->folder.b, sizeof(a->folder.b));
	wr_raw(w, a->device.b, sizeof(a->device.b));
	wr_u64(w, a->t);
	wr_raw(w, a->roster.b, HASH_LEN);
	if (a->promise.through) {
		wr_raw(w, a->promise.terms.b, HASH_LEN);
		wr_raw(w, a->promise.bundles.b, HASH_LEN);
		vector_encode(w, a->promise.through);
	}
	vector_encode(w, a->held);
	less_encode(w, a);
}

void ack_encode(struct wr *w, const struct ack *a, const struct sign_pair *by)
{
	size_t start = w->len;
	uint8_t sig[SIG_LEN];

	assert(device_equal(&a->device, &by->pub));
	assert(vector_covers(a->held, a->acked));
	body_encode(w, a);
	if (w->bad)
		return;
	sign_make(by, (struct bytes){w->at + start, w->len - start}, sig);
	wr_raw(w, sig, sizeof(sig));
}

static enum err less_decode(struct rd *r, struct ack *a)
{
	uint32_t count = rd_u32(r), at = 0, n = 0;
	const struct vector *all = a->held;
	struct vector *v;

	if (r->bad || count > all->count || rd_left(r) != (size_t)count * sizeof(struct where))
		return fail(ERR_MALFORMED);
	v = vector_new(all->at, all->count);
	if (!v)
		return fail(ERR_NOMEM);
	a->acked = v;
	for (uint32_t k = 0; k < count; k++) {
		struct where less = {rd_u64(r), 0};
		less.seq = rd_u64(r);
		while (at < all->count && all->at[at].inc < less.inc)
			v->at[n++] = all->at[at++];
		if (at == all->count || all->at[at].inc != less.inc || less.seq >= all->at[at].seq)
			return fail(ERR_MALFORMED); /* unknown, out of order, or not less */
		at++;
		if (less.seq)
			v->at[n++] = less;
	}
	while (at < all->count)
		v->at[n++] = all->at[at++];
	v->count = n;
	return ERR_OK;
}

static enum err head_decode(struct rd *r, struct ack *a)
{
	const uint8_t *mark = rd_span(r, sizeof(magic));
	uint8_t version = rd_u8(r);

	if (!mark || memcmp(mark, magic, sizeof(magic)) != 0)
		return fail(ERR_MALFORMED);
	if (!r->bad && version != ACK_VERSION && version != ACK_PROMISE)
		return fail(ERR_VERSION);
	rd_copy(r, a->folder.b, sizeof(a->folder.b));
	rd_copy(r, a->device.b, sizeof(a->device.b));
	a->t = rd_u64(r);
	rd_copy(r, a->roster.b, HASH_LEN);
	if (r->bad || version != ACK_PROMISE)
		return r->bad ? fail(ERR_MALFORMED) : ERR_OK;
	struct vector *through;
	rd_copy(r, a->promise.terms.b, HASH_LEN);
	rd_copy(r, a->promise.bundles.b, HASH_LEN);
	enum err e = vector_decode(r, &through);
	a->promise.through = e ? NULL : through;
	return e;
}

enum err ack_decode(struct bytes from, struct ack *ret)
{
	struct ack a;

	memset(&a, 0, sizeof(a));
	if (from.len < SIG_LEN || from.len > ACK_BYTES_MAX)
		return fail(ERR_MALFORMED);
	struct rd r = rd_of((struct bytes){from.at, from.len - SIG_LEN});
	enum err e = head_decode(&r, &a);
	if (!e)
		e = vector_decode(&r, &a.held);
	if (!e)
		e = less_decode(&r, &a);
	if (e) {
		ack_fini(&a);
		return e;
	}
	*ret = a;
	return ERR_OK;
}

bool ack_verify(struct bytes whole, const struct ack *a)
{
	if (whole.len < SIG_LEN)
		return false;
	return sign_ok(&a->device, (struct bytes){whole.at, whole.len - SIG_LEN},
		       whole.at + whole.len - SIG_LEN);
}

/* ---- the short form ---- */

void ack_expand(struct wr *w, const struct ack_short *a, const struct ack_context *context)
{
	struct ack whole = {.folder = *context->folder,
			    .device = a->device,
			    .t = a->t,
			    .roster = *context->roster,
			    .held = vector_ref(context->held),
			    .acked = vector_ref(context->held)};

	body_encode(w, &whole);
	wr_raw(w, a->sig, SIG_LEN);
	ack_fini(&whole);
}

bool ack_abridge(struct wr *w, struct bytes whole, const struct ack_context *context)
{
	struct ack_short a;
	struct wr again = {0};

	assert(whole.len >= ACK_HEAD_BYTES + SIG_LEN);
	memcpy(a.device.b, whole.at + DEVICE_AT, sizeof(a.device.b));
	a.t = bytes_get_u64(whole.at + DEVICE_AT + sizeof(a.device.b));
	memcpy(a.sig, whole.at + whole.len - SIG_LEN, SIG_LEN);
	ack_expand(&again, &a, context);
	const bool fits = !again.bad && bytes_equal(wr_view(&again), whole);

	wr_fini(&again);
	if (!fits)
		return false;
	wr_u8(w, ACK_SHORT);
	wr_raw(w, a.device.b, sizeof(a.device.b));
	wr_u64(w, a.t);
	wr_raw(w, a.sig, SIG_LEN);
	return !w->bad;
}

bool ack_decode_short(struct bytes from, struct ack_short *ret)
{
	struct rd r = rd_of(from);

	if (from.len != ACK_SHORT_BYTES || rd_u8(&r) != ACK_SHORT)
		return false;
	rd_copy(&r, ret->device.b, sizeof(ret->device.b));
	ret->t = rd_u64(&r);
	rd_copy(&r, ret->sig, SIG_LEN);
	return true;
}

bool ack_author(struct bytes from, struct device_id *ret)
{
	if (from.len < ACK_SHORT_BYTES)
		return false;
	memcpy(ret->b, from.at + (from.at[0] == ACK_SHORT ? 1 : DEVICE_AT), sizeof(ret->b));
	return true;
}
