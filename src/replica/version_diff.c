// SPDX-License-Identifier: MIT
/* version_diff.c - see version_diff.h */
#include "replica/version_diff.h"
#include "replica/parts/core/core.h"
#include "replica/transfer/mapping.h"

constexpr uint32_t STEPS_MAX = 8192; /* The caller holds the folder's lock. */

struct part { /* the rest of an entry of the later version */
	uint64_t end;
	bool is_equal;
};

static bool has_entry(struct kv *kv, const struct manifest *m, uint8_t depth, uint64_t start,
		      const struct entry *wanted)
{
	struct entry found;
	uint64_t found_start;

	if (depth > m->depth || start >= m->size)
		return false;
	if (mapping_at_depth(kv, m, start, depth, &found, &found_start))
		return false;
	return found_start == start && found.kind == wanted->kind && found.len == wanted->len &&
	       memcmp(&found.id, &wanted->id, sizeof(found.id)) == 0;
}

/* Descend to the largest entry at an offset that both versions have, or else to the smallest. */
static struct part compare_at(struct kv *kv, const struct manifest *earlier,
			      const struct manifest *later, uint64_t off)
{
	struct part part = {.end = later->size};

	for (uint8_t depth = later->depth;; depth--) {
		struct entry entry;
		uint64_t start;

		if (mapping_at_depth(kv, later, off, depth, &entry, &start))
			return part;
		part = (struct part){start + entry.len,
				     has_entry(kv, earlier, depth, start, &entry)};
		if (part.is_equal || depth == 0)
			return part;
	}
}

static void add_range(struct version_diff *diff, uint64_t off, uint64_t end)
{
	struct span *last = diff->count ? &diff->ranges[diff->count - 1] : nullptr;

	if (last && (last->off + last->len == off || diff->count == VERSION_DIFF_RANGES_MAX))
		last->len = end - last->off;
	else
		diff->ranges[diff->count++] = (struct span){off, end - off};
}

enum err version_diff_find(struct node *n, struct bytes earlier, struct bytes later,
			   struct version_diff *ret)
{
	struct manifest old, new;
	uint64_t off = 0;

	if (manifest_decode(earlier, &old) || manifest_decode(later, &new))
		return fail(ERR_MALFORMED);
	const uint64_t common = old.is_inline || new.is_inline ? 0 : MIN(old.size, new.size);

	ret->count = 0;
	for (uint32_t steps = 0; off < common && steps < STEPS_MAX; steps++) {
		const struct part part = compare_at(n->kv, &old, &new, off);

		if (part.end <= off || part.end > new.size) /* A node contradicts its parent. */
			return fail(ERR_MALFORMED);
		if (!part.is_equal)
			add_range(ret, off, part.end);
		off = part.end;
	}
	if (off < new.size)
		add_range(ret, off, new.size);
	return ERR_OK;
}
