// SPDX-License-Identifier: MIT
/* treewalk.c - see treewalk.h */
#include "base/treewalk.h"
#include "base/ids.h"
#include <stdlib.h>

struct treewalk_name {
	size_t len;
	uint8_t bytes[NAME_BYTES_MAX + 1];
};

enum err treewalk_init(struct treewalk *walk, size_t dir_size, size_t depth_max)
{
	assert(dir_size > 0 && depth_max > 0);
	/* Most walks use few of the levels, so only treewalk_enter() initializes them. */
	*walk = (struct treewalk){.names = reallocarray(nullptr, depth_max, sizeof(*walk->names)),
				  .dirs = reallocarray(nullptr, depth_max, dir_size),
				  .dir_size = dir_size,
				  .depth_max = depth_max};
	if (walk->names && walk->dirs)
		return ERR_OK;
	treewalk_free(walk);
	return fail(ERR_NOMEM);
}

void treewalk_free(struct treewalk *walk)
{
	free(walk->names);
	free(walk->dirs);
	*walk = (struct treewalk){0};
}

bool treewalk_enter(struct treewalk *walk, const void *dir)
{
	if (walk->depth == walk->depth_max)
		return false;
	memcpy(walk->dirs + walk->depth * walk->dir_size, dir, walk->dir_size);
	walk->depth++;
	treewalk_advance(walk, bytes_text(""));
	return true;
}

enum err treewalk_run(struct treewalk *walk, const struct treewalk_visitor *visitor)
{
	while (walk->depth > 0) {
		void *dir = walk->dirs + (walk->depth - 1) * walk->dir_size;
		enum err e = visitor->next(visitor->arg, walk, dir);

		if (e == ERR_NOENT) {
			walk->depth--;
			e = visitor->leave ? visitor->leave(visitor->arg, dir) : ERR_OK;
		}
		if (e)
			return e;
	}
	return ERR_OK;
}

struct bytes treewalk_position(const struct treewalk *walk)
{
	assert(walk->depth > 0);
	const struct treewalk_name *position = &walk->names[walk->depth - 1];

	return (struct bytes){position->bytes, position->len};
}

void treewalk_advance(struct treewalk *walk, struct bytes name)
{
	assert(walk->depth > 0 && name.len <= NAME_BYTES_MAX);
	struct treewalk_name *position = &walk->names[walk->depth - 1];

	memcpy(position->bytes, name.at, name.len);
	position->bytes[name.len] = 0;
	position->len = name.len;
}
