// SPDX-License-Identifier: MIT
/* maker.c - see maker.h */
#include "replica/checkpoint/maker.h"
#include "replica/oplog/log_pages.h"
#include <stdlib.h>

#define DIGEST_PAGE_BYTES (128u << 10)
#define HEAD_BYTES_MAX ((VECTOR_MAX * 48u) + 1024) /* without the hashes of the parts */

enum stage { COMPUTE, DIGEST, WRITE, CHECK_REST, READ_BACK, DIGEST_AGAIN, DONE };
/* The first three are those of enum log_section. */
enum section { SECTION_PURGE = LOG_SECTION_DOTS + 1, SECTION_TREE, SECTIONS };

struct maker {
	struct maker_config c;
	enum stage stage;
	struct scratch *scratch;
	int section;
	struct log_export export; /* its cursor also serves the tree */
	struct hash digest[2]; /* of the computed tree, and of the loaded one */
	bool is_late;
	struct wr purge, page, part, hashes; /* part: the next one to be written */
};

struct maker *maker_new(const struct maker_config *c)
{
	struct maker *m = calloc(1, sizeof(*m));

	if (!m)
		return NULL;
	m->c = *c;
	if (c->subject) {
		m->c.scratch.cut = c->subject->head.cut;
		m->c.scratch.seen = c->subject->head.seen;
	}
	vector_ref(m->c.scratch.cut);
	vector_ref(m->c.scratch.seen);
	m->stage = c->job == MAKER_TRY ? READ_BACK : COMPUTE;
	wr_bytes(&m->purge, c->purge);
	if (!m->purge.bad)
		return m;
	maker_free(m);
	return NULL;
}

void maker_free(struct maker *m)
{
	if (!m)
		return;
	scratch_free(m->scratch);
	vector_unref(m->c.scratch.cut);
	vector_unref(m->c.scratch.seen);
	wr_fini(&m->purge);
	wr_fini(&m->page);
	wr_fini(&m->part);
	wr_fini(&m->hashes);
	free(m);
}

const struct maker_config *maker_config(const struct maker *m)
{
	return &m->c;
}

bool maker_found_late(const struct maker *m)
{
	return m->is_late;
}

size_t maker_room(const struct maker *m)
{
	return m->stage == WRITE ? m->part.len + m->hashes.len + HEAD_BYTES_MAX : 0;
}

/* ---- pages ---- */

/* Put the next page of the current section into m->page, and move on if it was the last. */
static enum err export_page(struct maker *m, size_t bytes)
{
	enum err e = ERR_OK;

	wr_reset(&m->page);
	m->export.seen = m->c.scratch.seen;
	m->export.bytes = bytes;
	m->export.is_for_digest = m->stage != WRITE;
	if (m->section == SECTION_PURGE) {
		wr_bytes(&m->page, wr_view(&m->purge));
	} else if (m->section == SECTION_TREE) {
		e = snapshot_export(scratch_view(m->scratch), &m->export.at, bytes, &m->page);
	} else {
		m->export.section = (enum log_section)m->section;
		e = log_pages_export(scratch_log(m->scratch), &m->export, &m->page);
	}
	if (!e) {
		m->section++;
		m->export.at = (struct snapshot_cursor){0};
	}
	if (m->page.bad)
		return fail(ERR_NOMEM);
	return e == ERR_AGAIN ? ERR_OK : e;
}

static uint64_t latest_timestamp(struct log *l)
{
	uint64_t latest = 0;

	for (uint32_t k = 0; k < log_incs(l); k++)
		latest = MAX(latest, log_inc_at(l, k)->most_t);
	return latest;
}

static enum err digest_page(struct maker *m, struct hash *digest)
{
	if (m->section == SECTION_PURGE)
		m->section++;
	const int section = m->section;
	enum err e = export_page(m, DIGEST_PAGE_BYTES);

	if (!e && section == SECTION_TREE) {
		e = snapshot_hash(wr_view(&m->page), digest);
	} else if (!e && m->page.len) {
		const struct hash before = *digest;

		hash_blake_all((struct bytes[]){BYTES_OF(before.b), wr_view(&m->page)}, 2, digest);
	}
	return e || m->section == SECTIONS ? e : ERR_AGAIN;
}

/* ---- writing ---- */

static enum err encode_part(struct maker *m, struct step *s, enum checkpoint_part_kind kind)
{
	const struct node_io *io = m->c.scratch.io;
	const struct checkpoint_part part = {.label = m->c.head.label,
					     .index = (uint32_t)(m->hashes.len / HASH_LEN),
					     .kind = kind};
	uint8_t nonce[SEAL_NONCE];
	enum err e = ERR_OK;

	if (part.index == CHECKPOINT_PARTS_MAX || m->page.len > BUNDLE_BODY_MAX)
		return fail(ERR_TOOBIG);
	checkpoint_format_put_part(&m->part, &part);
	rng_bytes(s->rng, nonce, sizeof(nonce));
	if (kind == PART_LOGS)
		wr_bytes(&m->part, wr_view(&m->page));
	else
		e = io->seal(io->arg, wr_view(&m->page), nonce, &m->part);
	if (e || m->part.bad)
		return e ? e : fail(ERR_NOMEM);
	return m->part.len > CHECKPOINT_PART_MAX ? fail(ERR_TOOBIG) : ERR_OK;
}

static enum err write_part(struct maker *m, struct step *s)
{
	struct hash hash;

	hash_blake(wr_view(&m->part), &hash);
	wr_bytes(&m->hashes, BYTES_OF(hash.b));
	m->c.head.bytes += m->part.len;
	const enum err e = checkpoints_add_part(m->c.scratch.checkpoints, s, wr_view(&m->part));

	wr_reset(&m->part);
	return e;
}

static enum err write_head(struct maker *m, struct step *s)
{
	struct checkpoint_head *h = &m->c.head;
	struct log *log = scratch_log(m->scratch);
	struct wr tags = {0}, raw = {0};
	struct checkpoint *made = NULL;

	h->cut = m->c.scratch.cut;
	h->seen = m->c.scratch.seen;
	h->latest = latest_timestamp(log);
	h->inodes = view_inodes(scratch_view(m->scratch));
	for (uint32_t k = 0; k < h->cut->count; k++) {
		const struct bundle_tag tag = log_tag(log, h->cut->at[k]);

		wr_bytes(&tags, BYTES_OF(tag.b));
	}
	h->tags = wr_view(&tags);
	h->hashes = wr_view(&m->hashes);
	raw.bad = tags.bad || m->hashes.bad;
	if (!raw.bad)
		checkpoint_format_put_head(&raw, h, m->c.author);
	const enum err e =
		raw.bad ? fail(ERR_NOMEM)
			: checkpoints_add_head(m->c.scratch.checkpoints, s, wr_view(&raw), &made);

	m->c.subject = made;
	wr_fini(&tags);
	wr_fini(&raw);
	return e;
}

/* A part is encoded one step before it is written, so that its size is known in advance. */
static enum err write_some(struct maker *m, struct step *s)
{
	static const enum checkpoint_part_kind kinds[SECTIONS] = {PART_LOGS, PART_DOTS, PART_DOTS,
								  PART_PURGE, PART_TREE};
	enum err e = m->part.len ? write_part(m, s) : ERR_OK;

	if (e || m->section == SECTIONS)
		return e ? e : write_head(m, s);
	const enum checkpoint_part_kind kind = kinds[m->section];

	e = export_page(m, m->c.page_bytes);
	if (!e && m->page.len)
		e = encode_part(m, s, kind);
	return e ? e : ERR_AGAIN;
}

/* ---- stages ---- */

static enum err build_tree(struct maker *m)
{
	struct scratch_config c = m->c.scratch;

	if (m->stage == READ_BACK) {
		c.from = m->c.subject;
		c.cut = c.seen = NULL;
	}
	if (!m->scratch)
		m->scratch = scratch_new(&c);
	return m->scratch ? scratch_step(m->scratch) : fail(ERR_NOMEM);
}

static enum err check_rest(struct maker *m)
{
	if (m->c.subject->head.latest != latest_timestamp(scratch_log(m->scratch)))
		return fail(ERR_MALFORMED);
	const enum err e = scratch_check_rest(m->scratch);

	m->is_late = e == ERR_EXIST;
	return m->is_late ? ERR_OK : e;
}

static enum err run_stage(struct maker *m, struct step *s)
{
	if (m->stage == COMPUTE || m->stage == READ_BACK)
		return build_tree(m);
	if (!scratch_is_ready(m->scratch))
		return ERR_STALE;
	if (m->stage == WRITE)
		return m->c.job == MAKER_MAKE ? write_some(m, s) : ERR_OK;
	if (m->stage == CHECK_REST)
		return check_rest(m);
	return m->c.job == MAKER_TRY ? ERR_OK : digest_page(m, &m->digest[m->stage != DIGEST]);
}

enum err maker_step(struct maker *m, struct step *s)
{
	assert(m->stage != DONE);
	const enum err e = run_stage(m, s);

	if (e)
		return e;
	m->stage++;
	m->section = 0;
	if (m->stage == READ_BACK) {
		scratch_free(m->scratch);
		m->scratch = NULL;
	}
	if (m->stage != DONE)
		return ERR_AGAIN;
	return memcmp(&m->digest[0], &m->digest[1], HASH_LEN) == 0 ? ERR_OK : fail(ERR_MALFORMED);
}
