/* SPDX-License-Identifier: MIT */
/*
 * objects.h - the objects below one prefix of a bucket
 *
 * This is all that the daemon knows about object storage.  An implementation embeds struct objects
 * as its first member.  Any number of threads may call it at once, but none with the folder lock.
 * A call blocks until it has a result, and retries by itself until its timeout has passed.
 *
 * A name is relative to the prefix.  It consists of lower-case letters, digits, '-' and '/'.
 *
 * Every call can fail in these ways.  objects_problem() then has the details.
 *
 *	ERR_UNREACHABLE  the server or peerfs-s3 does not answer, or keeps failing
 *	ERR_TIMEDOUT     the timeout has passed
 *	ERR_REFUSED      the credentials, certificate, region or bucket are wrong
 *	ERR_NOSPC        the bucket has reached its quota
 *	ERR_CLOSED       objects_cancel() was called
 *	ERR_NOMEM
 */
#ifndef OBJECTS_H
#define OBJECTS_H

#include "base/bytes.h"
#include "base/err.h"

#define OBJECTS_NAME_MAX 128 /* with the terminating zero */
#define OBJECTS_PROBLEM_MAX 256
#define OBJECTS_PROBE_DIR "probe/" /* for objects that only test the server */

struct objects_entry {
	const char *name;
	uint64_t size;
	struct bytes version; /* its id, in a listing of old versions */
};
/* Receive one object of a listing.  An error ends the listing, and becomes its result. */
typedef enum err objects_show(void *arg, const struct objects_entry *entry);

struct objects_range {
	uint64_t offset;
	size_t len; /* at least 1 */
	void *to;
};

enum objects_trait { /* what the server's answers have shown */
		     OBJECTS_VERSIONED = 1, /* a deleted object stays as an old version */
		     OBJECTS_LOCKED = 2, /* uploads need Content-MD5, as with Object Lock */
		     OBJECTS_UNDELETABLE = 4, /* the last deletion was refused */
};

struct objects;
struct objects_ops {
	enum err (*put)(struct objects *o, const char *name, struct bytes data,
			uint32_t timeout_ms);
	enum err (*get)(struct objects *o, const char *name, const struct objects_range *range,
			uint32_t timeout_ms);
	enum err (*list)(struct objects *o, const char *start, objects_show *show, void *arg,
			 uint32_t timeout_ms);
	enum err (*remove)(struct objects *o, const char *name, uint32_t timeout_ms);
	void (*problem)(struct objects *o, char ret[OBJECTS_PROBLEM_MAX]);
	uint64_t (*requests)(struct objects *o);
	void (*cancel)(struct objects *o);
	void (*free)(struct objects *o);
	enum err (*list_versions)(struct objects *o, const char *start, objects_show *show,
				  void *arg, uint32_t timeout_ms);
	enum err (*remove_version)(struct objects *o, const struct objects_entry *entry,
				   uint32_t timeout_ms);
	unsigned (*traits)(struct objects *o);
};
struct objects {
	const struct objects_ops *ops;
};

/* Write an object of at most 1 GiB.  On success it is durable, and the server has been given a
 * checksum to verify. */
MUST_USE static inline enum err objects_put(struct objects *o, const char *name, struct bytes data,
					    uint32_t timeout_ms)
{
	return o->ops->put(o, name, data, timeout_ms);
}

/* Read a range with one request.  ERR_NOENT: there is no such object.  ERR_DAMAGED: it ends before
 * the range does.  The timeout starts again whenever bytes of the range arrive. */
MUST_USE static inline enum err objects_get(struct objects *o, const char *name,
					    const struct objects_range *range, uint32_t timeout_ms)
{
	return o->ops->get(o, name, range, timeout_ms);
}

/* Show the objects whose names begin with start, in any order.  Objects with invalid
 * names are left out.  The timeout applies to each page.  show() may call the other functions. */
MUST_USE static inline enum err objects_list(struct objects *o, const char *start,
					     objects_show *show, void *arg, uint32_t timeout_ms)
{
	return o->ops->list(o, start, show, arg, timeout_ms);
}

static inline enum err objects_stop_at_first(void *arg, const struct objects_entry *entry)
{
	(void)arg;
	(void)entry;
	return ERR_NOTEMPTY;
}

/* Do objects_get(), and check a refusal with a listing.  Some servers do not tell a key that is
 * limited to a prefix that an object is missing. */
MUST_USE static inline enum err objects_read(struct objects *o, const char *name,
					     const struct objects_range *range, uint32_t timeout_ms)
{
	const enum err e = objects_get(o, name, range, timeout_ms);

	return e == ERR_REFUSED && !objects_list(o, name, objects_stop_at_first, NULL, timeout_ms)
		       ? ERR_NOENT
		       : e;
}

/* Return true if a read may have failed because of its object, such as an archived one. */
static inline bool objects_is_unreadable(enum err e)
{
	return e == ERR_REFUSED || e == ERR_UNREACHABLE || e == ERR_TIMEDOUT;
}

/* Delete an object.  This also succeeds if the object does not exist. */
MUST_USE static inline enum err objects_remove(struct objects *o, const char *name,
					       uint32_t timeout_ms)
{
	return o->ops->remove(o, name, timeout_ms);
}

/* Update the traits, and list the versions that are not current, without delete markers.
 * ERR_NOTSUP: the server works, but does not list versions for this key. */
MUST_USE static inline enum err objects_list_versions(struct objects *o, const char *start,
						      objects_show *show, void *arg,
						      uint32_t timeout_ms)
{
	return o->ops->list_versions(o, start, show, arg, timeout_ms);
}

/* Delete an old version for good. */
MUST_USE static inline enum err
objects_remove_version(struct objects *o, const struct objects_entry *entry, uint32_t timeout_ms)
{
	return o->ops->remove_version(o, entry, timeout_ms);
}

/* Return a set of enum objects_trait, without a request. */
static inline unsigned objects_traits(struct objects *o)
{
	return o->ops->traits(o);
}

/* Describe the last failure for the user, in printable ASCII.  ERR_NOENT and ERR_DAMAGED do not
 * count. */
static inline void objects_problem(struct objects *o, char ret[OBJECTS_PROBLEM_MAX])
{
	o->ops->problem(o, ret);
}

/* Return the number of requests that were sent to the server, including retries. */
static inline uint64_t objects_requests(struct objects *o)
{
	return o->ops->requests(o);
}

/* Make all present and future calls fail at once. */
static inline void objects_cancel(struct objects *o)
{
	o->ops->cancel(o);
}

/* No call may be running.  Accepts NULL. */
static inline void objects_free(struct objects *o)
{
	if (o)
		o->ops->free(o);
}

#endif
