// SPDX-License-Identifier: MIT
/* exchange_tree.c - see exchange_tree.h */
#include "exchange/exchange_tree.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include <stdio.h>

void *exchange_tree_need(void *pointer)
{
	if (pointer)
		return pointer;
	(void)fputs("peerfs: the exchange with guests has run out of memory\n", stderr);
	_Exit(EXIT_FAILURE);
}

void exchange_tree_store(struct map *map, struct bytes key, struct bytes value)
{
	if (map_put(map, key, value))
		(void)exchange_tree_need(nullptr);
}

struct exchange_entry exchange_tree_get(const struct map *tree, struct bytes path)
{
	struct exchange_entry entry = {};
	struct bytes value;

	if (map_get(tree, path, &value))
		memcpy(&entry, value.at, sizeof(entry));
	return entry;
}

void exchange_tree_put(struct map *tree, struct bytes path, const struct exchange_entry *entry)
{
	if (entry->type == EXCHANGE_ABSENT)
		(void)map_del(tree, path);
	else
		exchange_tree_store(tree, path,
				    (struct bytes){(const uint8_t *)entry, sizeof(*entry)});
}

/* In "a/..", the name "a" may be another link, so only a leading ".." has a known meaning. */
static uint16_t climb_of(struct bytes target)
{
	bool has_descended = false;
	uint16_t climb = 0;

	if (!target.len || target.len >= EXCHANGE_PATH_MAX || target.at[0] == '/')
		return EXCHANGE_CLIMB_ANY;
	for (size_t at = 0; at < target.len;) {
		const uint8_t *slash = memchr(target.at + at, '/', target.len - at);
		const size_t end = slash ? (size_t)(slash - target.at) : target.len;
		const struct bytes name = {target.at + at, end - at};
		const bool is_up = bytes_equal(name, bytes_text(".."));

		if (is_up && has_descended)
			return EXCHANGE_CLIMB_ANY;
		climb += is_up;
		has_descended |= !is_up && name.len && !bytes_equal(name, bytes_text("."));
		at = end + 1;
	}
	return climb;
}

void exchange_tree_set_target(struct exchange_entry *link, struct bytes target)
{
	struct hash hash;

	hash_blake(target, &hash);
	link->version = (struct dot){bytes_get_u64(hash.b) | 1, bytes_get_u64(hash.b + 8)};
	link->climb = climb_of(target);
}

struct bytes exchange_tree_parent(struct bytes path)
{
	const uint8_t *slash = memrchr(path.at, '/', path.len);

	return (struct bytes){path.at, slash ? (size_t)(slash - path.at) : 0};
}

struct bytes exchange_tree_name(struct bytes path)
{
	const size_t dir_len = exchange_tree_parent(path).len, start = dir_len ? dir_len + 1 : 0;

	return (struct bytes){path.at + start, path.len - start};
}

char *exchange_tree_join(struct bytes dir, struct bytes rest)
{
	char *path = exchange_tree_need(malloc(dir.len + rest.len + 2));
	char *end = mempcpy(path, dir.at, dir.len);

	if (dir.len && rest.len)
		*end++ = '/';
	end = mempcpy(end, rest.at, rest.len);
	*end = '\0';
	return path;
}

bool exchange_tree_is_below(struct bytes path, struct bytes dir)
{
	return path.len > dir.len && bytes_prefix(path, dir) &&
	       (!dir.len || path.at[dir.len] == '/');
}

bool exchange_tree_walk(struct exchange_walk *walk)
{
	struct bytes key, value;

	if (!walk->path) { /* "a/" is after "a.txt", and before "a/b". */
		walk->path = exchange_tree_join(walk->dir, bytes_text("/"));
		walk->path[strlen(walk->path) - 1] = '\0';
	}
	if (!map_next(walk->map, bytes_text(walk->path), true, &key, &value))
		return false;
	if (!exchange_tree_is_below(key, walk->dir))
		return false;
	free(walk->path);
	walk->path = exchange_tree_join(key, bytes_text(""));
	return true;
}

void exchange_tree_end_walk(struct exchange_walk *walk)
{
	free(walk->path);
	walk->path = nullptr;
}
