// SPDX-License-Identifier: MIT
/* bases.c - choose the bases of a patch: see bases.h */
#include "replica/transfer/bases.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/cells.h"
#include "replica/tree/history/history.h"
#include "replica/tree/rows.h"

constexpr uint32_t LOOKS_MAX = 4 * PATCH_BASES_MAX; /* at the entries of one version */

/* ---- the versions of a file: the current ones, and then the past ones from the newest on ---- */

struct versions {
	struct view *view;
	struct inode_row file;
	struct walk history;
	struct history_version past;
	uint32_t count;
};

static void versions_fini(struct versions *v)
{
	cells_inode_fini(&v->file);
	history_version_fini(&v->past);
}
#define auto_versions __attribute__((cleanup(versions_fini))) struct versions

static void versions_begin(struct versions *v, struct view *view, struct inode_id file)
{
	*v = (struct versions){.view = view, .history = history_versions(file, UINT64_MAX)};
	if (!cells_inode(view, file, &v->file))
		v->count = BASES_VERSIONS_MAX;
}

/* Get the next version that has blocks. */
static bool versions_next(struct versions *v, struct manifest *ret)
{
	while (v->count < BASES_VERSIONS_MAX) {
		const uint32_t k = v->count++;
		const bool is_current = k < v->file.heads_count;

		if (!is_current && !history_versions_next(v->view, &v->history, &v->past))
			return false;
		const struct bytes content =
			is_current ? v->file.heads[k].content : v->past.h.content;

		if (content.len && !manifest_decode(content, ret) && !ret->is_inline)
			return true;
	}
	return false;
}

/* ---- one block in one version ---- */

struct search {
	struct kv *kv;
	const struct missing *block;
	uint64_t off;
	/* The results of locate(): */
	struct span range;
	uint8_t depth;
};

/* Return true if a version has the block at the offset, and set its range and depth. */
static bool locate(struct search *s, const struct manifest *version)
{
	if (s->off >= version->size)
		return false;
	const uint8_t lowest = s->block->kind == SEAL_NODE;
	const uint8_t highest = s->block->kind == SEAL_NODE ? version->depth : 0;

	for (uint8_t depth = lowest; depth <= highest; depth++) {
		struct entry entry;
		uint64_t start;

		if (mapping_at_depth(s->kv, version, s->off, depth, &entry, &start))
			continue;
		if (memcmp(&entry.name, &s->block->name, sizeof(entry.name)) != 0)
			continue;
		s->range = (struct span){start, entry.len};
		s->depth = depth;
		return true;
	}
	return false;
}

struct candidate {
	struct patch_bases bases;
	uint64_t bytes; /* of the range that they cover */
	bool lacks_blocks; /* the version has others there, which are not stored */
};

static struct candidate examine(const struct search *s, const struct manifest *version)
{
	const uint64_t end = MIN(s->range.off + s->range.len, version->size);
	struct candidate c = {0};
	uint64_t off = s->range.off;

	if (s->depth > version->depth)
		return c;
	for (uint32_t k = 0; k < LOOKS_MAX && off < end && c.bases.count < PATCH_BASES_MAX; k++) {
		struct entry entry;
		uint64_t start;

		if (mapping_at_depth(s->kv, version, off, s->depth, &entry, &start)) {
			c.lacks_blocks = true;
			break;
		}
		const uint64_t next = MIN(start + entry.len, end);

		if (entry.kind != ENTRY_HOLE && mapping_has(s->kv, &entry.name) == ERR_OK) {
			c.bases.at[c.bases.count++] = entry.name;
			c.bytes += next - off;
		} else if (entry.kind != ENTRY_HOLE) {
			c.lacks_blocks = true;
		}
		off = next;
	}
	return c;
}

static bool suffices(const struct candidate *c)
{
	return c->bases.count > 0 && !c->lacks_blocks;
}

/* ---- the search ---- */

static bool find_target(struct bases *b, struct view *view, struct search *s, struct inode_id file)
{
	if (inode_equal(b->file, file) && locate(s, &b->target))
		return true;
	auto_versions versions;

	*b = (struct bases){.file = file};
	versions_begin(&versions, view, file);
	while (versions_next(&versions, &b->target))
		if (locate(s, &b->target))
			return true;
	b->target.size = 0;
	return false;
}

/* Find the nearest newer version that suffices, or else the nearest older one.  Without either,
 * take the version that covers the most. */
static struct candidate find_source(struct bases *b, struct view *view, struct search *s)
{
	struct candidate best = {0};
	struct manifest version;
	bool is_older = false;
	auto_versions versions;

	versions_begin(&versions, view, b->file);
	while (!(is_older && suffices(&best)) && versions_next(&versions, &version)) {
		if (locate(s, &version)) {
			is_older = true;
			continue;
		}
		const struct candidate c = examine(s, &version);

		if (suffices(&c) || (!suffices(&best) && c.bytes > best.bytes)) {
			best = c;
			b->source = version;
		}
		if (is_older && !c.lacks_blocks && !c.bases.count) /* The range is new. */
			break;
	}
	return best;
}

/* A file may have a long history of which nothing is here.  So searches that fail become rarer. */
static bool is_search_due(uint32_t misses)
{
	return (misses & (misses - 1)) == 0;
}

void bases_find(struct bases *b, struct view *view, struct kv *kv, const struct missing *block,
		struct fetch_origin origin, struct patch_bases *ret)
{
	struct search s = {.kv = kv, .block = block, .off = origin.off};
	struct candidate c = {0};
	const enum err earlier = view->bad;

	view->bad = ERR_OK;
	if (find_target(b, view, &s, origin.file)) {
		if (b->source.size)
			c = examine(&s, &b->source);
		if (!suffices(&c) && is_search_due(b->misses++))
			c = find_source(b, view, &s);
		if (suffices(&c))
			b->misses = 0;
	}
	view->bad = earlier;
	*ret = c.bases;
}
