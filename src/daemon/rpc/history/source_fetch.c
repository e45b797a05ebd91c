// SPDX-License-Identifier: MIT
/*
 * source_fetch.c - make sure of the contents that a restore is about to refer to
 *
 * This file asks and waits.  put_plan_fetch_rule() decides whether a download is needed.  The
 * keepers are asked before the entry is created, so that a file whose contents are gone stays
 * removed.  Their receipts do not stop a collection, so restore_wait.c waits for a promise too.
 */
#include "daemon/rpc/history/source_fetch.h"
#include "base/cleanup.h"
#include "codec/manifest.h"
#include "daemon/rpc/file_load.h"
#include "folder/hostreceipts.h"
#include "replica/parts/keeping/node_receipts.h"
#include "replica/plans/put_plan.h"

struct old_contents {
	struct host *host;
	struct bytes manifest;
	uint64_t file;
	struct eventcount_limits limits;
};

static enum put_fetch_rule rule_of(struct host *h)
{
	struct node_keeping keeping;

	host_lock(h);
	node_keeping(host_node(h), &keeping);
	host_unlock(h);
	return put_plan_fetch_rule(&keeping);
}

static enum err next_absent(const struct old_contents *s, struct absent_blocks *absent)
{
	host_lock(s->host);
	const enum err e = node_receipts_next_absent(host_node(s->host), s->manifest, absent);

	host_unlock(s->host);
	return e;
}

/* Return true if each block is on this device, or a keeper gives a receipt for it. */
static bool is_kept(const struct old_contents *s)
{
	const struct receipts_terms terms = {
		.from = RECEIPTS_FROM_KEEPERS, .needed = 1, .is_history = true};
	auto_wr names = {0};
	struct absent_blocks absent = {.names = &names};

	while (absent.off < manifest_size(s->manifest)) {
		if (next_absent(s, &absent))
			return false;
		if (names.len && hostreceipts_ask(s->host, &terms, &names))
			return false;
		if (names.len)
			return false;
	}
	return true;
}

/* Return true if the blocks would not fit even after the eviction of everything else. */
static bool exceeds_disk(const struct old_contents *s)
{
	auto_wr names = {0};
	struct absent_blocks absent = {.names = &names};
	struct cache_usage usage;

	if (!host_cache_usage(s->host, &usage))
		return false;
	const uint64_t capacity = usage.available + usage.stored;

	if (manifest_size(s->manifest) <= capacity)
		return false;
	/* Holes and compression may make it fit. */
	if (file_load(s->host, s->file, true, s->limits))
		return false;
	while (absent.off < manifest_size(s->manifest) && absent.stored <= capacity)
		if (next_absent(s, &absent))
			return false;
	return absent.stored > capacity;
}

static enum err download(const struct old_contents *s, enum plan_contents *ret)
{
	if (exceeds_disk(s)) {
		*ret = CONTENTS_TOO_LARGE;
		return fail(ERR_UNREACHABLE);
	}
	return file_load(s->host, s->file, false, s->limits);
}

enum err source_fetch(struct host *h, struct plan_actions *list, uint64_t file,
		      struct eventcount_limits limits)
{
	const struct old_contents s = {h, list->source.what.content, file, limits};

	if (!list->may_refer || rule_of(h) == PUT_FETCH_ALWAYS)
		return download(&s, &list->contents);
	enum err e = file_load(h, file, true, limits);

	if (!e && is_kept(&s))
		return ERR_OK;
	if (!e)
		e = download(&s, &list->contents);
	if (e != ERR_UNREACHABLE)
		return e;
	/* A keeper that has not answered counts as unreachable by now. */
	if (rule_of(h) == PUT_FETCH_IF_POSSIBLE)
		return ERR_OK;
	list->contents = CONTENTS_NOT_KEPT;
	return e;
}

const char *source_fetch_thinning_hint(struct host *h)
{
	struct node_keeping keeping;

	host_lock(h);
	node_keeping(host_node(h), &keeping);
	host_unlock(h);
	if (keeping.unreachable == keeping.keepers)
		return "";
	return " A full copy that lacked space may have thinned this old version.";
}
