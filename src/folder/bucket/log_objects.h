/* SPDX-License-Identifier: MIT */
/* log_objects.h - list, read, write and delete the objects of a bucket's log */
#ifndef LOG_OBJECTS_H
#define LOG_OBJECTS_H

#include "bucket/objects.h"
#include "codec/bucket_format.h"

#define LOG_OBJECTS_TIMEOUT_MS 30000 /* of a request; more for a large object */

struct log_object {
	struct bucket_log_id id;
	uint64_t size;
};

struct log_objects { /* a zeroed struct is empty */
	struct log_object *at;
	uint32_t count, capacity;
};

enum err log_objects_add(struct log_objects *list, const struct log_object *object) MUST_USE;
void log_objects_fini(struct log_objects *list);

/* Order objects by their start, and the longest first.  Causes then come before their effects. */
int log_objects_compare(const void *a, const void *b);
/* Return true if a list in that order has this object with this size. */
bool log_objects_has(const struct log_objects *list, const struct log_object *object);

struct log_retention {
	uint32_t count; /* of the objects that state one */
	uint32_t days; /* the longest */
};

/* Replace the contents of ret by the objects of the log, in that order.  Unknown names are left
 * out.  ERR_FULL: there are too many. */
enum err log_objects_list(struct objects *o, struct log_objects *ret,
			  struct log_retention *ret_retention) MUST_USE;

/* Replace the contents of entries by those of an object.  ERR_NOENT: it is gone.  ERR_DAMAGED: it
 * is damaged, or of another folder.  ERR_VERSION: it has a newer format. */
enum err log_objects_read(struct objects *o, const struct folder_id *folder,
			  const struct log_object *object, struct wr *entries) MUST_USE;

enum err log_objects_write(struct objects *o, const struct folder_id *folder,
			   const struct bucket_log_id *id, struct bytes entries) MUST_USE;
enum err log_objects_remove(struct objects *o, const struct bucket_log_id *id) MUST_USE;

/* State a retention time.  With has_others, also delete the objects that state another. */
enum err log_objects_set_retention(struct objects *o, uint32_t days, bool has_others) MUST_USE;

#endif
