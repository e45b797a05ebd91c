// SPDX-License-Identifier: MIT
/* survey.c - see survey.h */
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/parts/keeping/node_contact.h"
#include "replica/parts/keeping/node_copies.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/repair/node_salvage.h"

struct surveying {
	struct host *h;
	struct survey *s;
	struct node_keeping folder;
	int64_t changed_ms; /* the ctime of the current file; 0: unknown */
	bool keeper_has_stopped, has_bucket, is_alone, stop;
};

static void add(struct survey_sum *sum, uint64_t bytes)
{
	sum->files++;
	sum->bytes += MIN(bytes, INT64_MAX - sum->bytes);
}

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

static bool is_late(const struct survey *s)
{
	return s->until_usec && clock_usec() > s->until_usec;
}

static void note_damaged(struct survey *s, const char *path)
{
	if (s->damaged++ >= SURVEY_PATHS_MAX)
		return;
	json_t *o = json_object();

	s->damaged_paths = s->damaged_paths ? s->damaged_paths : json_array();
	tell_put(o, "path", path);
	(void)json_array_append_new(s->damaged_paths, o);
}

static enum survey_unkept classify(enum node_copies copies, bool is_local, bool is_kept)
{
	if (!is_local)
		return copies == NODE_COPIES_AUTHOR_LEFT ? UNKEPT_NO_HOLDER : UNKEPT_NOT_HERE;
	if (copies == NODE_COPIES_NONE)
		return UNKEPT_THIS_DEVICE_ONLY;
	if (is_kept)
		return UNKEPT_KEPT_HERE;
	return copies == NODE_COPIES_ELSEWHERE ? UNKEPT_ALSO_ELSEWHERE : UNKEPT_UNKNOWN;
}

static void add_unkept(struct survey *s, enum survey_unkept class, uint64_t size, const char *path)
{
	add(&s->unkept[class], size);
	if (class != UNKEPT_NO_HOLDER || !s->no_holder_paths ||
	    s->unkept[class].files > SURVEY_LOST_MAX)
		return;
	json_t *entry = json_object();

	tell_put(entry, "path", path);
	(void)json_array_append_new(s->no_holder_paths, entry);
}

static void add_single(struct surveying *v, struct inode_id file, uint64_t size)
{
	struct survey *s = v->s;

	add(&s->single, size);
	host_lock(v->h);
	for (uint32_t i = 0; i < s->member_count && !s->checks_keepers; i++)
		if (node_holds(host_node(v->h), file, &s->members[i].device) == HOLDS_COMPLETE)
			add(&s->only_on[i], size);
	host_unlock(v->h);
}

static void add_unchecked(struct surveying *v, struct inode_id file, uint64_t size)
{
	const struct node_member *m = v->s->members;
	uint32_t unchecked[MEMBERS_MAX], count = 0;
	struct node_holding h;

	/* Count under one lock, because a keeper that has failed the check is about to withdraw. */
	host_lock(v->h);
	node_holding(host_node(v->h), file, &h);
	for (uint32_t i = 0; i < v->s->member_count; i++) {
		if (m[i].self || !node_contact_is_doubtful(host_node(v->h), &m[i].device) ||
		    node_holds(host_node(v->h), file, &m[i].device) != HOLDS_COMPLETE)
			continue;
		if (h.copies > v->folder.wanted &&
		    node_stores_state(host_node(v->h), &m[i].device) == STORE_BUCKET_FAILS)
			h.copies--; /* the eviction does not count it either */
		else
			unchecked[count++] = i;
	}
	host_unlock(v->h);
	for (uint32_t i = 0; i < count && h.copies < v->folder.wanted + count; i++)
		add(&v->s->only_on[unchecked[i]], size);
}

static void add_in_bucket(struct surveying *v, struct inode_id file, uint64_t stored)
{
	uint64_t bytes;

	if (v->has_bucket && stored && !hostbucket_remote_bytes(v->h, file, &bytes) && bytes)
		add(&v->s->in_bucket, MIN(bytes, stored));
}

static void look(struct surveying *v, struct inode_id shown, struct inode_id file, const char *path)
{
	struct survey *s = v->s;
	struct node_holding h;
	struct host_residency r;

	if (host_residency(v->h, shown, s->until_usec, &r)) /* it has gone meanwhile */
		return;
	const uint64_t local = r.local, size = r.size;

	host_lock(v->h);
	node_holding(host_node(v->h), file, &h);
	const enum node_copies others = h.copies ? NODE_COPIES_ELSEWHERE
						 : node_copies_of(host_node(v->h), shown, file,
								  h.kept || v->keeper_has_stopped);
	const bool has_keeper =
		h.copies ||
		(local < size && node_copies_probable_keeper(host_node(v->h), file, NULL));

	host_unlock(v->h);
	if (!has_keeper && !is_late(s)) /* a late count of its local bytes may be incomplete */
		add_unkept(s, classify(others, local >= size, h.kept), size, path);
	if (h.copies == 1 && local < size && !is_late(s))
		add_single(v, file, size);
	if ((h.copies + h.kept < v->folder.wanted || others == NODE_COPIES_NONE) &&
	    (!s->lacking_since_ms || v->changed_ms < s->lacking_since_ms))
		s->lacking_since_ms = v->changed_ms;
	add(&s->all, size);
	add_in_bucket(v, shown, local);
	s->copies = MIN(s->copies, h.copies);
	s->keepers = MIN(s->keepers, h.keepers);
	if (local < size)
		add(&s->absent, size - local);
	if ((local || !size) && !h.copies)
		add(&s->only_here, local);
	struct survey_sum *stays = h.kept                        ? &s->kept
				   : h.pinned                    ? &s->pinned
				   : h.copies < v->folder.wanted ? &s->held
				   : h.busy                      ? &s->open
								 : NULL;
	if (stays && local && size > INLINE_BYTES_MAX)
		add(stays, local);
	if (s->checks_keepers && (!stays || stays == &s->open) && local && size > INLINE_BYTES_MAX)
		add_unchecked(v, file, local);
	if ((v->is_alone && local < size && !is_late(s)) ||
	    (v->folder.damaged && is_damaged(v->h, shown)))
		note_damaged(s, path);
	v->stop = (s->stops_below && h.copies < s->enough) || is_late(s) ||
		  (s->files_max && s->all.files > s->files_max);
}

static void on_entry(void *arg, const struct tour_item *e)
{
	struct surveying *v = arg;

	v->changed_ms = e->a.ctime_ns / 1000000;
	if (e->a.type == TYPE_FILE)
		look(v, e->inode, e->file, e->path);
}

static void on_skipped(void *arg, const char *path)
{
	(void)arg, (void)path;
}

enum err survey(struct host *h, const struct shown *from, struct survey *s)
{
	struct surveying v = {
		.h = h, .s = s, .has_bucket = hostbucket_status(h).state != HOSTBUCKET_NONE};
	const struct tour_visitor visitor = {.arg = &v,
					     .entry = on_entry,
					     .skipped = on_skipped,
					     .below = from->id,
					     .stop = &v.stop};
	uint64_t skipped = 0;
	enum err e = s->checks_keepers ? survey_check_keepers(h) : ERR_OK;

	host_lock(h);
	node_keeping(host_node(h), &v.folder);
	v.is_alone = node_salvage_is_alone(host_node(h));
	v.keeper_has_stopped = node_copies_keeper_has_stopped(host_node(h));
	host_unlock(h);
	s->copies = s->keepers = UINT32_MAX;
	if (from->type == TYPE_FILE)
		look(&v, from->id, from->file, "");
	else if (from->type == TYPE_DIR && !e)
		e = tour(h, &visitor, &skipped);
	s->whole = !e && !skipped && !v.stop;
	s->copies = MIN(s->copies, v.folder.keepers);
	s->keepers = MIN(s->keepers, v.folder.keepers);
	return e;
}

static bool is_checked(void *host)
{
	host_lock(host);
	const bool is = node_contact_is_checked(host_node(host));

	host_unlock(host);
	return is;
}

enum err survey_check_keepers(struct host *h)
{
	const struct eventcount_limits limits = {.timeout_ms = NODE_STORES_ANSWER_USEC / 1000};
	const enum err e = host_step(h, &(struct event){.kind = EV_CHECK_KEEPERS});

	if (!e)
		(void)host_wait(h, limits, is_checked, h);
	return e;
}

uint64_t survey_local(const struct survey *s)
{
	const uint64_t stored = s->all.bytes - MIN(s->all.bytes, s->absent.bytes);

	return stored - MIN(stored, s->in_bucket.bytes);
}

static json_t *sum_json(struct survey_sum s)
{
	return json_pack("{s:I, s:I}", "files", (json_int_t)s.files, "bytes", (json_int_t)s.bytes);
}

json_t *survey_unkept_json(const struct survey *s)
{
	static const char *const keys[UNKEPT_CLASSES] = {
		[UNKEPT_THIS_DEVICE_ONLY] = "this_device_only",
		[UNKEPT_ALSO_ELSEWHERE] = "also_elsewhere",
		[UNKEPT_UNKNOWN] = "unknown",
		[UNKEPT_KEPT_HERE] = "kept_here",
		[UNKEPT_NOT_HERE] = "not_here",
		[UNKEPT_NO_HOLDER] = "no_holder",
	};
	json_t *o = json_object();

	for (size_t i = 0; i < UNKEPT_CLASSES; i++)
		field_set(o, keys[i], sum_json(s->unkept[i]));
	return o;
}

json_t *survey_only_on_json(const struct survey *s)
{
	json_t *list = json_array();

	for (uint32_t i = 0; i < s->member_count; i++) {
		if (!s->only_on[i].files)
			continue;
		json_t *sum = sum_json(s->only_on[i]);

		tell_put(sum, "name", s->members[i].name);
		if (s->checks_keepers && !s->members[i].connected && !s->members[i].relayed)
			field_set_signed(sum, "contact_ms", s->members[i].contact_ms);
		if (s->checks_keepers && s->members[i].store == STORE_BUCKET_FAILS)
			field_set_flag(sum, "bucket_failing", true);
		(void)json_array_append_new(list, sum);
	}
	return list;
}

json_t *survey_json(struct survey *s)
{
	json_t *o = json_pack(
		"{s:b, s:I, s:I, s:I, s:i, s:i, s:o, s:o, s:o, s:o, s:o, s:o, s:I, s:o, s:o}",
		"whole", s->whole, "files", (json_int_t)s->all.files, "size",
		(json_int_t)s->all.bytes, "local", (json_int_t)survey_local(s), "copies",
		(int)s->copies, "keepers", (int)s->keepers, "absent", sum_json(s->absent),
		"only_here", sum_json(s->only_here), "held", sum_json(s->held), "pinned",
		sum_json(s->pinned), "kept", sum_json(s->kept), "open", sum_json(s->open),
		"damaged", (json_int_t)s->damaged, "damaged_paths",
		s->damaged_paths ? s->damaged_paths : json_array(), "unkept",
		survey_unkept_json(s));

	field_set(o, "single_copy", sum_json(s->single));
	if (s->checks_keepers)
		field_set(o, "unchecked", survey_only_on_json(s));
	if (s->in_bucket.files)
		field_set(o, "in_bucket", sum_json(s->in_bucket));
	return o;
}
