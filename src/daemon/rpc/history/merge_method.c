// SPDX-License-Identifier: MIT
/*
 * merge_method.c - the daemon's part of "peerfs resolve --merge"
 *
 * The client runs diff3, because the daemon runs no programs.  The result is first saved under a
 * conflict name, which a purge of the file covers.  One step then checks that the sides are
 * unchanged, gives the file these contents, and removes the copy and the temporary file.
 */
#include "daemon/rpc/history/merge_method.h"
#include "codec/hlc.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/history/regain.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"
#include "os/ctl.h"
#include "os/field.h"
#include "replica/tree/names.h"
#include "replica/tree/query/lineage.h"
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
	if (!c->base.content)
		return refuse(j, "the history has no version that both sides started from");
	if (manifest_size(past_bytes(&c->mine)) > TEXT_MAX ||
	    manifest_size(past_bytes(&c->theirs)) > TEXT_MAX ||
	    manifest_size(past_bytes(&c->base)) > TEXT_MAX)
		return refuse(j, "it is larger than 1 MiB");
	if (node_is_written(n, j->copy.id) || node_is_written(n, c->other.id))
		return refuse(j, "a side is being written");
	return ERR_OK;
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
	(void)snprintf(label, sizeof(label), RECALL_MERGING "%x", (unsigned)clock_usec());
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

	e = e ? e : host_step_if(j->host, &ev, examine, j);
	past_version_fini(&result);
	if (e && !inode_none(saved))
		(void)!host_step(j->host, &(struct event){.kind = EV_UNLINK,
							  .by_daemon = true,
							  .name = {file.at, names[2]}});
	return e;
}

enum exits merge_method_run(struct daemon *d, const char *path, const json_t *parameters,
			    json_t **ret, struct folders_say *say)
{
	struct job j = {.expected = json_string_value(json_object_get(parameters, "versions"))};
	struct folder *f = tell_folder_at(d, path, &j.path, say);
	struct wr text = {0};

	if (!f)
		return EXIT_NO_SUCH;
	j.host = f->host;
	host_lock(j.host);
	enum err e = examine(&j, host_node(j.host));
	const struct lineage sides = {&j.conflict.other,
				      {j.conflict.mine.dot, j.conflict.theirs.dot},
				      j.conflict.base.inode,
				      j.conflict.base.dot};

	if (!e && !lineage_is_safe(node_view(host_node(j.host)), &sides))
		e = refuse(&j, "it overlaps an earlier conflict, so deleted text could come back");
	host_unlock(j.host);
	if (!e && j.expected && !ctl_get_bytes(json_object_get(parameters, "text"), &text))
		e = fail(ERR_INVAL);
	if (!e)
		e = j.expected ? store(&j, wr_view(&text))
			       : read_texts(&j, field_flag(parameters, "fetch"), ret);
	wr_fini(&text);
	past_conflict_fini(&j.conflict);
	loop_put(d->loop, f);
	if (e == ERR_UNREACHABLE || e == ERR_AGAIN)
		return folders_failed(
			say, EXIT_NOT_HERE,
			"no connected device has all of its versions. Run: peerfs peers");
	if (e)
		return folders_failed(say, j.refusal ? EXIT_CONFLICT : exits_of(e), "%s",
				      j.refusal ? j.refusal : err_text(e));
	if (j.expected)
		folders_wait_told(d);
	return EXIT_DONE;
}
