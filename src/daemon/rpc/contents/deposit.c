// SPDX-License-Identifier: MIT
/*
 * deposit.c - "peerfs wait --helper": find out whether a helper holds this device's contents
 *
 * One pass offers the helper the blocks that are stored here, except those of files that enough
 * keepers have.  The helper flushes and holds those that it has (retention/helper_cache.c), and
 * fetches the others.  The wait ends with the first pass in which none was missing.
 *
 * I1  A block is offered only when the helper has the change that names it.
 */
#include "daemon/rpc/contents/deposit.h"
#include "daemon/folders_impl.h"
#include "folder/tour.h"
#include "replica/parts/copies/unsent.h"
#include <stdlib.h>

#define MISSING_MAX 4096 /* blocks; a pass then ends, as the helper has enough to do */
#define LOOKS_MAX (1u << 26) /* at one file; a member can make one with more chunks than exist */

struct pass {
	struct host *host;
	uint64_t session;
	uint32_t copies_wanted;
	struct wr names; /* that have not been offered yet */
	/* For deposit_confirm(): the file that is being added, and the file of each name. */
	struct deposit_file *file, *owners[WIRE_NAMES_MAX];
	struct hash *offered; /* a copy of the names, which the answer replaces */
	size_t owned;
	uint64_t missing; /* blocks, and files that could not be offered yet */
	bool is_full, stop;
	enum err err;
};

/* Count the offered blocks that the helper's answer does not list as missing. */
static void credit_owners(struct pass *p)
{
	for (size_t i = 0; i < p->owned; i++)
		if (!p->names.len || !memmem(p->names.at, p->names.len, p->offered[i].b, HASH_LEN))
			p->owners[i]->unconfirmed--;
}

static void note_owner(struct pass *p)
{
	for (; p->file && p->owned < p->names.len / HASH_LEN; p->owned++) {
		assert(p->owned < WIRE_NAMES_MAX);
		memcpy(p->offered[p->owned].b, p->names.at + p->owned * HASH_LEN, HASH_LEN);
		p->owners[p->owned] = p->file;
		p->file->unconfirmed++;
	}
}

static void offer(struct pass *p)
{
	if (!p->names.len || p->stop)
		return;
	const enum err e = p->names.bad ? fail(ERR_NOMEM)
					: host_offer(p->host, p->session, &p->names, &p->is_full);

	if (!e)
		credit_owners(p);
	p->owned = 0;
	p->missing += p->names.len / HASH_LEN;
	p->err = e == ERR_NOMEM ? e : ERR_OK; /* after other errors, the helper may reconnect */
	p->stop = e || p->is_full || p->missing >= MISSING_MAX;
	wr_reset(&p->names);
}

/* Add the next blocks of a file.  Returns ERR_NOENT at its end, and ERR_AGAIN if it has changed. */
static enum err add_blocks(struct pass *p, struct inode_id shown, struct inode_id file,
			   struct dot *version, uint64_t *off)
{
	struct node *n = host_node(p->host);
	struct node_holding holding;
	struct node_stat st;

	node_holding(n, file, &holding);
	if (holding.copies >= p->copies_wanted)
		return ERR_NOENT;
	const enum err e = node_stat(n, shown, 0, &st);

	if (e)
		return e;
	const bool is_known = p->file && p->file->ignores_draft
				      ? unsent_is_known_to(n, file, p->session)
				      : node_is_pushed_to(n, file, p->session);

	if (!is_known || /* I1 */
	    (*off && dot_compare(*version, st.a.version) != 0))
		return ERR_AGAIN;
	*version = st.a.version;
	auto_past base = {0};

	if (p->file && unsent_find_own_base(n, st.a.version, file, &base))
		return node_names(n, base.h.content, off, &p->names, NULL);
	if (node_stat(n, shown, 0, &st) || !st.a.content.len) /* The search has ended its loan. */
		return ERR_NOENT;
	return node_names(n, st.a.content, off, &p->names, NULL);
}

static void offer_file(struct pass *p, struct inode_id shown, struct inode_id file)
{
	struct dot version = {0, 0};
	enum err e = ERR_OK;
	uint64_t off = 0;

	for (uint32_t looks = 0; !e && !p->stop && looks < LOOKS_MAX; looks++) {
		if (p->names.len / HASH_LEN + MANIFEST_DEPTH_MAX + 1 > WIRE_NAMES_MAX)
			offer(p);
		host_lock(p->host);
		e = add_blocks(p, shown, file, &version, &off);
		host_unlock(p->host);
		note_owner(p);
	}
	if (p->file)
		p->file->unconfirmed += e != ERR_NOENT;
	p->missing += e != ERR_NOENT;
	if (e && e != ERR_NOENT && e != ERR_AGAIN) {
		p->err = e;
		p->stop = true;
	}
}

static void on_entry(void *pass, const struct tour_item *item)
{
	if (item->a.type == TYPE_FILE)
		offer_file(pass, item->inode, item->file);
}

static void on_skipped(void *pass, const char *path)
{
	struct pass *p = pass;

	(void)path;
	p->err = ERR_NAMETOOLONG;
	p->stop = true;
}

static void run_pass(struct pass *p, const struct shown *top)
{
	const struct tour_visitor visitor = {.arg = p,
					     .entry = on_entry,
					     .skipped = on_skipped,
					     .below = top->id,
					     .stop = &p->stop};
	uint64_t skipped = 0;
	enum err e = ERR_OK;

	if (top->type == TYPE_FILE)
		offer_file(p, top->id, top->file);
	else if (top->type == TYPE_DIR)
		e = tour(p->host, &visitor, &skipped);
	offer(p);
	wr_fini(&p->names);
	p->err = p->err ? p->err : e;
}

bool deposit_confirm(struct host *h, uint64_t session, struct deposit_file *files, size_t count)
{
	struct pass p = {.host = h,
			 .session = session,
			 .copies_wanted = 1,
			 .offered = calloc(WIRE_NAMES_MAX, sizeof(struct hash))};

	for (size_t i = 0; p.offered && i < count && !p.stop; i++) {
		if (!files[i].unconfirmed)
			continue;
		p.file = &files[i];
		p.file->unconfirmed = 0;
		offer_file(&p, p.file->shown, p.file->file);
	}
	offer(&p);
	wr_fini(&p.names);
	free(p.offered);
	return !p.is_full;
}

enum exits deposit_check(struct folder *f, const struct shown *top,
			 const struct node_member *members, uint32_t count, struct folders_say *say)
{
	const struct node_member *full = NULL;
	struct node_keeping keeping;
	bool has_hope = false;

	host_lock(f->host);
	node_keeping(host_node(f->host), &keeping);
	host_unlock(f->host);
	for (const struct node_member *m = members; m < members + count; m++) {
		struct pass p = {
			.host = f->host, .session = m->peer, .copies_wanted = keeping.wanted};

		if (m->role != ROLE_HELPER || !m->connected)
			continue;
		run_pass(&p, top);
		if (p.err)
			return folders_failed(say, EXIT_FAILED,
					      "cannot list the contents of \"%s\": %s", f->name,
					      err_text(p.err));
		if (!p.missing)
			return EXIT_DONE;
		full = p.is_full ? m : full;
		has_hope |= !p.is_full;
	}
	if (!full || has_hope)
		return EXIT_TIME;
	return folders_failed(say, EXIT_FALSE,
			      "cannot store the contents on %s: that helper is full. To see how to "
			      "free space, run on %s: peerfs status",
			      full->name, full->name);
}
