// SPDX-License-Identifier: MIT
/*
 * keepers.c - see keepers.h
 *
 * I1  each entry is a member that can write and has said yes of something, or a helper that an
 *     admin has made a keeper
 * I2  what a device said before it was put out, made a reader or let in again, is void
 * I3  a reachable keeper is online, and a silent one is not
 */
#include "replica/retention/keepers.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "base/room.h"
#include "codec/features.h"
#include "replica/oplog/log_ended.h"

struct keeper {
	struct device_id device;
	struct map *words; /* inode, big-endian -> enum holding_word u8 */
	uint32_t yes, no; /* so many */
	struct hash said, terms;
	struct keepers_contact contact;
	/* The last promise that was checked, and what was applied then.  All three are owned. */
	const struct vector *checked, *checked_at;
	const struct vector *through; /* its bundles, without the exclusions */
	struct hash bundles; /* which those are here */
	bool applied; /* they are applied here */
	bool excludes; /* it has exclusions */
	struct interim interim; /* owned; without a vector if it has none */
	bool is_interim_applied;
	bool is_helper;
	bool is_verified, is_signed; /* of a helper: the signature was examined; it is valid */
};
struct keepers {
	struct keepers_config c;
	struct keeper *at;
	uint32_t count, room, wanted;
	struct hash own, all; /* of what has been said */
	bool was_helper; /* keepers_was_helper() */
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

static void forget_promise(struct keeper *one)
{
	vector_unref(one->checked);
	vector_unref(one->checked_at);
	vector_unref(one->through);
	interim_fini(&one->interim);
}

static void drop(struct keepers *k, struct keeper *one)
{
	map_free(one->words);
	forget_promise(one);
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
		if (device_equal(&k->at[n].device, d))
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

/* Apply a record to the helpers that are keepers. */
static enum err read_for_helpers(struct keepers *k, const struct member_record *m,
				 const struct hash *hash)
{
	const struct member_record all = {.subject = m->subject, .inode = INODE_ROOT, .keeps = 1};
	const bool ends = m->kind == MEMBER_ADD || m->kind == MEMBER_REMOVE ||
			  m->kind == MEMBER_RETIRE || m->kind == MEMBER_HELPER_KEEP ||
			  (m->kind == MEMBER_ROLE && m->role != ROLE_HELPER);
	struct keeper *one = ends ? find(k, &m->subject) : NULL;

	if (one && one->is_helper)
		drop(k, one);
	if (m->kind != MEMBER_HELPER_KEEP || !m->keeps)
		return ERR_OK;
	const enum err e = take_word(k, &all, hash);

	one = find(k, &m->subject);
	if (one)
		one->is_helper = true;
	return e;
}

/* Return true if a record ends the trust in a writer or its bundles.  A promise for a helper builds
 * on those of other writers, so all blocks are then checked again. */
static bool ends_trust(const struct member_record *m)
{
	return m->kind == MEMBER_REMOVE || m->kind == MEMBER_RETIRE || m->kind == MEMBER_REJECT ||
	       (m->kind == MEMBER_ROLE && m->role < ROLE_WRITER);
}

enum err keepers_read(struct keepers *k, enum keepers_news *ret)
{
	struct hash stops = {{0}}, distrust = {{0}}, all = {{0}}, own = {{0}}, hash;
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
		if (gone && gone->is_helper)
			gone = NULL;
		if (gone) /* I2 */
			drop(k, gone);
		if (m->kind == MEMBER_COPIES)
			k->wanted = m->copies;
		e = m->kind == MEMBER_KEEP ? take_word(k, m, &hash) : read_for_helpers(k, m, &hash);
		if (ends_trust(m))
			mix(&distrust, &hash);
		if (gone || (m->kind == MEMBER_KEEP && !m->keeps))
			mix(&stops, &hash);
		if (gone || m->kind == MEMBER_KEEP || m->kind == MEMBER_COPIES)
			mix(&all, &hash);
	}
	for (uint32_t n = k->count; n-- > 0;) {
		struct keeper *one = &k->at[n];
		one->terms = one->said;
		mix(&one->terms, one->is_helper ? &distrust : &stops);
		if (one->is_helper)
			mix(&all, &one->terms);
		const enum role role = roster_role(k->c.roster, &one->device);
		if (!one->yes ||
		    (one->is_helper ? role != ROLE_HELPER : role < ROLE_WRITER)) /* I1 */
			drop(k, one);
		else if (device_equal(&one->device, k->c.self))
			own = one->said;
	}
	*ret = memcmp(&own, &k->own, sizeof(own)) != 0   ? KEEPERS_OWN
	       : memcmp(&all, &k->all, sizeof(all)) != 0 ? KEEPERS_OTHERS
							 : KEEPERS_SAME;
	k->own = own;
	k->all = all;
	k->was_helper = roster_was_keeping_helper(k->c.roster, k->c.self);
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

/* ---- contact ---- */

const struct device_id *keepers_next(const struct keepers *k, uint32_t *position)
{
	while (*position < k->count) {
		const struct device_id *device = &k->at[(*position)++].device;

		if (!device_equal(device, k->c.self))
			return device;
	}
	return NULL;
}

struct keepers_contact *keepers_contact(struct keepers *k, const struct device_id *d)
{
	struct keeper *one = find(k, d);

	return one ? &one->contact : NULL;
}

uint32_t keepers_in_state(const struct keepers *k, enum keepers_state min)
{
	uint32_t count = 0;

	for (uint32_t n = 0; keepers_next(k, &n);) {
		const struct keepers_contact *c = &k->at[n - 1].contact;

		assert(c->state != (c->is_online ? KEEPERS_SILENT : KEEPERS_REACHABLE)); /* I3 */
		count += c->state >= min;
	}
	return count;
}

static bool is_living(const struct keeper *one)
{
	return one->contact.state >= KEEPERS_LIVING;
}

/* ---- promises ---- */

/* Which bundles a vector means: a log may have forked, and one side not know of it yet. */
static struct hash bundles_of(struct log *l, const struct vector *vec)
{
	struct hash sum = {{0}};

	for (uint32_t n = 0; vec && n < vec->count; n++) {
		const bool excludes = vec->at[n].seq & ACK_EXCLUDES;
		const struct bundle_tag tag =
			!excludes ? log_tag(l, vec->at[n]) : (struct bundle_tag){{0}};
		uint8_t entry[INODE_ID_LEN];
		struct bytes parts[] = {BYTES_OF(sum.b), BYTES_OF(tag.b)};

		if (excludes)
			parts[1] =
				ids_key(entry, (struct inode_id){vec->at[n].inc, vec->at[n].seq});
		hash_blake_all(parts, ARRAY_LEN(parts), &sum);
	}
	return sum;
}

static void check_interim(struct keepers *k, struct keeper *one, const struct ack_promise *p)
{
	const enum err e = interim_decode(p, &one->interim);

	one->is_interim_applied = false;
	one->excludes |= e && e != ERR_NOENT; /* the entries may be exclusions after all */
	if (e || !vector_covers(one->checked_at, log_ended_bind(k->c.log, one->interim.through)))
		return;
	const struct hash bundles = bundles_of(k->c.log, one->interim.through);

	one->is_interim_applied = memcmp(&bundles, &one->interim.bundles, sizeof(bundles)) == 0;
}

/* Return the latest bundles that the checked promise names. */
static const struct vector *reach_of(const struct keeper *one)
{
	return one->interim.through ? one->interim.through : one->through;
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
	one->excludes = false;
	for (uint32_t n = 0; n < p->through->count; n++) {
		one->excludes |= ack_is_exclusion(p->through->at[n]);
		if (!(p->through->at[n].seq & ACK_EXCLUDES))
			through->at[through->count++] = p->through->at[n];
	}
	one->is_verified &= one->checked == p->through;
	forget_promise(one);
	one->checked = vector_ref(p->through);
	one->checked_at = vector_ref(applied);
	one->through = log_ended_bind(k->c.log, through);
	one->applied = vector_covers(applied, through);
	check_interim(k, one, p);
	if (!one->applied)
		return true;
	const struct hash bundles = bundles_of(k->c.log, p->through);

	one->is_verified &= memcmp(&bundles, &one->bundles, sizeof(bundles)) == 0;
	one->bundles = bundles;
	return true;
}

/* Return true if a present writer has signed a helper's promise for the bundles that are here. */
static bool is_signed(struct keepers *k, struct keeper *one, const struct ack_promise *p)
{
	if (one->is_verified)
		return one->is_signed;
	one->is_verified = true;
	one->is_signed = false;
	for (uint32_t n = 0; n < roster_count(k->c.roster) && !one->is_signed; n++) {
		const struct roster_member *m = roster_at(k->c.roster, n);

		one->is_signed = m->role >= ROLE_WRITER &&
				 ack_mark(m->device.b) == vector_get(p->through, ACK_SIGNER) &&
				 ack_promise_verify(p, &one->terms, &one->bundles, &m->device);
	}
	return one->is_signed;
}

static bool has_terms(const struct keeper *one, const struct ack_promise *p)
{
	if (one->is_helper)
		return vector_get(p->through, ACK_TERMS) == ack_mark(one->terms.b);
	return memcmp(&p->terms, &one->terms, sizeof(p->terms)) == 0;
}

/* Return another keeper's promise if it counts, or NULL.  one->through then has its bundles. */
static const struct ack_promise *promised(struct keepers *k, struct keeper *one)
{
	const struct ack_promise *p = stable_promise_of(k->c.stable, &one->device);

	if (!p || !has_terms(one, p) ||
	    (k->was_helper && !stable_has_same_roster(k->c.stable, &one->device)) ||
	    device_equal(&one->device, k->c.self) || !check_promise(k, one, p) || !one->applied)
		return NULL;
	if (one->is_helper)
		return is_signed(k, one, p) ? p : NULL;
	return memcmp(&one->bundles, &p->bundles, sizeof(p->bundles)) == 0 ? p : NULL;
}

static bool interim_covers(struct keepers *k, struct keeper *one, struct inode_id id)
{
	const struct holding_rule rule = rule_of(one);
	struct holding_file file = {0};
	struct interim_key key;

	if (!one->interim.through || !holding_was_under(k->c.view, id, &rule, one->interim.through))
		return false;
	const enum err e = holding_file(k->c.view, id, &file);
	const bool has_blocks = !e && backlog_key(&file, &key);

	wr_fini(&file.versions);
	if (e)
		return e == ERR_ISDIR;
	return !has_blocks || !interim_is_pending(&one->interim, &key);
}

/* Tell which part of the checked promise covers a file. */
static enum backlog_cover cover_of(struct keepers *k, struct keeper *one,
				   const struct ack_promise *p, struct inode_id id)
{
	const struct holding_rule rule = rule_of(one);

	assert(one->checked == p->through);
	if (!ack_excludes(p, id) && holding_was_under(k->c.view, id, &rule, one->through))
		return BACKLOG_IN_BASE;
	if (one->is_interim_applied && interim_covers(k, one, id))
		return BACKLOG_IN_INTERIM;
	return BACKLOG_UNCOVERED;
}

static bool holds(struct keepers *k, struct keeper *one, struct inode_id id, enum copy_grade how)
{
	const struct holding_rule rule = rule_of(one);
	const struct ack_promise *p = how == COPY_PROMISED ? promised(k, one) : NULL;

	if (one->contact.is_distrusted)
		return false;
	if (how == COPY_PROMISED)
		return p && one->contact.store < STORE_STOPPED && !one->contact.has_ended &&
		       one->contact.check != CHECK_OVERDUE && cover_of(k, one, p, id);
	return !device_equal(&one->device, k->c.self) && holding_is_under(k->c.view, id, &rule);
}

enum copy_grade keepers_holds(struct keepers *k, const struct device_id *d, struct inode_id id)
{
	struct keeper *one = find(k, d);

	if (!one || !holds(k, one, id, COPY_ASSIGNED))
		return COPY_NONE;
	return is_living(one) && holds(k, one, id, COPY_PROMISED) ? COPY_PROMISED : COPY_ASSIGNED;
}

bool keepers_last_promise_covers(struct keepers *k, const struct device_id *d, struct inode_id file)
{
	struct keeper *one = find(k, d);
	const struct ack_promise *p = stable_promise_of(k->c.stable, d);

	if (!one || !p || !holds(k, one, file, COPY_ASSIGNED) || !check_promise(k, one, p))
		return false;
	return cover_of(k, one, p, file) ||
	       (!one->is_interim_applied && interim_covers(k, one, file));
}

bool keepers_promise_is_ahead(struct keepers *k, const struct device_id *d, struct inode_id file)
{
	struct keeper *one = find(k, d);
	const struct ack_promise *p = stable_promise_of(k->c.stable, d);

	assert(one && p);
	if (!check_promise(k, one, p) || !one->applied)
		return true;
	return cover_of(k, one, p, file) == BACKLOG_UNCOVERED;
}

uint32_t keepers_count(struct keepers *k, struct inode_id id)
{
	uint32_t count = 0;

	for (uint32_t n = 0; n < k->count; n++)
		count += holds(k, &k->at[n], id, COPY_ASSIGNED);
	return count;
}

uint32_t keepers_copies(struct keepers *k, struct inode_id file, enum keepers_state min)
{
	uint32_t count = 0;

	for (uint32_t n = 0; n < k->count; n++)
		count += k->at[n].contact.state >= min && holds(k, &k->at[n], file, COPY_PROMISED);
	return count;
}

uint64_t keepers_bit(const struct keepers *k, const struct device_id *d)
{
	const struct keeper *one = find(k, d);

	return one ? UINT64_C(1) << (one - k->at) % 64 : 0;
}

uint64_t keepers_promisers(struct keepers *k, struct inode_id file, enum keepers_state min)
{
	uint64_t set = 0;

	for (uint32_t n = 0; n < k->count; n++)
		if (k->at[n].contact.state >= min && holds(k, &k->at[n], file, COPY_PROMISED))
			set |= keepers_bit(k, &k->at[n].device);
	return set;
}

uint32_t keepers_current(struct keepers *k, bool of_all)
{
	const struct vector *applied = log_applied(k->c.log);
	uint32_t count = 0;

	for (struct keeper *one = k->at; one && one < k->at + k->count; one++) {
		if ((of_all && rule_of(one).of) || one == find(k, k->c.self) || !is_living(one))
			continue;
		const struct ack_promise *p = promised(k, one);
		count += !applied ||
			 (p && vector_covers(one->through, applied) && (!of_all || !one->excludes));
	}
	return count;
}

uint32_t keepers_with_names(struct keepers *k)
{
	uint32_t count = 0;

	for (uint32_t n = 0; n < k->count; n++) {
		struct keeper *one = &k->at[n];

		if (!is_living(one) || !promised(k, one))
			continue;
		count += vector_covers(one->is_interim_applied ? reach_of(one) : one->through,
				       log_applied(k->c.log));
	}
	return count;
}

uint32_t keepers_with_all(struct keepers *k, const struct vector *bundles)
{
	uint32_t count = 0;

	for (uint32_t n = 0; n < k->count; n++) {
		struct keeper *one = &k->at[n];
		const struct ack_promise *p = rule_of(one).of ? NULL : promised(k, one);

		count += p && is_living(one) && !one->excludes &&
			 vector_covers(one->through, bundles);
	}
	return count;
}

bool keepers_misses(struct keepers *k, const struct device_id *d, struct inode_id file)
{
	struct keeper *one = find(k, d);
	const struct ack_promise *p = one ? promised(k, one) : NULL;
	const struct where entry = ack_exclusion(file);

	if (!p || vector_get(p->through, entry.inc) != entry.seq || cover_of(k, one, p, file))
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
		if (!ack_is_exclusion(entry))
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

/* Append an exclusion for each missing file, or for each writer id if they are too many. */
static enum err add_exclusions(struct wr *entries, const struct map *missing, uint32_t room)
{
	const bool by_writer = map_count(missing) > room;
	uint8_t key[INODE_ID_LEN];
	struct bytes at, value;

	for (struct inode_id id = {0, 0}; map_next(missing, ids_key(key, id), true, &at, &value);
	     room--) {
		if (!room)
			return ERR_FULL;
		struct rd r = rd_of(at);

		id = ids_rd_key_inode(&r);
		const struct where entry =
			ack_exclusion((struct inode_id){id.inc, by_writer ? 0 : id.op});
		if (!ack_is_exclusion(entry))
			return ERR_FULL;
		wr_raw(entries, &entry, sizeof(entry));
		if (by_writer)
			id.op = UINT64_MAX;
	}
	return entries->bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Sort entries into a vector.  Returns ERR_FULL if they are too many, or two of them collide. */
static enum err vector_of(struct wr *entries, const struct vector **ret)
{
	struct where *at = (void *)entries->at;
	const uint32_t count = (uint32_t)(entries->len / sizeof(*at));

	if (count > VECTOR_MAX)
		return ERR_FULL;
	if (count)
		qsort(at, count, sizeof(*at), entry_compare);
	for (uint32_t n = 1; n < count; n++)
		if (at[n].inc == at[n - 1].inc)
			return ERR_FULL;
	*ret = vector_new(at, count);
	return *ret ? ERR_OK : fail(ERR_NOMEM);
}

/* Make a promise of these entries.  signer is NULL, unless the keeper is a helper. */
static enum err promise_of(struct keepers *k, const struct keeper *one, struct wr *entries,
			   const struct sign_pair *signer, struct ack_promise *ret)
{
	struct ack_promise p = {.terms = one->terms};

	assert(one->is_helper == (signer != NULL));
	if (signer) {
		const struct where marks[] = {{ACK_TERMS, ack_mark(one->terms.b)},
					      {ACK_SIGNER, ack_mark(signer->pub.b)}};

		wr_raw(entries, marks, sizeof(marks));
	}
	enum err e = entries->bad ? fail(ERR_NOMEM) : vector_of(entries, &p.through);

	if (e)
		return e;
	p.bundles = bundles_of(k->c.log, p.through);
	e = signer ? ack_promise_sign(&p, signer) : ERR_OK;
	if (e)
		vector_unref(p.through);
	else
		*ret = p;
	return e;
}

static enum err make_promise(struct keepers *k, const struct keeper *one, const struct map *missing,
			     const struct sign_pair *signer, struct ack_promise *ret)
{
	const struct vector *applied = log_applied(k->c.log);
	auto_wr entries = {0};

	assert(one && applied);
	wr_raw(&entries, applied->at, applied->count * sizeof(applied->at[0]));
	const uint32_t count = applied->count + (signer ? 2 : 0);
	const uint32_t room = MIN((uint32_t)KEEPERS_EXCLUSIONS_MAX, VECTOR_MAX - count);
	const enum err e = count > VECTOR_MAX ? ERR_FULL : add_exclusions(&entries, missing, room);

	return e ? e : promise_of(k, one, &entries, signer, ret);
}

enum err keepers_promise(struct keepers *k, const struct map *missing, struct ack_promise *ret)
{
	return make_promise(k, find(k, k->c.self), missing, NULL, ret);
}

enum backlog_cover keepers_own_covers(struct keepers *k, const struct ack_promise *p,
				      struct inode_id file)
{
	struct keeper *own = find(k, k->c.self);

	if (!own || !p->through || !has_terms(own, p) || !check_promise(k, own, p) ||
	    !own->applied || memcmp(&own->bundles, &p->bundles, sizeof(p->bundles)) != 0)
		return BACKLOG_UNCOVERED;
	return cover_of(k, own, p, file);
}

/* ---- interim parts ---- */

bool keepers_own_has_terms(const struct keepers *k, const struct ack_promise *p)
{
	const struct keeper *own = find(k, k->c.self);

	return own && p->through && has_terms(own, p);
}

bool keepers_own_is_applied(struct keepers *k, const struct ack_promise *p)
{
	struct keeper *own = find(k, k->c.self);

	if (!own || !p->through || !check_promise(k, own, p) || !own->applied)
		return false;
	/* A checkpoint drops the tags of an old base, but later bundles imply earlier ones. */
	if (own->interim.through)
		return own->is_interim_applied;
	return memcmp(&own->bundles, &p->bundles, sizeof(p->bundles)) == 0;
}

enum err keepers_add_interim(struct keepers *k, const struct keepers_interim *interim,
			     struct ack_promise *promise)
{
	const struct vector *old = promise->through, *applied = log_applied(k->c.log);
	struct keeper *one = find(k, interim->keeper);
	auto_wr entries = {0};

	assert(one && applied);
	if (old && !check_promise(k, one, promise))
		return fail(ERR_NOMEM);
	if (old && !one->excludes && vector_covers(one->through, applied))
		return ERR_NOTSUP;
	for (uint32_t n = 0; old && n < old->count; n++)
		if (!(old->at[n].seq & ACK_EXCLUDES) || ack_is_exclusion(old->at[n]))
			wr_raw(&entries, &old->at[n], sizeof(old->at[n]));
	struct interim part = {.previous = interim->previous,
			       .bundles = bundles_of(k->c.log, applied),
			       .through = vector_ref(applied)};

	backlog_ranges(interim->backlog, &part.pending);
	enum err e = interim_encode(&entries, &part);

	interim_fini(&part);
	if (e)
		return e;
	e = promise_of(k, one, &entries, interim->signer, promise);
	if (!e)
		vector_unref(old);
	return e;
}

void keepers_end_backlog(struct keepers *k, const struct keepers_interim *interim,
			 struct ack_promise *promise)
{
	bool excludes_writer = false;

	for (uint32_t n = 0; n < promise->through->count; n++) {
		const struct where entry = promise->through->at[n];

		excludes_writer |= ack_is_exclusion(entry) && entry.seq == ACK_EXCLUDES;
	}
	/* Without the interim part, the promise only covers less. */
	if (!excludes_writer || keepers_add_interim(k, interim, promise))
		backlog_forget_arrived(interim->backlog);
}

/* ---- helpers that are keepers ---- */

bool keepers_is_helper(const struct keepers *k, const struct device_id *d)
{
	const struct keeper *one = find(k, d);

	return one && one->is_helper;
}

bool keepers_was_helper(const struct keepers *k)
{
	return k->was_helper;
}

uint64_t keepers_helper_terms(const struct keepers *k, const struct device_id *helper)
{
	const struct keeper *one = find(k, helper);

	return one && one->is_helper ? ack_mark(one->terms.b) : 0;
}

/* Return true if a writer can get the bundles that a helper's checked promise names. */
static bool is_within_reach(struct keepers *k, const struct keeper *one,
			    const struct vector *helper_holds)
{
	return vector_covers(helper_holds, reach_of(one)) &&
	       !log_fork_since(k->c.log, reach_of(one));
}

enum keepers_progress keepers_progress(struct keepers *k, const struct device_id *helper,
				       const struct vector *helper_holds)
{
	struct keeper *one = find(k, helper);
	const struct ack_promise *p = stable_promise_of(k->c.stable, helper);

	if (!one || !p || !has_terms(one, p) || !check_promise(k, one, p))
		return KEEPERS_VOID;
	if (!one->applied || !vector_covers(log_applied(k->c.log), reach_of(one)))
		return is_within_reach(k, one, helper_holds) ? KEEPERS_AHEAD : KEEPERS_VOID;
	if (one->is_helper ? !is_signed(k, one, p) : !promised(k, one))
		return KEEPERS_VOID;
	if (!vector_covers(one->through, log_applied(k->c.log)))
		return KEEPERS_BEHIND;
	return one->excludes ? KEEPERS_PARTIAL : KEEPERS_COMPLETE;
}

enum backlog_cover keepers_helper_covers(struct keepers *k, const struct device_id *helper,
					 struct inode_id file)
{
	struct keeper *one = find(k, helper);
	const struct ack_promise *p = one && is_living(one) ? promised(k, one) : NULL;

	return p ? cover_of(k, one, p, file) : BACKLOG_UNCOVERED;
}

bool keepers_is_outdated(struct keepers *k, const struct ack_promise *offered,
			 const struct ack_promise *present)
{
	struct keeper *own = find(k, k->c.self);

	if (!own || !check_promise(k, own, offered))
		return true;
	const bool repeats_base = !vector_covers(own->through, reach_of(own));

	if (repeats_base && own->interim.previous != ack_promise_tag(present))
		return true;
	if (!present->through || !has_terms(own, present))
		return false;
	const struct vector *reach = vector_ref(reach_of(own));
	/* A promise that no writer can catch up with must not stay for ever. */
	const bool lags = check_promise(k, own, present) && !vector_covers(reach, reach_of(own)) &&
			  is_within_reach(k, own, log_held(k->c.log));

	vector_unref(reach);
	return lags;
}

enum err keepers_sign_for(struct keepers *k, const struct device_id *helper,
			  const struct map *missing, const struct sign_pair *by,
			  struct ack_promise *ret)
{
	return make_promise(k, find(k, helper), missing, by, ret);
}
