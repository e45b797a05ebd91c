// SPDX-License-Identifier: MIT
/*
 * keepers.c - see keepers.h
 *
 * I1  each entry is a member that can write, and has said yes of something
 * I2  what a device said before it was put out, made a reader or let in again, is void
 */
#include "replica/retention/keepers.h"
#include "base/map.h"
#include "base/room.h"

struct keeper {
	struct device_id device;
	struct map *words; /* inode, big-endian -> enum holding_word u8 */
	uint32_t yes, no; /* so many */
	struct hash said, terms;
	/* The last promise that was checked, and what was applied then.  All three are owned. */
	const struct vector *checked, *checked_at;
	const struct vector *through; /* its bundles, without the exclusions */
	struct hash bundles; /* which those are here */
	bool applied; /* they are applied here */
};
struct keepers {
	struct keepers_config c;
	struct keeper *at;
	uint32_t count, room, wanted;
	struct hash own, all; /* of what has been said */
};

struct keepers *keepers_new(const struct keepers_config *c)
{
	struct keepers *k = calloc(1, sizeof(*k));

	if (!k)
		return NULL;
	k->c = *c;
	k->wanted = 1;
	return k;
}

static void drop(struct keepers *k, struct keeper *one)
{
	map_free(one->words);
	vector_unref(one->checked);
	vector_unref(one->checked_at);
	vector_unref(one->through);
	*one = k->at[--k->count];
}

void keepers_free(struct keepers *k)
{
	if (!k)
		return;
	while (k->count)
		drop(k, k->at);
	free(k->at);
	free(k);
}

static struct keeper *find(const struct keepers *k, const struct device_id *d)
{
	for (uint32_t n = 0; n < k->count; n++)
		if (memcmp(&k->at[n].device, d, sizeof(*d)) == 0)
			return &k->at[n];
	return NULL;
}

static enum holding_word word_of(void *keeper, struct inode_id id)
{
	const struct keeper *one = keeper;
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	return map_get(one->words, ids_key(key, id), &value) ? (enum holding_word)value.at[0]
							     : HOLDING_SILENT;
}

/* ---- the roster ---- */

static void mix(struct hash *sum, const struct hash *more)
{
	const struct bytes parts[] = {BYTES_OF(sum->b), BYTES_OF(more->b)};

	hash_blake_all(parts, ARRAY_LEN(parts), sum);
}

static enum err take_word(struct keepers *k, const struct member_record *m, const struct hash *hash)
{
	struct keeper *one = find(k, &m->subject);
	const uint8_t word = m->keeps ? HOLDING_YES : HOLDING_NO;
	uint8_t key[INODE_ID_LEN];

	if (!one) {
		struct keeper *p = room_for_one(k->at, k->count, &k->room, sizeof(*p));
		struct map *words = p ? map_new() : NULL;
		k->at = p ? p : k->at;
		if (!words)
			return fail(ERR_NOMEM);
		one = &k->at[k->count++];
		*one = (struct keeper){.device = m->subject, .words = words};
	}
	if (inode_equal(m->inode, INODE_ROOT)) { /* it ends all words before it */
		map_free(one->words);
		one->words = map_new();
		one->yes = one->no = 0;
	}
	if (!one->words) {
		drop(k, one);
		return fail(ERR_NOMEM);
	}
	const enum holding_word was = word_of(one, m->inode);
	one->yes += (uint32_t)(word == HOLDING_YES) - (was == HOLDING_YES);
	one->no += (uint32_t)(word == HOLDING_NO) - (was == HOLDING_NO);
	mix(&one->said, hash);
	return map_put(one->words, ids_key(key, m->inode), (struct bytes){&word, 1});
}

enum err keepers_read(struct keepers *k, enum keepers_news *ret)
{
	struct hash stops = {{0}}, all = {{0}}, own = {{0}}, hash;
	const struct member_record *m;
	enum err e = ERR_OK;

	while (k->count)
		drop(k, k->at);
	k->wanted = 1;
	for (uint32_t n = 0; !e && (m = roster_next_said(k->c.roster, &n, &hash));) {
		const bool ends = m->kind == MEMBER_ADD || m->kind == MEMBER_REMOVE ||
				  m->kind == MEMBER_RETIRE ||
				  (m->kind == MEMBER_ROLE && m->role < ROLE_WRITER);
		struct keeper *gone = ends ? find(k, &m->subject) : NULL;
		if (gone) /* I2 */
			drop(k, gone);
		if (m->kind == MEMBER_COPIES)
			k->wanted = m->copies;
		if (m->kind == MEMBER_KEEP)
			e = take_word(k, m, &hash);
		if (gone || (m->kind == MEMBER_KEEP && !m->keeps))
			mix(&stops, &hash);
		if (gone || m->kind == MEMBER_KEEP || m->kind == MEMBER_COPIES)
			mix(&all, &hash);
	}
	for (uint32_t n = k->count; n-- > 0;) {
		struct keeper *one = &k->at[n];
		one->terms = one->said;
		mix(&one->terms, &stops);
		if (!one->yes || roster_role(k->c.roster, &one->device) < ROLE_WRITER) /* I1 */
			drop(k, one);
		else if (memcmp(&one->device, k->c.self, sizeof(one->device)) == 0)
			own = one->said;
	}
	*ret = memcmp(&own, &k->own, sizeof(own)) != 0   ? KEEPERS_OWN
	       : memcmp(&all, &k->all, sizeof(all)) != 0 ? KEEPERS_OTHERS
							 : KEEPERS_SAME;
	k->own = own;
	k->all = all;
	return e;
}

uint32_t keepers_wanted(const struct keepers *k)
{
	return k->wanted;
}

uint32_t keepers_others(const struct keepers *k)
{
	return k->count - (find(k, k->c.self) != NULL);
}

static struct holding_rule rule_of(struct keeper *one)
{
	const bool all = !one->no && word_of(one, INODE_ROOT) == HOLDING_YES;

	return (struct holding_rule){all ? NULL : word_of, one};
}

bool keepers_rule(struct keepers *k, const struct device_id *d, struct holding_rule *ret)
{
	struct keeper *one = find(k, d);

	if (one)
		*ret = rule_of(one);
	return one;
}

bool keepers_own_next(struct keepers *k, bool yes, struct inode_id *id)
{
	const struct keeper *own = find(k, k->c.self);
	uint8_t key[INODE_ID_LEN];
	struct bytes at, value;

	while (own && map_next(own->words, ids_key(key, *id), true, &at, &value)) {
		*id = (struct inode_id){bytes_get_be64(at.at), bytes_get_be64(at.at + 8)};
		if ((value.at[0] == HOLDING_YES) == yes)
			return true;
	}
	return false;
}

/* ---- promises ---- */

/* Which bundles a vector means: a log may have forked, and one side not know of it yet. */
static struct hash bundles_of(struct log *l, const struct vector *vec)
{
	struct hash sum = {{0}};

	for (uint32_t n = 0; vec && n < vec->count; n++) {
		struct bundle_tag tag = {{0}};
		uint8_t entry[INODE_ID_LEN];
		struct bytes parts[] = {BYTES_OF(sum.b), BYTES_OF(tag.b)};

		if (vec->at[n].seq & ACK_EXCLUDES)
			parts[1] =
				ids_key(entry, (struct inode_id){vec->at[n].inc, vec->at[n].seq});
		else
			tag = log_tag(l, vec->at[n]);
		hash_blake_all(parts, ARRAY_LEN(parts), &sum);
	}
	return sum;
}

/* Compare a promise with the bundles that are applied here.  Returns false without memory. */
static bool check_promise(struct keepers *k, struct keeper *one, const struct ack_promise *p)
{
	const struct vector *applied = log_applied(k->c.log);

	if (one->checked == p->through && one->checked_at == applied)
		return true;
	struct vector *through = vector_new(p->through->at, p->through->count);
	if (!through)
		return false;
	through->count = 0;
	for (uint32_t n = 0; n < p->through->count; n++)
		if (!(p->through->at[n].seq & ACK_EXCLUDES))
			through->at[through->count++] = p->through->at[n];
	vector_unref(one->checked);
	vector_unref(one->checked_at);
	vector_unref(one->through);
	one->checked = vector_ref(p->through);
	one->checked_at = vector_ref(applied);
	one->through = through;
	one->applied = vector_covers(applied, through);
	if (one->applied)
		one->bundles = bundles_of(k->c.log, p->through);
	return true;
}

/* Return another keeper's promise if it counts, or NULL.  one->through then has its bundles. */
static const struct ack_promise *promised(struct keepers *k, struct keeper *one)
{
	const struct ack_promise *p = stable_promise_of(k->c.stable, &one->device);

	if (!p || memcmp(&p->terms, &one->terms, sizeof(p->terms)) != 0 ||
	    memcmp(&one->device, k->c.self, sizeof(one->device)) == 0 ||
	    !check_promise(k, one, p) || !one->applied)
		return NULL;
	return memcmp(&one->bundles, &p->bundles, sizeof(p->bundles)) == 0 ? p : NULL;
}

static bool holds(struct keepers *k, struct keeper *one, struct inode_id id, enum keepers_hold how)
{
	const struct holding_rule rule = rule_of(one);
	const struct ack_promise *p = how == KEEPERS_HAS ? promised(k, one) : NULL;

	if (how == KEEPERS_HAS)
		return p && !ack_excludes(p, id) &&
		       holding_was_under(k->c.view, id, &rule, one->through);
	return memcmp(&one->device, k->c.self, sizeof(one->device)) != 0 &&
	       holding_is_under(k->c.view, id, &rule);
}

enum keepers_hold keepers_holds(struct keepers *k, const struct device_id *d, struct inode_id id)
{
	struct keeper *one = find(k, d);

	if (!one || !holds(k, one, id, KEEPERS_SHALL))
		return KEEPERS_NOT;
	return holds(k, one, id, KEEPERS_HAS) ? KEEPERS_HAS : KEEPERS_SHALL;
}

uint32_t keepers_count(struct keepers *k, struct inode_id id, enum keepers_hold least)
{
	uint32_t count = 0;

	for (uint32_t n = 0; n < k->count; n++)
		count += holds(k, &k->at[n], id, least);
	return count;
}

uint32_t keepers_current(struct keepers *k, bool of_all)
{
	const struct vector *applied = log_applied(k->c.log);
	uint32_t count = 0;

	for (struct keeper *one = k->at; one && one < k->at + k->count; one++) {
		if ((of_all && rule_of(one).of) || one == find(k, k->c.self))
			continue;
		const struct ack_promise *p = promised(k, one);
		count += !applied || (p && vector_covers(one->through, applied) &&
				      (!of_all || one->through->count == p->through->count));
	}
	return count;
}

uint32_t keepers_with_all(struct keepers *k, const struct vector *bundles)
{
	uint32_t count = 0;

	for (uint32_t n = 0; n < k->count; n++) {
		struct keeper *one = &k->at[n];
		const struct ack_promise *p = rule_of(one).of ? NULL : promised(k, one);

		count += p && one->through->count == p->through->count &&
			 vector_covers(one->through, bundles);
	}
	return count;
}

bool keepers_misses(struct keepers *k, const struct device_id *d, struct inode_id file)
{
	struct keeper *one = find(k, d);
	const struct ack_promise *p = one ? promised(k, one) : NULL;
	const struct where entry = ack_exclusion(file);

	if (!p || vector_get(p->through, entry.inc) != entry.seq)
		return false;
	const struct holding_rule rule = rule_of(one);
	return holding_was_under(k->c.view, file, &rule, one->through);
}

bool keepers_next_missed(struct keepers *k, const struct device_id *d, uint32_t *position,
			 struct inode_id *ret)
{
	const struct ack_promise *p = stable_promise_of(k->c.stable, d);

	while (p && *position < p->through->count) {
		const struct where entry = p->through->at[(*position)++];
		if (!(entry.seq & ACK_EXCLUDES))
			continue;
		/* The flag hides the top bit of op, which only a derived id can have. */
		const uint64_t ops[] = {entry.seq & ~ACK_EXCLUDES, entry.seq};
		for (size_t n = 0; n < ARRAY_LEN(ops); n++) {
			*ret = (struct inode_id){~(entry.inc - ops[n]), ops[n]};
			if (keepers_misses(k, d, *ret))
				return true;
		}
	}
	return false;
}

static int entry_compare(const void *a, const void *b)
{
	return u64_compare(((const struct where *)a)->inc, ((const struct where *)b)->inc);
}

/* Append an exclusion for each failed file, or for each writer id if they are too many. */
static enum err add_exclusions(struct wr *entries, const struct duty *download, uint32_t room)
{
	const bool by_writer = duty_state(download).failed > room;

	for (struct inode_id id = {0, 0}; duty_next_failed(download, &id); room--) {
		if (!room)
			return ERR_FULL;
		const struct where entry =
			ack_exclusion((struct inode_id){id.inc, by_writer ? 0 : id.op});
		wr_raw(entries, &entry, sizeof(entry));
		if (by_writer)
			id.op = UINT64_MAX;
	}
	return entries->bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Sort entries into a vector.  Returns ERR_FULL if two of them collide. */
static enum err vector_of(struct wr *entries, const struct vector **ret)
{
	struct where *at = (void *)entries->at;
	const uint32_t count = (uint32_t)(entries->len / sizeof(*at));

	if (count)
		qsort(at, count, sizeof(*at), entry_compare);
	for (uint32_t n = 1; n < count; n++)
		if (at[n].inc == at[n - 1].inc)
			return ERR_FULL;
	*ret = vector_new(at, count);
	return *ret ? ERR_OK : fail(ERR_NOMEM);
}

enum err keepers_promise(struct keepers *k, const struct duty *download, struct ack_promise *ret)
{
	const struct keeper *own = find(k, k->c.self);
	const struct vector *applied = log_applied(k->c.log), *through = NULL;
	struct wr entries = {0};

	assert(own && applied);
	wr_raw(&entries, applied->at, applied->count * sizeof(applied->at[0]));
	enum err e =
		add_exclusions(&entries, download,
			       MIN((uint32_t)KEEPERS_EXCLUSIONS_MAX, VECTOR_MAX - applied->count));
	if (!e)
		e = vector_of(&entries, &through);
	wr_fini(&entries);
	if (e)
		return e;
	*ret = (struct ack_promise){
		.terms = own->terms, .bundles = bundles_of(k->c.log, through), .through = through};
	return ERR_OK;
}
