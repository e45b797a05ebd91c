// SPDX-License-Identifier: MIT
/*
 * merge_method.c - the daemon's part of "peerfs resolve --merge"
 *
 * The client runs diff3, because the daemon runs no programs.  The result is first saved under a
 * conflict name, which a purge of the file covers.  One step then checks that the sides are
 * unchanged, gives the file these contents, and removes the copy and the temporary file.
 */
#include "base/cleanup.h"
#include "codec/hlc.h"
#include "codec/xattr_list.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/history/regain.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "fuse/acl.h"
#include "os/clock.h"
#include "os/ctl.h"
#include "replica/tree/history/history.h"
#include "replica/tree/names.h"
#include "replica/tree/query/lineage.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/view/facts.h"
#include "replica/tree/write/recreate.h"
#include <inttypes.h>

#define TEXT_MAX (1u << 20)

struct job {
	struct host *host;
	const char *path; /* of the copy, in the folder */
	const char *expected; /* the versions that the client has merged, or NULL */
	const char *refusal;
	char versions[80];
	struct shown copy;
	struct past_conflict conflict;
	struct event chmod; /* for the file, if set_mode is true */
	struct wr xattrs; /* the list of those that only the copy has */
};

static enum err refuse(struct job *j, const char *reason)
{
	j->refusal = reason;
	return ERR_STALE;
}

/* Find the conflict, and check that it can be merged.  The caller holds the lock. */
static enum err examine(void *arg, struct node *n)
{
	struct job *j = arg;
	struct past_conflict *c = &j->conflict;
	const struct shown file = c->other;

	past_conflict_fini(c);
	enum err e = tell_walk(node_view(n), j->path, &j->copy);

	e = e ? e : past_conflict(node_view(n), &j->copy, c);
	if (e && e != ERR_NOENT)
		return e;
	(void)snprintf(j->versions, sizeof(j->versions),
		       "%" PRIx64 ".%" PRIx64 " %" PRIx64 ".%" PRIx64, c->mine.dot.inc,
		       c->mine.dot.op, c->theirs.dot.inc, c->theirs.dot.op);
	if (e || (j->expected && strcmp(j->expected, j->versions) != 0) ||
	    (file.kind &&
	     (!inode_equal(file.at, c->other.at) || file.name_len != c->other.name_len ||
	      memcmp(file.name, c->other.name, file.name_len) != 0)))
		return refuse(j, "a side has changed in the meantime");
	if (!c->mine.content || !c->theirs.content || !inode_equal(j->copy.at, c->other.at))
		return refuse(j, "the conflict is not between two versions of a file");
	if (node_is_written(n, j->copy.id) || node_is_written(n, c->other.id))
		return refuse(j, "a side is being written");
	return ERR_OK;
}

/* Modes have no history, so one that was set after the base may be a side's own change.  If it is
 * unclear who changed the mode, grant only what both sides grant, but keep a script executable. */
static uint32_t merge_modes(struct view *v, const struct past_version *base, uint32_t a, uint32_t b)
{
	auto_inode old = {0};

	if ((cells_inode(v, base->inode, &old) || history_inode(v, base->inode, &old)) &&
	    old.mode_at.t <= base->t && (a == facts_mode(&old) || b == facts_mode(&old)))
		return a == facts_mode(&old) ? b : a;
	return (a & b) | ((a | b) & 0111 & (a & b) >> 2);
}

/* Many programs drop extended attributes when they save, so a missing one is no removal. */
static enum err merge_attributes(struct job *j, struct view *v)
{
	const struct inode_id file = j->conflict.other.id;
	auto_recreation copy = {0};
	struct view_attr now;
	struct bytes value;
	enum err e = recreate_describe(v, j->copy.id, SIZE_MAX, &copy);

	if (e || (e = view_stat(v, file, &now)))
		return e;
	const uint32_t mode = merge_modes(v, &j->conflict.base, now.mode, copy.what.mode);
	bool differs = view_xattr(v, file, bytes_text(ACL_ACCESS), &value) !=
		       view_xattr(v, j->copy.id, bytes_text(ACL_ACCESS), &value);
	struct rd list = rd_of(copy.what.xattrs);

	j->chmod = (struct event){
		.kind = EV_SETATTR,
		.by_daemon = true,
		.setattr = {.inode = file, .set_mode = mode != now.mode, .mode = mode}};
	for (struct attr_value x; xattr_list_next(&list, &x);)
		if (view_xattr(v, file, x.xattr.key, &value))
			xattr_list_put(&j->xattrs, x.xattr.key, x.xattr.value);
		else
			differs |= !bytes_equal(value, x.xattr.value);
	if (differs)
		return refuse(j, "an ACL or extended attribute differs between the sides. Make it "
				 "equal first");
	return j->xattrs.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Find and check the base, and choose the result's attributes.  The caller holds the lock. */
static enum err prepare(struct job *j, struct view *v)
{
	struct past_conflict *c = &j->conflict;
	struct lineage l = {&c->other, {c->mine.dot, c->theirs.dot}, c->base.inode, c->base.dot};
	const bool is_safe = lineage_check(v, &l);

	if (!c->base.content && past_content(v, l.base_file, l.base, &c->base))
		return refuse(j, "the history has no version that both sides started from");
	if (manifest_size(past_bytes(&c->mine)) > TEXT_MAX ||
	    manifest_size(past_bytes(&c->theirs)) > TEXT_MAX ||
	    manifest_size(past_bytes(&c->base)) > TEXT_MAX)
		return refuse(j, "it is larger than 1 MiB");
	if (!is_safe)
		return refuse(j,
			      "it overlaps an earlier conflict, so deleted text could come back");
	return merge_attributes(j, v);
}

static enum err read_text(struct job *j, const struct past_version *v, bool fetch, json_t *texts)
{
	struct wr text = {0};
	uint64_t local = 0;

	host_lock(j->host);
	enum err e = node_local_bytes(host_node(j->host), past_bytes(v), &local);

	host_unlock(j->host);
	if (!e && local < manifest_size(past_bytes(v)))
		e = fetch ? regain_fetch(j->host, v->inode, v->dot) : ERR_UNREACHABLE;
	e = e ? e : host_read_version(j->host, v->inode, v->dot, TEXT_MAX, &text);
	if (!e && json_array_append_new(texts, ctl_bytes(wr_view(&text))))
		e = fail(ERR_NOMEM);
	wr_fini(&text);
	return e;
}

/* The older side comes first, so that all devices get the same result. */
static enum err read_texts(struct job *j, bool fetch, json_t **ret)
{
	const struct past_conflict *c = &j->conflict;
	const bool swap = c->mine.t > c->theirs.t;
	json_auto_t *texts = json_array();
	enum err e = read_text(j, &c->base, fetch, texts);

	e = e ? e : read_text(j, swap ? &c->theirs : &c->mine, fetch, texts);
	e = e ? e : read_text(j, swap ? &c->mine : &c->theirs, fetch, texts);
	if (!e)
		*ret = json_pack("{s:s, s:O}", "versions", j->versions, "texts", texts);
	return e;
}

static enum err store(struct job *j, struct bytes text)
{
	const struct shown file = j->conflict.other, copy = j->copy;
	uint8_t temporary[NAME_BYTES_MAX];
	struct bytes names[] = {
		{file.name, file.name_len}, {copy.name, copy.name_len}, {temporary, 0}};
	struct past_version result = {0};
	struct inode_id saved = {0, 0};
	char label[32];
	json_auto_t *claim = claim_list_at(j->host, file.at, names[0]);
	json_auto_t *copy_claim = claim_list_at(j->host, file.at, names[1]);

	if ((claim && !field_flag(claim, "mine")) ||
	    (copy_claim && !field_flag(copy_claim, "mine")))
		return refuse(j, "another device has claimed it");
	(void)snprintf(label, sizeof(label), SAVES_MERGING "%x", (unsigned)clock_usec());
	names[2].len = names_conflict(names[0], hlc_from_ms(clock_wall_ms()), label, temporary);
	enum err e = regain_save(j->host, &(struct place){file.at, names[2]}, 0600, text, &saved);

	host_lock(j->host);
	e = e ? e : past_version(node_view(host_node(j->host)), saved, PAST_NOW, &result);
	host_unlock(j->host);
	const struct make what = {
		.type = TYPE_FILE, .content = past_bytes(&result), .mtime_ns = result.mtime_ns};
	struct event ev = {.kind = EV_SETTLE,
			   .settle = {.dir = file.at,
				      .file = names[0],
				      .names = names,
				      .count = 3,
				      .base = &what}};

	if (!e && j->chmod.setattr.set_mode) /* before the file has the text of a private copy */
		e = host_step_if(j->host, &j->chmod, examine, j);
	e = e ? e : regain_xattrs(j->host, wr_view(&j->xattrs), file.id);
	e = e ? e : host_step_if(j->host, &ev, examine, j);
	past_version_fini(&result);
	if (e && !inode_none(saved))
		(void)!host_step(j->host, &(struct event){.kind = EV_UNLINK,
							  .by_daemon = true,
							  .name = {file.at, names[2]}});
	return e;
}

/* Read the texts of the conflict copy at path, or store their merge.  See peerfs-control(5). */
static enum exits on_merge(struct asked *a)
{
	struct job j = {
		.expected = method_text(a, "versions"), .host = a->folder->host, .path = a->rest};
	auto_wr text = {0};

	host_lock(j.host);
	enum err e = examine(&j, host_node(j.host));

	e = e ? e : prepare(&j, node_view(host_node(j.host)));
	host_unlock(j.host);
	if (!e && j.expected && !ctl_get_bytes(json_object_get(a->parameters, "text"), &text))
		e = fail(ERR_INVAL);
	if (!e)
		e = j.expected ? store(&j, wr_view(&text))
			       : read_texts(&j, field_flag(a->parameters, "fetch"), &a->result);
	wr_fini(&j.xattrs);
	past_conflict_fini(&j.conflict);
	if (e == ERR_UNREACHABLE || e == ERR_AGAIN)
		return folders_failed(
			&a->say, EXIT_NOT_HERE,
			"no connected device has all of its versions. Run: peerfs peers");
	if (e)
		return folders_failed(&a->say, j.refusal ? EXIT_CONFLICT : exits_of(e), "%s",
				      j.refusal ? j.refusal : err_text(e));
	a->changes_tree = j.expected;
	return EXIT_DONE;
}

const struct method merge_methods[] = {
	{"merge", BY_PATH, on_merge, KEEPS_DATA},
	{0},
};
