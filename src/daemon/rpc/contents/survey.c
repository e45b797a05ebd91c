// SPDX-License-Identifier: MIT
/* survey.c - see survey.h */
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "folder/missing.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/keeping/node_stores.h"

#define PROMISES_MS 5000 /* after a save, or a change of the roster */

struct surveying {
	struct host *h;
	struct survey *s;
	struct node_keeping folder;
	enum missing_meaning missing;
	bool has_bucket;
	struct inode_id awaited; /* the last held file whose promises are expected, or zeros */
};

static bool is_damaged(struct host *h, struct inode_id inode)
{
	struct node_stat st;
	enum err e = ERR_AGAIN;
	uint64_t off = 0;

	for (uint32_t k = 0; e == ERR_AGAIN && k < HOST_FILE_STEPS_MAX; k++) {
		host_lock(h);
		e = node_stat(host_node(h), inode, 0, &st);
		e = e ? e : node_damaged(host_node(h), st.a.content, &off);
		host_unlock(h);
	}
	return e == ERR_DAMAGED;
}

static bool is_over_limit(const struct survey *s, uint64_t files)
{
	return (s->files_max && files > s->files_max) ||
	       (s->until_usec && clock_usec() > s->until_usec);
}

static void note_file(struct survey_files *files, const char *path)
{
	if (files->count++ >= SURVEY_PATHS_MAX)
		return;
	json_t *o = json_object();

	files->paths = files->paths ? files->paths : json_array();
	tell_put(o, "path", path);
	(void)json_array_append_new(files->paths, o);
}

static void check_contents(struct surveying *v, const struct tally_file *f)
{
	const enum missing_meaning missing = f->local < f->size ? v->missing : MISSING_NORMAL;

	if (missing == MISSING_DAMAGE || (v->folder.damaged && is_damaged(v->h, f->shown)))
		note_file(&v->s->damaged, f->path);
	else if (missing == MISSING_UNEXPLAINED)
		note_file(&v->s->unexplained, f->path);
}

/* This and the next function run under the lock that gave the verdict. */
static void add_unchecked(struct surveying *v, const struct tally_file *f)
{
	struct node *n = host_node(v->h);

	assert(f->verdict.promised >= v->folder.wanted);
	uint32_t spare = f->verdict.promised - v->folder.wanted;

	for (uint32_t i = 0; i < v->s->member_count; i++) {
		const struct device_id *device = &v->s->members[i].device;

		if (grade_of(n, f->file, device) != COPY_PROMISED)
			continue;
		if (spare && node_stores_state(n, device) == STORE_BUCKET_FAILS)
			spare--; /* the eviction does not count it either */
		else
			tally_add(&v->s->unchecked[i], f->local);
	}
}

static void add_reason_to_stay(struct surveying *v, const struct tally_file *f)
{
	struct survey *s = v->s;
	struct node_holding here;

	if (!f->local || f->size <= INLINE_BYTES_MAX)
		return;
	node_holding(host_node(v->h), f->file, &here);
	if (here.kept) {
		tally_add(&s->kept, f->local);
	} else if (here.pinned) {
		tally_add(&s->pinned, f->local);
	} else if (f->verdict.promised < v->folder.wanted) {
		tally_add(&s->held, f->local);
		if (s->unchecked && node_evict_expects_promises(host_node(v->h), f->file))
			v->awaited = f->file;
	} else {
		if (here.busy)
			tally_add(&s->open, f->local);
		if (node_evict_is_deferred(host_node(v->h), f->file))
			tally_add(&s->deferred, f->local);
		if (s->unchecked && f->verdict.checked < v->folder.wanted)
			add_unchecked(v, f);
	}
}

static void add_pinned_absent(struct surveying *v, const struct tally_file *f)
{
	struct node_holding here;

	if (f->local == f->size)
		return;
	node_holding(host_node(v->h), f->file, &here);
	if (here.pinned)
		tally_add(&v->s->pinned_absent, MIN(f->size - f->local, f->data));
}

static enum err step(struct surveying *v, struct tally *t)
{
	struct tally_file f;
	uint64_t remote;

	host_lock(v->h);
	const enum err e = tally_next(t, host_node(v->h), &f);

	if (!e && !v->s->wants_only_totals) {
		add_reason_to_stay(v, &f);
		add_pinned_absent(v, &f);
	}
	host_yield(v->h);
	host_unlock(v->h);
	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (v->has_bucket && f.local && !hostbucket_remote_bytes(v->h, f.shown, &remote) && remote)
		tally_add(&v->s->in_bucket, MIN(remote, f.local));
	if (!v->s->wants_only_totals)
		check_contents(v, &f);
	return ERR_OK;
}

static enum err walk(struct surveying *v, const struct shown *from)
{
	struct host *h = v->h;
	struct survey *s = v->s;
	enum err e;

	v->awaited = (struct inode_id){0, 0};
	host_lock(h);
	node_keeping(host_node(h), &v->folder);
	v->missing = missing_judge(host_node(h));
	s->is_unverified = node_evict_lacked_copies(host_node(h));
	struct tally *t = tally_new(host_node(h), from);

	host_unlock(h);
	if (!t)
		return fail(ERR_NOMEM);
	do
		e = step(v, t);
	while (!e && !is_over_limit(s, tally_totals(t)->all.files));
	s->totals = *tally_totals(t);
	tally_free(t);
	return e == ERR_NOENT ? ERR_OK : e;
}

static bool has_promises(void *surveying)
{
	const struct surveying *v = surveying;

	host_lock(v->h);
	const bool is_expected = node_evict_expects_promises(host_node(v->h), v->awaited);

	host_unlock(v->h);
	return !is_expected;
}

enum err survey(struct host *h, const struct shown *from, struct survey *s)
{
	const uint64_t until_usec = clock_usec() + PROMISES_MS * UINT64_C(1000);
	const struct survey request = *s;
	struct surveying v = {
		.h = h, .s = s, .has_bucket = hostbucket_status(h).state != HOSTBUCKET_NONE};

	for (;;) {
		const enum err e = walk(&v, from);
		const uint64_t now = clock_usec();

		if (e || inode_none(v.awaited) || now >= until_usec)
			return e;
		const struct eventcount_limits limits = {.timeout_ms =
								 (until_usec - now) / 1000 + 1};

		if (!host_wait(h, limits, has_promises, &v))
			return ERR_OK;
		survey_fini(s);
		*s = request;
		memset(s->unchecked, 0, s->member_count * sizeof(*s->unchecked));
	}
}

void survey_fini(struct survey *s)
{
	json_decref(s->damaged.paths);
	json_decref(s->unexplained.paths);
}

uint64_t survey_local(const struct survey *s)
{
	return tally_local(&s->totals, s->in_bucket.bytes);
}

json_t *survey_sum_json(struct tally_sum sum)
{
	return json_pack("{s:I, s:I}", "files", (json_int_t)sum.files, "bytes",
			 (json_int_t)sum.bytes);
}

json_t *survey_unkept_json(const struct tally_totals *totals)
{
	static const char *const keys[VERDICT_KINDS] = {
		[VERDICT_ONLY_HERE] = "this_device_only",
		[VERDICT_ALSO_ELSEWHERE] = "also_elsewhere",
		[VERDICT_MAYBE_ELSEWHERE] = "unknown",
		[VERDICT_KEPT_HERE] = "kept_here",
		[VERDICT_RENEWING] = "renewing",
		[VERDICT_UNCONFIRMED] = "unconfirmed",
		[VERDICT_AUTHOR_ONLY] = "not_here",
		[VERDICT_NO_HOLDER] = "no_holder",
	};
	json_t *o = json_object();

	for (size_t i = 0; i < VERDICT_KINDS; i++)
		if (keys[i])
			field_set(o, keys[i], survey_sum_json(totals->by_verdict[i]));
	return o;
}

static json_t *unchecked_json(const struct survey *s)
{
	json_t *list = json_array();

	for (uint32_t i = 0; i < s->member_count; i++) {
		if (!s->unchecked[i].files)
			continue;
		json_t *sum = survey_sum_json(s->unchecked[i]);

		tell_put(sum, "name", s->members[i].name);
		if (!s->members[i].connected && !s->members[i].relayed)
			field_set_signed(sum, "contact_ms", s->members[i].contact_ms);
		if (s->members[i].store == STORE_BUCKET_FAILS)
			field_set_flag(sum, "bucket_failing", true);
		(void)json_array_append_new(list, sum);
	}
	return list;
}

json_t *survey_json(struct survey *s)
{
	const struct tally_totals *t = &s->totals;
	json_t *o = json_pack(
		"{s:b, s:I, s:I, s:I, s:i, s:i, s:o, s:o, s:o, s:o, s:o, s:o, s:I, s:o, s:o}",
		"whole", t->is_whole, "files", (json_int_t)t->all.files, "size",
		(json_int_t)t->all.bytes, "local", (json_int_t)survey_local(s), "copies",
		(int)t->promised, "keepers", (int)t->assigned, "absent", survey_sum_json(t->absent),
		"only_here", survey_sum_json(t->only_here), "held", survey_sum_json(s->held),
		"pinned", survey_sum_json(s->pinned), "kept", survey_sum_json(s->kept), "open",
		survey_sum_json(s->open), "damaged", (json_int_t)s->damaged.count, "damaged_paths",
		s->damaged.paths ? s->damaged.paths : json_array(), "unkept",
		survey_unkept_json(t));

	field_set_number(o, "data_size", t->data.bytes);
	field_set_number(o, "absent_data", t->absent_data.bytes);
	field_set_number(o, "pinned_absent", s->pinned_absent.bytes);
	field_set(o, "single_copy", survey_sum_json(t->by_verdict[VERDICT_ONE_KEEPER]));
	field_set(o, "deferred", survey_sum_json(s->deferred));
	field_set_flag(o, "unverified", s->is_unverified);
	if (s->unexplained.count) {
		field_set_number(o, "missing", s->unexplained.count);
		field_set(o, "missing_paths", s->unexplained.paths);
	}
	if (s->unchecked)
		field_set(o, "unchecked", unchecked_json(s));
	if (s->in_bucket.files)
		field_set(o, "in_bucket", survey_sum_json(s->in_bucket));
	return o;
}
