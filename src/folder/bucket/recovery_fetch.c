// SPDX-License-Identifier: MIT
/*
 * recovery_fetch.c - download a bucket's log, and admit a device: see recovery_fetch.h
 *
 * The roster is built in memory with the recovery key as its device, so that it can open the key
 * boxes and sign.  The admission is an ordinary one.  Its vector names the bundles of the log, so
 * the new device dates their changes by their records, and does not hold them back as a mass
 * change.
 */
#include "folder/bucket/recovery_fetch.h"
#include "codec/checkpoint_format.h"
#include "folder/bucket/log_objects.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/rand.h"
#include "replica/members/roster_owner.h"
#include "replica/parts/peers/admit.h"
#include <stdlib.h>

struct recovery_fetch {
	struct recovery_fetch_config config;
	struct kv *kv;
	struct roster *roster;
	struct vector *bundles; /* those with a valid signature by a writer; NULL: none */
	struct vector *latest; /* the same, without regard to the bundles before them */
	bool has_floor; /* the logs do not begin with their first bundles */
	struct wr entries; /* of the next block of the spool */
	uint64_t spool_bytes;
	struct rng rng;
	struct recovery_found found;
};

struct recovery_fetch *recovery_fetch_new(const struct recovery_fetch_config *c)
{
	struct recovery_fetch *f = calloc(1, sizeof(*f));
	uint8_t seed[32];

	if (!f)
		return NULL;
	f->config = *c;
	rand_seed(seed);
	rng_init(&f->rng, seed);
	explicit_bzero(seed, sizeof(seed));
	f->kv = kv_new_map();
	f->roster = f->kv ? roster_new(f->kv, &c->folder, c->key) : NULL;
	if (f->roster)
		return f;
	recovery_fetch_free(f);
	return NULL;
}

void recovery_fetch_free(struct recovery_fetch *f)
{
	if (!f)
		return;
	roster_free(f->roster);
	if (f->kv)
		kv_free_map(f->kv);
	vector_unref(f->bundles);
	vector_unref(f->latest);
	wr_fini(&f->entries);
	explicit_bzero(f, sizeof(*f));
	free(f);
}

static enum err spool_entries(struct recovery_fetch *f)
{
	uint8_t len[sizeof(uint32_t)];
	const struct iovec parts[] = {{len, sizeof(len)}, {f->entries.at, f->entries.len}};

	if (f->entries.bad)
		return fail(ERR_NOMEM);
	bytes_put_u32(len, (uint32_t)f->entries.len);
	const enum err e = fdio_write(f->config.spool_fd, parts, ARRAY_LEN(parts), f->spool_bytes);

	f->spool_bytes += sizeof(len) + f->entries.len;
	f->found.spool_failed = e != ERR_OK;
	return e;
}

/* ---- downloading ---- */

static bool is_valid_bundle(struct recovery_fetch *f, struct bytes raw,
			    const struct bundle_head *head)
{
	if (!vector_get(f->latest, head->inc) && f->latest && f->latest->count == VECTOR_MAX)
		return false;
	return roster_has(f->roster, &head->roster) &&
	       roster_role_at(f->roster, &head->roster, &head->device) >= ROLE_WRITER &&
	       bundle_verify(raw, head);
}

static enum err raise_to(struct vector **v, struct where in)
{
	struct vector *more = vector_with(*v, in.inc, MAX(in.seq, vector_get(*v, in.inc)));

	if (!more)
		return fail(ERR_NOMEM);
	vector_unref(*v);
	*v = more;
	return ERR_OK;
}

static enum err note_bundle(struct recovery_fetch *f, struct bytes raw)
{
	struct bundle_head head;
	enum err e = bundle_decode(raw, &head);

	if (e)
		return e;
	const struct where in = {head.inc, head.seq};
	const bool is_next = in.seq == vector_get(f->bundles, in.inc) + 1;
	const bool counts = (is_next || in.seq > vector_get(f->latest, in.inc)) &&
			    is_valid_bundle(f, raw, &head);

	bundle_head_fini(&head);
	if (counts)
		e = raise_to(&f->latest, in);
	return e || !counts || !is_next ? e : raise_to(&f->bundles, in);
}

static enum err note_floor(struct recovery_fetch *f, struct bytes raw)
{
	struct checkpoint_head head;
	const enum err e = checkpoint_format_get_head(raw, &head);

	if (e)
		return e;
	f->has_floor = true;
	f->found.newest_ms = MAX(f->found.newest_ms, head.wall_ms);
	checkpoint_format_head_fini(&head);
	return ERR_OK;
}

/* Invalid entries are skipped here.  The replica refuses them too, and they are counted then. */
static enum err note_entries(struct recovery_fetch *f)
{
	struct rd r = rd_of(wr_view(&f->entries));
	struct bucket_entry entry;
	enum err e = ERR_OK;
	bool fresh;

	while (e != ERR_NOMEM && bucket_format_next_entry(&r, &entry)) {
		if (entry.kind == BUCKET_ENTRY_ROSTER)
			e = roster_add(f->roster, entry.body, &fresh);
		else if (entry.kind == BUCKET_ENTRY_BUNDLE)
			e = note_bundle(f, entry.body);
		else if (entry.kind == BUCKET_ENTRY_FLOOR)
			e = note_floor(f, entry.body);
		else if (entry.kind == BUCKET_ENTRY_DATE)
			f->found.newest_ms =
				MAX(f->found.newest_ms, (int64_t)bytes_get_u64(entry.body.at));
	}
	return e == ERR_NOMEM ? e : ERR_OK;
}

/* Count an object that has failed with e, unless the whole bucket fails. */
static enum err skip_object(struct recovery_fetch *f, const struct log_object *object, enum err e)
{
	struct objects *o = f->config.objects;

	if (!f->found.damaged++) {
		bucket_format_log_name(&object->id, f->found.skipped);
		if (e != ERR_DAMAGED)
			objects_problem(o, f->found.problem);
	}
	if (e == ERR_DAMAGED || objects_list(o, f->found.skipped, objects_stop_at_first, NULL,
					     LOG_OBJECTS_TIMEOUT_MS) == ERR_NOTEMPTY)
		return ERR_OK;
	return e;
}

static enum err download_object(struct recovery_fetch *f, const struct log_object *object)
{
	enum err e = log_objects_read(f->config.objects, &f->config.folder, object, &f->entries);

	if (e == ERR_DAMAGED || objects_is_unreadable(e))
		return skip_object(f, object, e);
	if (e)
		return e == ERR_NOENT ? fail(ERR_AGAIN) : e;
	f->found.objects++;
	e = note_entries(f);
	return e ? e : spool_entries(f);
}

static enum err download_all(struct recovery_fetch *f, const struct log_objects *list)
{
	uint64_t bytes = 0, total = 0, covered = 0;

	for (uint32_t k = 0; k < list->count; k++)
		total += list->at[k].size;
	for (uint32_t k = 0; k < list->count; k++) {
		const struct log_object *object = &list->at[k];
		const enum err e = download_object(f, object);

		if (e)
			return e;
		f->found.gaps += object->id.from > covered;
		covered = MAX(covered, object->id.to);
		bytes += object->size;
		if (f->config.progress)
			f->config.progress(bytes, total);
	}
	return ERR_OK;
}

enum err recovery_fetch_download(struct recovery_fetch *f, struct recovery_found *ret)
{
	struct log_objects list = {0};
	struct log_retention retention;
	enum err e = log_objects_list(f->config.objects, &list, &retention);

	if (!e)
		e = download_all(f, &list);
	log_objects_fini(&list);
	f->found.retention_days = retention.days;
	if (!roster_name(f->roster, f->found.folder_name))
		f->found.folder_name[0] = '\0';
	*ret = f->found;
	return e;
}

/* ---- admitting ---- */

static enum err add_record(struct recovery_fetch *f, struct wr *record)
{
	bool fresh;

	if (record->bad)
		return fail(ERR_NOMEM);
	bucket_format_add_entry(&f->entries,
				&(struct bucket_entry){BUCKET_ENTRY_ROSTER, wr_view(record), 0});
	const enum err e = roster_add(f->roster, wr_view(record), &fresh);

	wr_reset(record);
	return e;
}

static struct vector *known_bundles(const struct recovery_fetch *f)
{
	return f->has_floor ? f->latest : f->bundles;
}

static enum err write_admission(struct recovery_fetch *f, const struct device_id *device,
				const char *name, struct wr *record)
{
	struct member_record m = {.kind = MEMBER_ADD,
				  .subject = *device,
				  .role = ROLE_ADMIN,
				  .name = bytes_text(name),
				  .vec = known_bundles(f)};
	struct wr box = {0};
	uint8_t seed[32];

	rng_bytes(&f->rng, m.token.b, sizeof(m.token.b)); /* no invitation has it */
	rng_bytes(&f->rng, seed, sizeof(seed));
	enum err e = roster_key_box(f->roster, ROSTER_FIRST_EPOCH, device, seed, &box);

	m.box = wr_view(&box);
	if (!e)
		e = roster_write(f->roster, &m, clock_wall_ms(), record);
	wr_fini(&box);
	explicit_bzero(seed, sizeof(seed));
	return e;
}

/* The device is a member already if it has lost its store, but not its key. */
static enum err make_admin(struct recovery_fetch *f, const struct device_id *device,
			   const char *name, struct wr *record)
{
	const struct member_record promotion = {.kind = MEMBER_ROLE,
						.subject = *device,
						.role = ROLE_ADMIN,
						.vec = known_bundles(f)};
	const enum role role = roster_role(f->roster, device);

	if (roster_owner_would_mislead(f->roster, device))
		return fail(ERR_PERM);
	if (role == ROLE_ADMIN)
		return ERR_OK;
	if (role == ROLE_HELPER)
		return fail(ERR_PERM);
	const enum err e = role == ROLE_NONE
				   ? write_admission(f, device, name, record)
				   : roster_write(f->roster, &promotion, clock_wall_ms(), record);

	return e ? e : add_record(f, record);
}

static enum err give_keys(struct recovery_fetch *f, struct wr *record)
{
	struct step step = {.rng = &f->rng, .wall_ms = clock_wall_ms()};

	for (;;) {
		enum err e = admit_key(&step, f->roster, &f->config.key->pub, record);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		e = add_record(f, record);
		if (e)
			return e;
	}
}

enum err recovery_fetch_admit(struct recovery_fetch *f, const struct device_id *device,
			      const char *device_name)
{
	const struct roster_member *key = roster_find(f->roster, &f->config.key->pub);
	struct wr record = {0};

	assert(member_name_ok(bytes_text(device_name)));
	if (!key)
		return fail(ERR_NOENT);
	if (key->role != ROLE_ADMIN)
		return fail(ERR_REFUSED);
	if (roster_rules_needed(f->roster) & ~(uint32_t)RULES_SUPPORTED)
		return fail(ERR_VERSION);
	wr_reset(&f->entries);
	enum err e = make_admin(f, device, device_name, &record);

	if (!e)
		e = give_keys(f, &record);
	wr_fini(&record);
	return e || !f->entries.len ? e : spool_entries(f);
}
