/* SPDX-License-Identifier: MIT */
/*
 * generations.h - a spare set of tables beside the live ones
 *
 * A second tree is built in the spare tables while programs use the live one.  Both sets are in one
 * kv.  A swap exchanges the tables that schema.h marks as dropped, by writing a single row.
 *
 * One job at a time has the spare tables.  A new claim ends the previous one, so a job must check
 * its claim before each slice of work.
 */
#ifndef GENERATIONS_H
#define GENERATIONS_H

#include "replica/db/kv.h"

struct generations;

/* kv must outlive the result.  Returns NULL without memory, or if kv cannot be read. */
struct generations *generations_new(struct kv *kv);
void generations_free(struct generations *g); /* accepts NULL */

/* Both results stay valid, and keep their meaning after a swap.  The spare kv has every table. */
struct kv *generations_live(struct generations *g);
struct kv *generations_spare(struct generations *g);

/* Claim the spare tables, and return a number that is not 0.  Clear them before using them. */
uint64_t generations_claim(struct generations *g);
bool generations_is_held(const struct generations *g, uint64_t claim);
bool generations_is_claimed(const struct generations *g);
/* End a claim.  Nothing happens if it has already ended. */
void generations_release(struct generations *g, uint64_t claim);

/* Return true if the spare tables may have rows that no job needs. */
bool generations_has_garbage(const struct generations *g);
/* Delete a few thousand spare rows.  Returns ERR_AGAIN if more are left. */
enum err generations_clear(struct generations *g) MUST_USE;

/* Exchange the dropped tables.  Whoever caches their rows must read them again. */
enum err generations_swap(struct generations *g) MUST_USE;

#endif
