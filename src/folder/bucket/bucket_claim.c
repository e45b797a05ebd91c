// SPDX-License-Identifier: MIT
/*
 * bucket_claim.c - make sure that only one store writes below a prefix: see bucket_claim.h
 *
 * Not every server has a conditional PUT.  Each claimant therefore writes an object of its own,
 * lists the claims, and withdraws if it finds another.  Of two concurrent claimants, at least one
 * sees the other.  Both may withdraw.
 *
 * The copies of a store have the same claim.  To stop the others, one of them writes an empty
 * object whose name is that of the claim and a higher generation.
 *
 * I1  a claim succeeds only after a listing that shows it and no other
 * I2  the marker is written only by a store whose claim has succeeded
 */
#include "folder/bucket/bucket_claim.h"
#include "base/format.h"
#include "codec/bucket_format.h"
#include "os/clock.h"
#include "os/rand.h"
#include <stdarg.h>
#include <stdio.h>

#define TIMEOUT_MS 15000
#define MARKER "folder"
#define OWNER_DIR "owner/"
#define PACK_DIR "packs/"
#define SHORT_ID_BYTES 4
#define RIVALS_MAX 64 /* claims that one take-over removes */
#define FIRST_GENERATION 1 /* it has no object */
#define COPY_IS_RUNNING "another copy of this computer's store has taken this prefix over"

struct claiming {
	struct objects *objects;
	const struct folder_id *folder;
	char name[OBJECTS_NAME_MAX]; /* of this store's claim */
	char *problem;
	/* The last listing: */
	bool has_own;
	char rival[OBJECTS_NAME_MAX]; /* the first other claim, or empty */
	uint64_t generation; /* the highest of this store's claim */
	uint64_t oldest; /* the lowest that has an object, or UINT64_MAX */
};

void bucket_claim_name(const uint8_t token[BUCKET_CLAIM_TOKEN_LEN], char ret[OBJECTS_NAME_MAX])
{
	memcpy(ret, OWNER_DIR, sizeof(OWNER_DIR));
	ids_hex((struct bytes){token, BUCKET_CLAIM_TOKEN_LEN}, ret + strlen(OWNER_DIR));
}

static struct claiming begin(struct objects *o, const struct bucket_claim *self, char *problem)
{
	struct claiming c = {.objects = o, .folder = &self->folder, .problem = problem};

	bucket_claim_name(self->token, c.name);
	problem[0] = '\0';
	return c;
}

__attribute__((format(printf, 3, 4))) static enum err refuse(const struct claiming *c, enum err e,
							     const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(c->problem, OBJECTS_PROBLEM_MAX, format, args);
	va_end(args);
	return fail(e);
}

/* Describe the failure of a request, if it has failed. */
static enum err requested(const struct claiming *c, enum err e)
{
	if (e)
		objects_problem(c->objects, c->problem);
	return e;
}

/* Read the start of an object.  ERR_NOENT and ERR_DAMAGED are left to the caller to describe. */
static enum err read_object(const struct claiming *c, const char *name, void *to, size_t len)
{
	const struct objects_range range = {.len = len, .to = to};
	const enum err e = objects_read(c->objects, name, &range, TIMEOUT_MS);

	return e == ERR_NOENT || e == ERR_DAMAGED ? e : requested(c, e);
}

static void generation_name(const struct claiming *c, uint64_t generation,
			    char ret[OBJECTS_NAME_MAX])
{
	const size_t len = strlen(c->name);
	uint8_t number[sizeof(generation)];

	bytes_put_be64(number, generation);
	memcpy(ret, c->name, len);
	ret[len] = '-';
	ids_hex(BYTES_OF(number), ret + len + 1);
}

/* Return false if the name is not that of a generation of this store's claim. */
static bool note_generation(struct claiming *c, const char *name)
{
	const size_t len = strlen(c->name);
	uint8_t number[sizeof(uint64_t)];

	if (strncmp(name, c->name, len) != 0 || name[len] != '-' ||
	    !ids_unhex(name + len + 1, number, sizeof(number)))
		return false;
	c->generation = MAX(c->generation, bytes_get_be64(number));
	c->oldest = MIN(c->oldest, bytes_get_be64(number));
	return true;
}

static enum err note_claim(void *arg, const struct objects_entry *entry)
{
	struct claiming *c = arg;

	if (strcmp(entry->name, c->name) == 0)
		c->has_own = true;
	else if (!note_generation(c, entry->name) && !c->rival[0])
		(void)snprintf(c->rival, sizeof(c->rival), "%s", entry->name);
	return ERR_OK;
}

static enum err list_claims(struct claiming *c)
{
	c->has_own = false;
	c->rival[0] = '\0';
	c->generation = FIRST_GENERATION;
	c->oldest = UINT64_MAX;
	return requested(c, objects_list(c->objects, OWNER_DIR, note_claim, c, TIMEOUT_MS));
}

/* Returns ERR_NOENT if the claim is missing, damaged, or for another folder. */
static enum err read_claim(const struct claiming *c, const char *name, struct bucket_owner *ret)
{
	uint8_t object[BUCKET_FORMAT_OWNER_LEN];
	const enum err e = read_object(c, name, object, sizeof(object));

	if (e)
		return e == ERR_DAMAGED ? ERR_NOENT : e;
	return bucket_format_decode_owner(c->folder, BYTES_OF(object), ret) ? ERR_NOENT : ERR_OK;
}

/* Return ERR_BUSY with a description of the other claim. */
static enum err refuse_busy(const struct claiming *c)
{
	static const char advice[] =
		"Choose another prefix. If that computer is lost, add --take-over";
	char id[2 * SHORT_ID_BYTES + 1];
	struct bucket_owner owner;

	if (read_claim(c, c->rival, &owner))
		return refuse(c, ERR_BUSY, "another computer uses this prefix. %s", advice);
	const int64_t now_ms = clock_wall_ms();
	const int64_t age_ms = now_ms - MIN(now_ms, MAX(owner.since_ms, 0));

	ids_hex((struct bytes){owner.device.b, SHORT_ID_BYTES}, id);
	return refuse(c, ERR_BUSY, "another computer (%s) has used this prefix for %s. %s", id,
		      format_duration((uint64_t)age_ms / 1000).text, advice);
}

static enum err identify(const struct claiming *c)
{
	uint8_t marker[BUCKET_FORMAT_MARKER_LEN];
	enum err e = read_object(c, MARKER, marker, sizeof(marker));

	if (e && e != ERR_NOENT && e != ERR_DAMAGED)
		return e;
	if (!e)
		e = bucket_format_check_marker(c->folder, BYTES_OF(marker));
	if (e == ERR_VERSION)
		return refuse(c, e,
			      "a newer version of peerfs has written to this prefix. Upgrade "
			      "peerfs on this computer");
	if (e == ERR_FORGED)
		return refuse(c, ERR_EXIST, "this prefix holds another folder. Choose another one");
	return e ? refuse(c, ERR_NOENT, "this prefix holds no folder") : ERR_OK;
}

/* Returns ERR_NOTEMPTY if there are packs or a log. */
static enum err check_empty(const struct claiming *c)
{
	enum err e = objects_list(c->objects, PACK_DIR, objects_stop_at_first, NULL, TIMEOUT_MS);

	if (!e)
		e = objects_list(c->objects, BUCKET_FORMAT_LOG_DIR, objects_stop_at_first, NULL,
				 TIMEOUT_MS);
	return e == ERR_NOTEMPTY ? e : requested(c, e);
}

/* Without a marker, data belongs to this folder only if a claim shows that. */
static enum err check_unmarked(const struct claiming *c)
{
	struct bucket_owner owner;
	enum err e = check_empty(c);

	if (e != ERR_NOTEMPTY)
		return e;
	if (c->has_own)
		return ERR_OK;
	e = c->rival[0] ? read_claim(c, c->rival, &owner) : ERR_NOENT;
	if (e != ERR_NOENT)
		return e;
	return refuse(c, ERR_EXIST,
		      "this prefix holds data of an unknown folder. Choose another one");
}

static enum err write_and_verify(const struct claiming *c, const char *name, struct bytes object)
{
	uint8_t copy[BUCKET_FORMAT_OWNER_LEN];

	assert(object.len <= sizeof(copy));
	enum err e = requested(c, objects_put(c->objects, name, object, TIMEOUT_MS));

	if (!e)
		e = read_object(c, name, copy, object.len);
	if (e == ERR_NOENT || e == ERR_DAMAGED || (!e && memcmp(copy, object.at, object.len) != 0))
		return refuse(c, ERR_DAMAGED,
			      "the server did not return an object that was just written");
	return e;
}

static enum err write_claim(const struct claiming *c, const struct device_id *device)
{
	struct bucket_owner owner = {.since_ms = clock_wall_ms()};
	uint8_t object[BUCKET_FORMAT_OWNER_LEN];
	const enum err e = c->has_own ? read_claim(c, c->name, &owner) : ERR_OK;

	if (e && e != ERR_NOENT)
		return e;
	owner.device = *device;
	bucket_format_encode_owner(c->folder, &owner, object);
	return write_and_verify(c, c->name, BYTES_OF(object));
}

/* I1 */
static enum err become_only_owner(struct claiming *c, bool take_over)
{
	enum err e = list_claims(c);

	for (unsigned k = 0; !e && take_over && c->has_own && c->rival[0] && k < RIVALS_MAX; k++) {
		e = requested(c, objects_remove(c->objects, c->rival, TIMEOUT_MS));
		if (!e)
			e = list_claims(c);
	}
	if (e)
		return e;
	if (c->rival[0])
		return refuse_busy(c);
	return c->has_own ? ERR_OK
			  : refuse(c, ERR_BUSY,
				   "another computer is taking this prefix over, or the server "
				   "does not list new objects at once");
}

static enum err claim(struct claiming *c, const struct bucket_claim *self, bool take_over)
{
	uint8_t marker[BUCKET_FORMAT_MARKER_LEN];
	enum err e = write_claim(c, &self->device);

	if (!e)
		e = become_only_owner(c, take_over);
	if (!e)
		e = identify(c); /* a concurrent owner may have written the marker */
	if (e != ERR_NOENT)
		return e;
	bucket_format_marker(c->folder, marker);
	return write_and_verify(c, MARKER, BYTES_OF(marker)); /* I2 */
}

/* Return true if the last listing shows that another copy of the store has renewed the claim. */
static bool is_superseded(const struct claiming *c, const struct bucket_claim *self)
{
	uint64_t own = 0;

	return !atomic_compare_exchange_strong(self->generation, &own, c->generation) &&
	       own < c->generation;
}

/* Delete the objects of the generations below a limit, after a listing. */
static enum err remove_generations(struct claiming *c, uint64_t limit)
{
	char name[OBJECTS_NAME_MAX];
	enum err e = ERR_OK;

	for (unsigned k = 0; !e && c->oldest < limit && k < RIVALS_MAX; k++) {
		generation_name(c, c->oldest, name);
		e = requested(c, objects_remove(c->objects, name, TIMEOUT_MS));
		if (!e)
			e = list_claims(c);
	}
	return e;
}

/* The step is random, so that of two copies that renew at the same time, one is superseded. */
static enum err renew(struct claiming *c, const struct bucket_claim *self)
{
	char name[OBJECTS_NAME_MAX];
	uint8_t seed[32];

	rand_seed(seed);
	const uint64_t generation = c->generation + 1 + (uint32_t)bytes_get_be64(seed);

	*self->generation = generation; /* first, because other threads check the claim */
	generation_name(c, generation, name);
	const enum err e = requested(c, objects_put(c->objects, name, bytes_text(""), TIMEOUT_MS));

	if (e)
		return e;
	const enum err removal = remove_generations(c, generation);

	return removal == ERR_REFUSED ? ERR_OK : removal; /* only the highest one counts */
}

enum err bucket_claim_take(struct objects *o, const struct bucket_claim *self, bool take_over,
			   char problem[OBJECTS_PROBLEM_MAX])
{
	struct claiming c = begin(o, self, problem);
	enum err e = list_claims(&c);

	if (!e)
		e = identify(&c);
	if (e == ERR_NOENT)
		e = check_unmarked(&c);
	if (e)
		return e;
	if (c.rival[0] && !take_over)
		return refuse_busy(&c);
	const bool is_new = !c.has_own, has_copy = c.has_own && is_superseded(&c, self);

	if (has_copy && !take_over)
		return refuse(&c, ERR_BUSY,
			      COPY_IS_RUNNING ". Stop that copy, and add --take-over");
	e = claim(&c, self, take_over);
	if (e && is_new)
		(void)!objects_remove(o, c.name, TIMEOUT_MS);
	if (!e && is_new)
		*self->generation = c.generation;
	return !e && has_copy ? renew(&c, self) : e;
}

static enum err check(struct claiming *c, const struct bucket_claim *self)
{
	const enum err e = list_claims(c);

	if (e)
		return e;
	if (c->has_own) /* a second claimant withdraws, or removes this claim */
		return is_superseded(c, self) ? refuse(c, ERR_BUSY, COPY_IS_RUNNING) : ERR_OK;
	return refuse(c, ERR_BUSY, "%s",
		      c->rival[0] ? "another computer has taken this prefix over"
				  : "this computer's claim on the prefix was deleted");
}

enum err bucket_claim_check(struct objects *o, const struct bucket_claim *self,
			    char problem[OBJECTS_PROBLEM_MAX])
{
	struct claiming c = begin(o, self, problem);

	return check(&c, self);
}

enum err bucket_claim_renew(struct objects *o, const struct bucket_claim *self,
			    char problem[OBJECTS_PROBLEM_MAX])
{
	struct claiming c = begin(o, self, problem);
	const enum err e = check(&c, self);

	return e ? e : renew(&c, self);
}

enum err bucket_claim_release(struct objects *o, const struct bucket_claim *self,
			      char problem[OBJECTS_PROBLEM_MAX])
{
	struct claiming c = begin(o, self, problem);
	enum err e = list_claims(&c);

	if (e || !c.has_own || is_superseded(&c, self))
		return e;
	e = remove_generations(&c, UINT64_MAX);
	if (e)
		return e;
	e = c.rival[0] ? ERR_NOTEMPTY : check_empty(&c);
	if (!e)
		e = requested(&c, objects_remove(o, MARKER, TIMEOUT_MS));
	if (e && e != ERR_NOTEMPTY)
		return e;
	return requested(&c, objects_remove(o, c.name, TIMEOUT_MS));
}

enum err bucket_claim_identify(struct objects *o, const struct folder_id *folder,
			       char problem[OBJECTS_PROBLEM_MAX])
{
	const struct claiming c = {.objects = o, .folder = folder, .problem = problem};

	problem[0] = '\0';
	return identify(&c);
}
