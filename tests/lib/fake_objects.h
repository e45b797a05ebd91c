/* SPDX-License-Identifier: MIT */
/*
 * fake_objects.h - a bucket in memory, with injected failures
 *
 * A bucket outlives its connections, so a test can restart a device or connect a second one.  Any
 * thread may call any function.
 */
#ifndef FAKE_OBJECTS_H
#define FAKE_OBJECTS_H

#include "bucket/objects.h"

#define FAKE_OBJECTS_PAGE 1000 /* objects in one request of a listing */

enum fake_call { FAKE_PUT = 1, FAKE_GET = 2, FAKE_LIST = 4, FAKE_REMOVE = 8, FAKE_ALL = 15 };
enum fake_when { FAKE_BEFORE, FAKE_AFTER }; /* the request takes effect */

struct fake_objects;
struct fake_objects *fake_objects_new(void);
/* Free the bucket.  Its connections must have been freed. */
void fake_objects_free(struct fake_objects *f);
/* Return a new connection.  Free it with objects_free(). */
struct objects *fake_objects_connect(struct fake_objects *f);

/* In the following, calls is a set of enum fake_call. */

/* Make these calls fail with e and have no effect.  ERR_OK ends the outage. */
void fake_objects_outage(struct fake_objects *f, unsigned calls, enum err e);
/* From now on, let removals succeed and have no effect. */
void fake_objects_ignore_removals(struct fake_objects *f);
/* Make the n-th of these requests from now fail with e, once.  1 is the next, and 0 is none. */
void fake_objects_fail_nth(struct fake_objects *f, unsigned calls, uint64_t n, enum fake_when when,
			   enum err e);
/* Return true if the request that fake_objects_fail_nth() chose has been made. */
bool fake_objects_has_failed(struct fake_objects *f);
/* Make these calls hang until they time out, are cancelled, or are released by calls = 0. */
void fake_objects_hang(struct fake_objects *f, unsigned calls);
/* Wait until at least count calls are hanging.  Aborts after a minute. */
void fake_objects_wait_hanging(struct fake_objects *f, unsigned count);
/* Return the longest timeout that a hanging read of a pack has had, or 0 if there was none. */
uint32_t fake_objects_read_timeout_ms(struct fake_objects *f);

/* Return the number of these requests so far, over all connections and including failed ones. */
uint64_t fake_objects_requests(struct fake_objects *f, unsigned calls);
/* Wait until that number is at least count.  Aborts after a minute. */
void fake_objects_wait_requests(struct fake_objects *f, unsigned calls, uint64_t count);

/* The following functions are not requests, and never fail by injection. */

/* Return the number of objects whose names begin with start, and their total size. */
size_t fake_objects_count(struct fake_objects *f, const char *start);
uint64_t fake_objects_bytes(struct fake_objects *f, const char *start);
/* Find the name of the n-th of those objects, counted from 0.  Returns false if there are fewer. */
bool fake_objects_name(struct fake_objects *f, const char *start, size_t n,
		       char ret[OBJECTS_NAME_MAX]);
/* Return true if any object contains these bytes. */
bool fake_objects_contain(struct fake_objects *f, struct bytes needle);

/* Damage an object, which must exist: invert one byte, shorten it, or delete it. */
void fake_objects_corrupt(struct fake_objects *f, const char *name, uint64_t offset);
void fake_objects_truncate(struct fake_objects *f, const char *name, uint64_t size);
void fake_objects_lose(struct fake_objects *f, const char *name);

#endif
