// SPDX-License-Identifier: MIT
/*
 * pastnodes.c - the inodes of past trees that the kernel knows: see pastnodes.h
 *
 * A late change from another device can alter the past.  A file's id therefore depends on its
 * version, so that the kernel never mixes the pages of two versions.  Its inode number does not.
 */
#include "fuse/past/pastnodes.h"
#include "base/hash.h"
#include "base/hashtable.h"
#include <pthread.h>
#include <stdlib.h>

#define BUCKETS_MIN 64

struct row {
	struct hashtable_link link;
	uint64_t id, lookups;
	alignas(struct pastnode) uint8_t node[]; /* stored_size() bytes of a struct pastnode */
};

struct pastnodes {
	pthread_mutex_t lock;
	struct hashtable rows;
	struct nodes *live;
};

static uint64_t tagged(uint64_t hash)
{
	return PASTNODES_TAG | hash >> 8;
}

uint64_t pastnodes_ino(uint64_t parent_ino, struct bytes name, uint64_t salt)
{
	const uint64_t place[] = {parent_ino, salt};

	return tagged(
		hash_xxh(name, hash_xxh((struct bytes){(const void *)place, sizeof(place)}, 0)));
}

static size_t stored_size(enum inode_type type)
{
	return type == TYPE_DIR ? sizeof(struct pastnode) : offsetof(struct pastnode, dir);
}

static void load(const struct row *row, struct pastnode *ret)
{
	memcpy(ret, row->node, stored_size(TYPE_FILE));
	ret->dir.count = 0;
	if (ret->type == TYPE_DIR)
		memcpy(ret, row->node, stored_size(TYPE_DIR));
}

static uint64_t id_of_row(const void *row)
{
	return ((const struct row *)row)->id;
}

static struct row *find(const struct pastnodes *t, uint64_t id)
{
	struct row *row = hashtable_chain(&t->rows, id);

	while (row && row->id != id)
		row = row->link.next;
	return row;
}

static bool is_same(const struct row *row, const struct pastnode *node)
{
	struct pastnode stored;

	load(row, &stored);
	return stored.ino == node->ino && stored.type == node->type &&
	       dot_compare(stored.version, node->version) == 0 &&
	       (node->type == TYPE_DIR || inode_equal(stored.inode, node->inode));
}

/* Find the row of a node, or else return NULL and the id that it would get. */
static struct row *probe(const struct pastnodes *t, const struct pastnode *node, uint64_t *ret_id)
{
	const struct inode_id inode = node->type == TYPE_DIR ? INODE_ROOT : node->inode;
	const uint64_t key[] = {node->ino, inode.inc, inode.op, node->version.inc,
				node->version.op};
	struct known live;

	for (uint64_t attempt = 0;; attempt++) {
		*ret_id = tagged(hash_xxh((struct bytes){(const void *)key, sizeof(key)}, attempt));
		struct row *row = find(t, *ret_id);

		if (row ? is_same(row, node)
			: *ret_id > PASTNODES_AT && !nodes_get(t->live, *ret_id, &live))
			return row;
	}
}

/* Keep between one and eight buckets for each row.  Without memory, the table stays as it is. */
static void fit_buckets(struct hashtable *rows)
{
	if (rows->count > rows->buckets)
		(void)!hashtable_resize(rows, rows->buckets * 2, id_of_row);
	else if (rows->buckets > BUCKETS_MIN && rows->count < rows->buckets / 8)
		(void)!hashtable_resize(rows, rows->buckets / 2, id_of_row);
}

struct pastnodes *pastnodes_new(struct nodes *live)
{
	struct pastnodes *t = calloc(1, sizeof(*t));

	if (!t || hashtable_init(&t->rows, BUCKETS_MIN, offsetof(struct row, link))) {
		free(t);
		return NULL;
	}
	pthread_mutex_init(&t->lock, NULL);
	t->live = live;
	return t;
}

void pastnodes_free(struct pastnodes *t)
{
	struct hashtable_cursor cursor = {0};

	if (!t)
		return;
	for (struct row *row; (row = hashtable_next(&t->rows, &cursor));)
		free(row);
	hashtable_free(&t->rows);
	pthread_mutex_destroy(&t->lock);
	free(t);
}

static struct row *insert(struct pastnodes *t, uint64_t id, enum inode_type type)
{
	struct row *row = calloc(1, sizeof(*row) + stored_size(type));

	if (!row)
		return NULL;
	row->id = id;
	hashtable_insert(&t->rows, row, id);
	fit_buckets(&t->rows);
	return row;
}

enum err pastnodes_add(struct pastnodes *t, const struct pastnode *node, uint64_t *ret_id)
{
	pthread_mutex_lock(&t->lock);
	struct row *row = probe(t, node, ret_id);

	if (!row)
		row = insert(t, *ret_id, node->type);
	if (row) {
		memcpy(row->node, node, stored_size(node->type));
		row->lookups++;
	}
	pthread_mutex_unlock(&t->lock);
	return row ? ERR_OK : fail(ERR_NOMEM);
}

void pastnodes_forget(struct pastnodes *t, uint64_t id, uint64_t lookups)
{
	pthread_mutex_lock(&t->lock);
	struct row *row = find(t, id);

	/* The kernel's count may include lookups that an earlier daemon answered. */
	if (row && row->lookups > lookups) {
		row->lookups -= lookups;
	} else if (row) {
		hashtable_remove(&t->rows, row, id);
		free(row);
		fit_buckets(&t->rows);
	}
	pthread_mutex_unlock(&t->lock);
}

bool pastnodes_get(struct pastnodes *t, uint64_t id, struct pastnode *ret)
{
	pthread_mutex_lock(&t->lock);
	const struct row *row = find(t, id);

	if (row && ret)
		load(row, ret);
	pthread_mutex_unlock(&t->lock);
	return row != NULL;
}

bool pastnodes_get_dir(struct pastnodes *t, uint64_t ino, struct pastnode *ret)
{
	uint64_t id;

	pthread_mutex_lock(&t->lock);
	const struct row *row = probe(t, &(struct pastnode){.ino = ino, .type = TYPE_DIR}, &id);

	if (row)
		load(row, ret);
	pthread_mutex_unlock(&t->lock);
	return row != NULL;
}

struct pastnodes_counts pastnodes_counts(struct pastnodes *t)
{
	pthread_mutex_lock(&t->lock);
	const struct pastnodes_counts counts = {t->rows.count, t->rows.buckets};

	pthread_mutex_unlock(&t->lock);
	return counts;
}
