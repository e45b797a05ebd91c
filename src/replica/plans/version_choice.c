// SPDX-License-Identifier: MIT
/*
 * version_choice.c - decide which entry and version a path and a moment mean
 *
 * With a time, a path is followed as it was then, as in the past tree.  Otherwise, or if that leads
 * to nothing, it is followed as it is today, and through the removed directories that had its
 * names.
 *
 * If a version that is needed was thinned, the whole choice goes back to an earlier instant
 * (thinned_time.h), so that a restore does not mix states of different times.
 */
#include "replica/plans/version_choice.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "replica/plans/deletion_start.h"
#include "replica/plans/past_files.h"
#include "replica/plans/past_path.h"
#include "replica/plans/thinned_time.h"

struct search {
	const struct plan_context *cx;
	const struct version_query *query;
	struct past_dir parent; /* of the path's last component */
	struct bytes name; /* that component */
	struct version_choice *choice;
};

void version_choice_fini(struct version_choice *c)
{
	past_version_fini(&c->version);
}

struct passed_over version_choice_describe(const struct past_version *fragment)
{
	if (!fragment)
		return (struct passed_over){.size = 0};
	assert(fragment->is_unfinished);
	return (struct passed_over){fragment->inode, fragment->dot,
				    manifest_size(past_bytes(fragment)), fragment->written_ms};
}

/* ---- the versions of one name ---- */

static const struct past_version *find_current(const struct past_versions *list)
{
	const struct past_version *current = NULL;

	for (uint32_t k = 0; k < list->count; k++)
		if (list->at[k].state == PAST_CURRENT)
			current = &list->at[k];
	return current;
}

/* Return true if going back from the current version may lead to this one. */
static bool is_earlier(const struct past_version *version, const struct past_version *current)
{
	if (version == current)
		return false;
	/* The other side of a conflict is not this file's past. */
	if (version->state == PAST_COPY || version->state == PAST_DROPPED ||
	    version->state == PAST_PROMOTED)
		return false;
	if (version->shown_t > current->shown_t)
		return false;
	/* Restoring equal contents would change nothing. */
	return !manifest_equal(past_bytes(version), past_bytes(current));
}

const struct past_version *version_choice_default(const struct past_versions *list)
{
	const struct past_version *current = find_current(list), *unfinished = NULL;

	if (!current) /* A removed file returns as it was. */
		return list->count ? &list->at[0] : NULL;
	for (uint32_t k = 0; k < list->count; k++) {
		const struct past_version *version = &list->at[k];

		if (!is_earlier(version, current))
			continue;
		if (!version->is_unfinished)
			return version;
		if (!unfinished)
			unfinished = version;
	}
	return unfinished; /* The file has had only one save. */
}

/* Return the newest fragment that the default has passed over, or NULL. */
static const struct past_version *find_passed_over(const struct past_versions *list,
						   const struct past_version *chosen)
{
	const struct past_version *current = find_current(list);

	for (const struct past_version *version = list->at; version < chosen; version++)
		if (is_earlier(version, current) && manifest_size(past_bytes(version)))
			return version;
	return NULL;
}

static enum err take_default(struct view *v, const struct past_versions *list,
			     struct version_choice *c)
{
	const struct past_version *version = version_choice_default(list);

	if (!version)
		return ERR_NOENT;
	const enum err e = past_content(v, version->inode, version->dot, &c->version);

	if (e)
		return e;
	c->version.is_unfinished = version->is_unfinished;
	c->passed_over = version_choice_describe(find_passed_over(list, version));
	return ERR_OK;
}

/* Return the newest version that the name had shown by a moment, or NULL. */
static const struct past_version *find_shown_at(const struct past_versions *list, uint64_t at)
{
	for (uint32_t k = 0; k < list->count; k++)
		if (past_reached(at, list->at[k].shown_t, list->at[k].shown_ms))
			return &list->at[k];
	return NULL;
}

static enum err choose_default_version(struct search *s)
{
	struct view *v = plan_context_view(s->cx);
	struct version_choice *c = s->choice;
	struct past_versions list = {0};

	/* Pending writes will become the current version, which decides what is earlier. */
	if (!c->entry.ended && node_is_written(s->cx->node, c->entry.inode))
		return ERR_AGAIN;
	enum err e = past_shown_versions(v, &s->parent, s->name, &list);

	if (!e) {
		e = take_default(v, &list, c);
	} else if (e == ERR_NOENT && c->entry.ended) {
		/* The file lost the name before it had a version, as a temporary file may. */
		e = past_version(v, c->entry.inode, past_just_before(c->entry.until.t),
				 &c->version);
	}
	past_versions_fini(&list);
	return e;
}

static enum err choose_version_at(struct search *s, uint64_t at)
{
	struct view *v = plan_context_view(s->cx);
	struct version_choice *c = s->choice;
	struct past_versions list = {0};

	if (past_is_thinned(v, c->entry.inode, at))
		return past_version(v, c->entry.inode, at, &c->version);
	/* A restore of the directory and the past tree use this version too. */
	if (past_is_time(at) && !past_version(v, c->entry.inode, at, &c->version))
		return ERR_OK;
	enum err e = past_shown_versions(v, &s->parent, s->name, &list);
	const struct past_version *version = e ? NULL : find_shown_at(&list, at);

	if (version)
		e = past_content(v, version->inode, version->dot, &c->version);
	else if (!e) /* It may be older than the list, or have expired. */
		e = past_version(v, c->entry.inode, at, &c->version);
	past_versions_fini(&list);
	return e;
}

/* ---- the entry of a path ---- */

/* Find the file of the version that the list of the name has for a time. */
static bool find_listed_file(struct search *s, uint64_t at, struct inode_id *ret)
{
	struct past_versions list = {0};
	const enum err e =
		past_shown_versions(plan_context_view(s->cx), &s->parent, s->name, &list);
	const struct past_version *version = e ? NULL : find_shown_at(&list, at);
	const bool is_found = version && version->until_ms > hlc_ms(at);

	if (is_found)
		*ret = version->inode;
	past_versions_fini(&list);
	return is_found;
}

static bool has_existed_since(struct view *v, const struct past_entry *entry, uint64_t at)
{
	struct view_attr attr;

	if (entry->ended || past_stat(v, entry->inode, &attr))
		return false;
	return attr.made_ns / 1000000 <= hlc_ms(at);
}

/* Choose the last entry of the name, if it had another name or parent at a time. */
static bool choose_renamed(struct search *s, uint64_t at)
{
	struct view *v = plan_context_view(s->cx);
	struct past_entry last;

	if (past_lookup(v, &s->parent, s->name, PAST_NOW, &last) || inode_derived(last.inode))
		return false;
	const bool is_listed = last.type == TYPE_FILE && hlc_ms(at) < last.from_ms &&
			       find_listed_file(s, at, &last.inode);

	if (!is_listed && !has_existed_since(v, &last, at))
		return false;
	s->choice->entry = last;
	return true;
}

static enum err check_ingested(struct node *n, struct inode_id file, uint64_t at)
{
	return node_is_ingesting_save(n, file, hlc_ms(at)) ? ERR_AGAIN : ERR_OK;
}

/* Return ERR_AGAIN if the history of a time still lacks a save in or below the chosen entry. */
static enum err check_saves_before(const struct search *s, uint64_t at)
{
	const struct past_entry *entry = &s->choice->entry;

	if (!past_is_time(at) || !node_is_ingesting_until(s->cx->node, hlc_ms(at)))
		return ERR_OK;
	if (entry->type == TYPE_DIR)
		return past_files_walk(s->cx, &entry->dir, at, check_ingested);
	return check_ingested(s->cx->node, entry->inode, at);
}

static enum err choose_on_route(struct search *s, struct past_route route)
{
	struct view *v = plan_context_view(s->cx);
	struct version_choice *c = s->choice;
	enum err e = past_path_follow(v, s->query->path, route, &s->parent, &s->name);

	c->at = route.at;
	c->at_ms = route.at == PAST_LATEST ? s->query->now_ms : hlc_ms(route.at);
	if (e)
		return e;
	if (!s->name.len) {
		c->entry.type = TYPE_DIR;
		c->entry.inode = INODE_ROOT;
		past_root(&c->entry.dir);
		return check_saves_before(s, route.at);
	}
	const uint64_t at = past_path_moment(v, &s->parent, s->name, route.at);

	e = past_lookup(v, &s->parent, s->name, at ? at : PAST_NOW, &c->entry);
	if (e == ERR_NOENT && past_is_time(at) && !route.is_historic && choose_renamed(s, at))
		e = ERR_OK;
	if (!e)
		e = check_saves_before(s, at);
	if (e || c->entry.type != TYPE_FILE)
		return e;
	/* A file that was removed just after a save gets that version a moment later. */
	if (c->entry.ended && node_is_ingesting(s->cx->node, c->entry.inode))
		return ERR_AGAIN;
	if (!at)
		return choose_default_version(s);
	e = choose_version_at(s, at);
	/* The name existed at that time, but its file was still open for its first version. */
	if (e == ERR_NOENT && route.is_historic && past_is_time(at) && !s->query->may_go_back)
		return ERR_OK;
	return e;
}

/* Return true if the entry exists, but a directory above it was moved away from the path. */
static bool has_moved_with_parent(const struct search *s)
{
	struct shown now;

	if (!s->choice->entry.type || s->choice->entry.ended)
		return false;
	return past_path_lookup(plan_context_view(s->cx), s->query->path, &now) == ERR_NOENT;
}

static enum err choose_at(struct search *s, uint64_t at)
{
	const bool is_time = past_is_time(at);
	enum err e = choose_on_route(s, (struct past_route){at, .is_historic = is_time});

	if (!at && has_moved_with_parent(s)) { /* The path is empty, so copy the present state. */
		past_version_fini(&s->choice->version);
		s->choice->passed_over = version_choice_describe(NULL);
		at = PAST_LATEST;
		e = choose_on_route(s, (struct past_route){at, .is_historic = false});
	}
	if (at && (e == ERR_NOENT || e == ERR_NOTDIR))
		e = choose_on_route(s, (struct past_route){at, .is_historic = !is_time});
	return e;
}

/* ---- thinned and expired history ---- */

static bool is_thinned_file(const struct search *s)
{
	const struct version_choice *c = s->choice;

	return c->entry.type == TYPE_FILE &&
	       past_is_thinned(plan_context_view(s->cx), c->entry.inode, c->at);
}

/* Choose at the time asked for, or else at the last instant before it that is complete. */
static enum err choose_complete(struct search *s)
{
	struct version_choice *c = s->choice;
	uint64_t instant;

	for (unsigned failures = 0; thinned_time_fallback(s->query->at, failures, &instant);
	     failures++) {
		past_version_fini(&c->version);
		c->entry.type = 0;
		c->is_thinned = instant != s->query->at;
		enum err e = choose_at(s, instant);

		if (e && e != ERR_AGAIN && is_thinned_file(s))
			continue;
		if (e || c->entry.type != TYPE_DIR)
			return e;
		e = thinned_time_find_gap(s->cx, &c->entry.dir, c->at);
		if (e != ERR_NODATA)
			return e;
	}
	return ERR_NODATA;
}

/* Choose at exactly the moment asked for. */
static enum err choose_exact(struct search *s)
{
	const uint64_t at = s->query->at;
	const enum err e = choose_at(s, at);

	if (e != ERR_NODATA || !past_is_time(at))
		return e;
	if (is_thinned_file(s) || hlc_ms(at) < s->query->history_start_ms)
		return e;
	/* Nothing of that time is lost, so the file was still open for its first version. */
	return ERR_OK;
}

static enum err choose_before_deletion(struct search *s)
{
	struct version_choice *c = s->choice;
	struct deletion_start start;

	past_path_include_merged(plan_context_view(s->cx), &s->parent, &c->entry);
	const enum err e = deletion_start_find(s->cx, &c->entry, &start);

	c->at = start.moment;
	c->at_ms = start.time_ms;
	c->left_out = start.left_out;
	c->left_out_ms = start.left_out_ms;
	return e;
}

/* Go from an existing directory to the one that was last removed from its name, if there is one. */
static bool choose_remainder(struct search *s)
{
	const struct stamp end = {UINT64_MAX, UINT64_MAX};
	struct past_entry removed;

	if (!s->query->may_complete || !s->name.len)
		return false;
	if (past_before(plan_context_view(s->cx), &s->parent, s->name, end, &removed))
		return false;
	if (removed.type != TYPE_DIR || removed.moved)
		return false;
	removed.dir = (struct past_dir){.count = 1, .at = {removed.inode}};
	s->choice->entry = removed;
	s->choice->is_remainder = true;
	return true;
}

/* ---- verdicts ---- */

enum version_verdict version_choice_refuse(struct version_choice *c, uint64_t at, enum err e)
{
	assert(e != ERR_OK);

	past_version_fini(&c->version);
	c->error = e;
	if (e != ERR_NOENT && e != ERR_NOTDIR && e != ERR_NODATA)
		return VERSION_FAILED;
	if (!at && c->entry.type && !c->entry.ended)
		return VERSION_NONE_EARLIER;
	if (c->is_thinned)
		return VERSION_THINNED;
	return at ? VERSION_NONE_AT_TIME : VERSION_UNKNOWN_PATH;
}

enum version_verdict version_choice_by_path(const struct plan_context *cx,
					    const struct version_query *query,
					    struct version_choice *ret)
{
	struct search s = {.cx = cx, .query = query, .choice = ret};

	assert(!query->may_go_back || past_is_time(query->at));
	*ret = (struct version_choice){.at = 0};
	enum err e = query->may_go_back ? choose_complete(&s) : choose_exact(&s);

	if (e == ERR_AGAIN)
		return VERSION_BEING_WRITTEN;
	if (e)
		return version_choice_refuse(ret, query->at, e);
	if (ret->at || ret->entry.type == TYPE_FILE)
		return VERSION_CHOSEN;
	/* No moment was given, and only files have versions. */
	assert(!ret->version.content);
	if (ret->entry.type != TYPE_DIR)
		return ret->entry.ended ? VERSION_CHOSEN : VERSION_NONE_EARLIER;
	if (!ret->entry.ended && !choose_remainder(&s))
		return VERSION_NEEDS_TIME;
	e = choose_before_deletion(&s);
	if (e == ERR_AGAIN)
		return VERSION_BEING_WRITTEN;
	return e ? version_choice_refuse(ret, query->at, e) : VERSION_CHOSEN;
}

enum version_verdict version_choice_by_id(struct view *v, struct inode_id file, struct dot version,
					  struct version_choice *ret)
{
	*ret = (struct version_choice){.entry = {.type = TYPE_FILE, .inode = file}};
	const enum err e = past_content(v, file, version, &ret->version);

	return e ? version_choice_refuse(ret, PAST_LATEST, e) : VERSION_CHOSEN;
}
