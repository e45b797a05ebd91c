/* SPDX-License-Identifier: MIT */
/* rows.h - the view's rows: keys, bytes, and the write set of the record being applied */
#ifndef ROWS_H
#define ROWS_H

#include "replica/tree/view_impl.h"

/* keys */
struct rkey rows_key(enum table t);
struct rkey rows_key_view(enum view_row r);
struct rkey rows_key_of_inode(enum table t, struct inode_id i);
struct rkey rows_key_mark(enum mark_row r, struct inode_id i);
struct inode_id rows_key_inode_at(const struct rkey *k, size_t offset);
void rows_key_inode(struct rkey *k, struct inode_id i);
void rows_key_name(struct rkey *k, struct name_id n);
void rows_key_u64(struct rkey *k, uint64_t x);
void rows_key_text(struct rkey *k, struct bytes name); /* with its end mark */
void rows_key_part(struct rkey *k, struct bytes b); /* these bytes alone */
void rows_key_after(struct rkey *k, struct bytes name); /* just behind all rows of name */
struct bytes rows_key_bytes(const struct rkey *k);
/* Reading a key of 'table parent name...': what follows the name stays in *r.  False: it is none.
 */
bool rows_key_place(const struct rkey *k, size_t skip, struct inode_id *parent, struct bytes *name,
		    struct rd *r);

/* rows; false: absent (or v->bad).  Values are copied. */
bool rows_get(struct view *v, const struct rkey *k, struct wr *value);
bool rows_peek(struct view *v, const struct rkey *k, struct bytes *ret); /* until the next call */
bool rows_has(struct view *v, const struct rkey *k);
/* The first row at or beyond from whose key shares its first within bytes. */
bool rows_next(struct view *v, const struct rkey *from, size_t within, bool beyond,
	       struct rkey *key, struct wr *value);
/* Whether any row's key starts so. */
bool rows_any(struct view *v, const struct rkey *prefix);
bool rows_each(struct view *v, struct walk *w, struct wr *value);
bool rows_each_peek(struct view *v, struct walk *w, struct bytes *value); /* until the next call */
void rows_put(struct view *v, const struct rkey *k, struct bytes value);
/* The same in two steps: the value is written between them, and nothing else is put or read. */
struct wr *rows_begin(struct view *v, const struct rkey *k);
void rows_end(struct view *v);
void rows_del(struct view *v, const struct rkey *k);
void rows_flush(struct view *v);
void rows_drop(struct view *v);
void rows_fail(struct view *v, enum err e); /* keeps the first */
void rows_wr(struct view *v, const struct wr *w); /* fails if the buffer ran out of memory */
void *rows_grow(struct view *v, void *at, uint32_t count, uint32_t *room, size_t size);

/* A pass visits the rows of several prefixes in turn, in slices of work.  It starts zeroed. */
#define ROWS_PASS_WORK 500000
struct rows_pass {
	unsigned phase;
	struct rkey at; /* the last row that the phase has visited */
};
struct rows_phase {
	char prefix[4]; /* it ends with a NUL */
	/* The write set is flushed after each call. */
	void (*visit)(struct view *v, const struct rkey *key, struct bytes value);
};
/* Read the next row of the current phase.  If it has none, begin the next and return false. */
bool rows_pass_next(struct view *v, struct rows_pass *pass, const char *prefix, struct wr *value);
/* Do one slice.  Return true if the first count phases are complete. */
bool rows_run_pass(struct view *v, struct rows_pass *pass, const struct rows_phase *phases,
		   size_t count);

/* rows_cache.c: the kv itself, below the write set.  False: absent, or v->bad.  Results are
 * borrowed until the next call. */
#define ROW_CACHED_MAX 2048 /* bytes of a value that is kept */
bool rows_cache_new(struct view *v); /* false: no memory */
void rows_cache_clear(struct view *v); /* others have written its rows */
void rows_cache_free(struct view *v);
void rows_check(struct view *v); /* asserts that what is cached is what the kv says */
bool rows_stored(struct view *v, struct bytes key, struct bytes *ret);
bool rows_stored_next(struct view *v, const struct kv_from *from, struct bytes *key,
		      struct bytes *value);
void rows_store(struct view *v, struct bytes key, const struct bytes *value); /* NULL: delete */

static inline struct link_summary *rows_link_slot(struct view *v, struct inode_id file)
{
	return &v->links[(file.inc + file.op) % ARRAY_LEN(v->links)];
}
/* Return the valid summary of a file's names, or NULL. */
struct link_summary *rows_link_summary(struct view *v, struct inode_id file);

/* Work, as view_work() counts it.  Beyond the limit of a trial v->bad is ERR_TOOBIG. */
#define WORK_ROW 32 /* to look for a row; to compare two ids is 1 */
void rows_overspent(struct view *v);
static inline void rows_spend(struct view *v, uint64_t work)
{
	v->work += work;
	if (v->work > v->work_max)
		rows_overspent(v);
}
/* rows_trial.c.  Unless its rows are kept, the caches are wrong at the end of a trial. */
void rows_trial_begin(struct view *v, uint64_t work);
void rows_trial_note(struct view *v, struct bytes key); /* that row is about to be stored */
enum err rows_trial_end(struct view *v, bool keep) MUST_USE; /* ERR_NOMEM, ERR_IO */

/* Rows that count something. */
void rows_count(struct view *v, enum view_row which, int by);
uint64_t rows_counted(struct view *v, enum view_row which);

/* vectors */
void rows_vector_key(struct view *v, const struct vector *vec, uint8_t key[VEC_KEY_LEN]);
/* The two halves of that, for an encoded vector that is not empty. */
void rows_vector_name(struct bytes encoded, uint8_t key[VEC_KEY_LEN]);
void rows_vector_put(struct view *v, const uint8_t key[VEC_KEY_LEN], struct bytes encoded);
const struct vector *rows_vector(struct view *v, const uint8_t key[VEC_KEY_LEN]); /* borrowed */

void rows_news(struct view *v, enum change_kind kind, struct inode_id i);
void rows_touch(struct view *v, struct inode_id parent, struct bytes name);
void rows_spot_add(struct view *v, struct spots *s, struct inode_id parent, struct bytes name);
void rows_spot_push(struct view *v, struct spots *s, struct inode_id parent, struct bytes name);
bool rows_spot_in(const struct spots *s, struct inode_id parent, struct bytes name);
void rows_spots_fini(struct spots *s);

#define auto_ids __attribute__((cleanup(rows_ids_fini))) struct ids
bool rows_ids_in(const struct ids *s, struct inode_id id);
bool rows_ids_add(struct view *v, struct ids *s, struct inode_id id); /* false: it is there */
void rows_ids_push(struct view *v, struct ids *s, struct inode_id id); /* without a look */
void rows_ids_fini(struct ids *s);

#endif
