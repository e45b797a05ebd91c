// SPDX-License-Identifier: MIT
/* node_probe.c - see node_probe.h */
#include "replica/parts/fs/node_probe.h"
#include "replica/content/reads.h"
#include "replica/parts/copies/verdict.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_keep.h"

#define LOOKS_MAX 65536 /* blocks of one file; a part that is here beyond them is not noticed */

enum probe_need node_probe_decide(const struct probe_facts *facts)
{
	if (facts->bytes_here > NODE_PROBE_SNIFFED_BYTES) /* A half-watched film plays offline. */
		return PROBE_SPARES_PARTIAL;
	if (!facts->lacks_block)
		return PROBE_SPARES_COMPLETE;
	if (facts->is_damaged && facts->bytes_here > NODE_PROBE_REMNANT_BYTES)
		return PROBE_SPARES_REMNANT;
	if (facts->is_written) /* What was appended here can be read back. */
		return PROBE_SPARES_WRITTEN;
	if (facts->has_source && !facts->has_failed) /* A probe would only cost time. */
		return PROBE_SPARES_SUPPLIED;
	return PROBE_NEEDED;
}

struct scan {
	struct manifest manifest;
	uint64_t off, first_missing;
	uint32_t looks;
};

/* Add the next block to the facts.  Returns false if no further block can change the decision. */
static bool scan_block(struct node *n, struct scan *s, struct probe_facts *facts)
{
	struct missing node;
	struct entry block;
	uint64_t start;

	if (s->off >= s->manifest.size || s->looks++ == LOOKS_MAX)
		return false;
	const enum err e = mapping_find(n->kv, &s->manifest, s->off, &block, &start, &node);

	if (e && e != ERR_AGAIN) /* The reads report a damaged index. */
		return false;
	const bool is_chunk = !e && block.kind != ENTRY_HOLE;

	if (is_chunk && !mapping_has(n->kv, &block.name)) {
		facts->bytes_here += block.len;
	} else if ((e || is_chunk) && !facts->lacks_block) {
		facts->lacks_block = true;
		facts->is_damaged = is_chunk && node_keep_is_damaged(n, &block.name);
		s->first_missing = s->off;
	}
	s->off = start + block.len;
	return facts->bytes_here <= NODE_PROBE_SNIFFED_BYTES;
}

static bool has_source(struct node *n, const struct content_opened *file)
{
	const struct verdict_sources sources = verdict_sources(n, file->inode, file->version);

	if (sources.has_answering_keeper)
		return true;
	return sources.has_author && !sources.is_author_unresponsive;
}

bool node_probe_offsets(struct node *n, uint64_t file, uint64_t ret[NODE_PROBE_READS])
{
	const struct content_opened opened = content_describe_open(n->content, file);
	struct probe_facts facts = {.is_written = opened.is_written};
	struct scan s;
	bool has_more = true;

	if (!opened.manifest.len || manifest_decode(opened.manifest, &s.manifest))
		return false;
	if (s.manifest.is_inline)
		return false;
	s.off = s.first_missing = s.looks = 0;
	/* Every open comes here, so each fact is gathered only while it can still matter. */
	while (has_more && !facts.lacks_block)
		has_more = scan_block(n, &s, &facts);
	if (node_probe_decide(&facts) != PROBE_NEEDED)
		return false;
	facts.has_source = has_source(n, &opened);
	facts.has_failed = failed_reads_find(reads_failed_versions(n->reads), opened.version) ==
			   FAILED_READ_LAST;
	while (has_more && node_probe_decide(&facts) == PROBE_NEEDED)
		has_more = scan_block(n, &s, &facts);
	ret[0] = s.manifest.size - 1; /* first, because another cache may have only the head too */
	ret[1] = s.first_missing;
	return node_probe_decide(&facts) == PROBE_NEEDED;
}
