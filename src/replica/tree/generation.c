// SPDX-License-Identifier: MIT
/*
 * generation.c - tell callers that cache the paths of directories when those may have changed
 *
 * A path can only lead elsewhere after a directory has got or lost one of the names in that path.
 * The view therefore remembers the last such generation for each hash of a name.  Creating or
 * removing a directory then leaves most other paths valid.
 */
#include "replica/tree/generation.h"
#include "base/hash.h"
#include "replica/tree/view_impl.h"

static size_t slot_of(const struct view *v, struct bytes name)
{
	return hash_xxh(name, 0) % ARRAY_LEN(v->generation.of_names);
}

uint64_t generation_now(const struct view *v)
{
	return v->generation.now;
}

bool generation_keeps_path(const struct view *v, uint64_t since, struct bytes path)
{
	if (v->generation.of_all > since)
		return false;
	for (size_t at = 0; v->generation.now != since && at < path.len;) {
		const struct bytes name = bytes_text((const char *)path.at + at);

		if (v->generation.of_names[slot_of(v, name)] > since)
			return false;
		at += name.len + 1;
	}
	return true;
}

void generation_note_name(struct view *v, struct bytes name)
{
	v->generation.of_names[slot_of(v, name)] = ++v->generation.now;
}

void generation_note_all(struct view *v)
{
	v->generation.of_all = ++v->generation.now;
}
