// SPDX-License-Identifier: MIT
/* node_probe.c - see node_probe.h */
#include "replica/parts/fs/node_probe.h"
#include "replica/content/reads.h"
#include "replica/parts/copies/verdict.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/tree/notes.h"

#define LOOKS_MAX 65536 /* blocks of one file; a part that is here beyond them is not noticed */
/* A large file is sampled, because every open pays for the scan.  A gap between two samples is not
 * noticed, but reading leaves far larger ones. */
#define SAMPLES 1024

enum probe_need node_probe_decide(const struct probe_facts *facts)
{
	/* A half-watched film plays offline, unless that part has been evicted. */
	if (facts->has_right && facts->bytes_here > NODE_PROBE_SNIFFED_BYTES)
		return PROBE_SPARES_PARTIAL;
	if (!facts->lacks_block)
		return PROBE_SPARES_COMPLETE;
	if (facts->is_damaged && facts->bytes_here > NODE_PROBE_REMNANT_BYTES)
		return PROBE_SPARES_REMNANT;
	if (facts->is_unkept_edit && facts->bytes_here > NODE_PROBE_REMNANT_BYTES)
		return PROBE_SPARES_REMNANT;
	if (facts->is_written) /* What was appended here can be read back. */
		return PROBE_SPARES_WRITTEN;
	if (facts->has_source && !facts->has_failed) /* A probe would only cost time. */
		return PROBE_SPARES_SUPPLIED;
	return PROBE_NEEDED;
}

bool node_probe_earns_right(const struct probe_reading *reading)
{
	if (!reading->lacks_block ||
	    reading->bytes >= reading->file_size) /* It needs whole files. */
		return false;
	if (reading->has_right) /* It has played to the end of its part. */
		return true;
	if (reading->has_failed) /* It may be a backup that has lost the connection. */
		return false;
	return reading->bytes > NODE_PROBE_SNIFFED_BYTES; /* Less is a look at the type or tags. */
}

/* ---- the blocks that are here ---- */

struct scan {
	struct manifest manifest;
	uint64_t off, first_missing;
	uint32_t looks;
};

/* Start to scan an open file.  Returns false if it has no blocks. */
static bool scan_begin(struct scan *s, const struct content_opened *file)
{
	s->off = s->first_missing = s->looks = 0;
	if (!file->manifest.len || manifest_decode(file->manifest, &s->manifest))
		return false;
	return !s->manifest.is_inline;
}

/* Add the next block to the facts.  Returns false at the end. */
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
	if (facts->bytes_here > NODE_PROBE_SNIFFED_BYTES && s->off < s->manifest.size)
		s->off = MIN(MAX(s->off, start + s->manifest.size / SAMPLES), s->manifest.size - 1);
	return true;
}

/* Scan up to the first missing block.  Returns false if there is none. */
static bool scan_to_gap(struct node *n, struct scan *s, struct probe_facts *facts)
{
	while (!facts->lacks_block)
		if (!scan_block(n, s, facts))
			return false;
	return true;
}

/* ---- rights ---- */

/* Return the position of a program's right to a version, or the count if it has none. */
static uint32_t find_right(const struct notes_readers *readers, uint64_t program,
			   struct dot version)
{
	uint32_t i = 0;

	while (i < readers->count && (readers->at[i].program != program ||
				      dot_compare(readers->at[i].version, version) != 0))
		i++;
	return i;
}

static bool has_right(struct node *n, const struct content_opened *file, uint64_t program)
{
	const struct notes_readers readers = notes_readers(n->kv, file->inode);

	return find_right(&readers, program, file->version) < readers.count;
}

static void remove_right(struct notes_readers *readers, uint32_t i)
{
	assert(i < readers->count);
	readers->count--;
	memmove(&readers->at[i], &readers->at[i + 1],
		(readers->count - i) * sizeof(readers->at[0]));
}

enum err node_probe_on_part_read(struct node *n, struct event *ev)
{
	const struct content_opened opened = content_describe_open(n->content, ev->part.file);
	struct probe_facts facts = {0};
	struct scan s;

	if (!scan_begin(&s, &opened))
		return ERR_OK;
	struct notes_readers readers = notes_readers(n->kv, opened.inode);
	const uint32_t i = find_right(&readers, ev->program, opened.version);
	const bool is_listed = i < readers.count;
	const struct probe_reading reading = {.bytes = ev->part.bytes,
					      .file_size = s.manifest.size,
					      .lacks_block = scan_to_gap(n, &s, &facts),
					      .has_failed = ev->part.has_failed,
					      .has_right = is_listed && !ev->part.has_granted};

	if (node_probe_earns_right(&reading) == is_listed)
		return ERR_OK;
	if (is_listed) {
		remove_right(&readers, i);
		return notes_set_readers(n->kv, opened.inode, &readers);
	}
	if (readers.count == NOTES_READERS_MAX)
		remove_right(&readers, 0);
	readers.at[readers.count++] = (struct notes_reader){ev->program, opened.version};
	ev->part.has_granted = true;
	return notes_set_readers(n->kv, opened.inode, &readers);
}

/* ---- opens ---- */

static void add_sources(struct node *n, const struct content_opened *file,
			struct probe_facts *facts)
{
	const struct verdict_sources sources = verdict_sources(n, file->inode, file->version);

	facts->has_source = sources.has_answering_keeper ||
			    (sources.has_author && !sources.is_author_unresponsive);
	facts->is_unkept_edit = outbox_is_own(n->outbox, file->version.inc) &&
				!sources.has_keeper && !sources.absent_keeper;
}

/* Return true if more blocks of the file may spare it the probe. */
static bool may_be_spared(const struct probe_facts *facts)
{
	if (!facts->has_right && !facts->is_damaged && !facts->is_unkept_edit)
		return false;
	return node_probe_decide(facts) == PROBE_NEEDED;
}

bool node_probe_offsets(struct node *n, uint64_t file, uint64_t program,
			uint64_t ret[NODE_PROBE_READS])
{
	const struct content_opened opened = content_describe_open(n->content, file);
	struct probe_facts facts = {.is_written = opened.is_written};
	struct scan s;

	/* Every open comes here, so each fact is gathered only while it can still matter. */
	if (!scan_begin(&s, &opened) || !scan_to_gap(n, &s, &facts))
		return false;
	add_sources(n, &opened, &facts);
	facts.has_failed = failed_reads_find(reads_failed_versions(n->reads), opened.version) ==
			   FAILED_READ_LAST;
	facts.has_right = has_right(n, &opened, program);
	while (may_be_spared(&facts) && scan_block(n, &s, &facts))
		continue;
	ret[0] = s.manifest.size - 1; /* first, because another cache may have only the head too */
	ret[1] = s.first_missing;
	return node_probe_decide(&facts) == PROBE_NEEDED;
}
