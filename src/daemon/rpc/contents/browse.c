// SPDX-License-Identifier: MIT
/*
 * browse.c - one page of a directory, with where the contents of each entry are
 *
 * A page comes from the directory in byte order, from sorting it, or from a search.  The cost of
 * describing it does not depend on the size of the trees below it: its subdirectories share a fixed
 * number of files to add up, and a time limit.  The caller can then ask for single entries in full.
 */
#include "daemon/rpc/claims/claim_list.h"
#include "daemon/rpc/contents/local_entries.h"
#include "daemon/rpc/contents/name_search.h"
#include "daemon/rpc/contents/name_sort.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/entry_stamp.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/bucket/hostbucket.h"
#include "folder/jobs/hostcensus.h"
#include "os/clock.h"
#include <stdlib.h>

#define SUBDIRECTORY_FILES 10000
#define PAGE_USEC 300000
#define BROWSE_PAGE 100 /* entries in one answer, at most */

enum browse_kind { BROWSE_BYTE_ORDER, BROWSE_SORTED, BROWSE_SEARCH, BROWSE_ITSELF };

struct browse_request {
	enum browse_kind kind;
	const char *after; /* list only the names after this one, in byte order; or NULL */
	const char *prefix; /* list only the names that start with this; or NULL */
	const char *words; /* to search for */
	enum name_sort_column column;
	bool descending, hides_dots, is_brief, is_terse;
	uint64_t skip;
};

struct page {
	struct shown entries[BROWSE_PAGE];
	char *names[BROWSE_PAGE]; /* relative paths, after a search */
	size_t count;
	size_t directories;
	uint32_t total; /* of a sorted directory */
	bool is_brief; /* do not find out where the contents are */
	bool is_terse; /* leave out "unkept", the stamp and the claim: most of an entry's text */
	struct name_search search;
};

/* Return false when the page is full. */
static bool keep_entry(void *arg, const struct shown *entry, const char *name)
{
	struct page *page = arg;

	assert(page->count < BROWSE_PAGE);
	page->directories += entry->type == TYPE_DIR;
	page->entries[page->count] = *entry;
	page->names[page->count++] =
		name ? strdup(name) : strndup((const char *)entry->name, entry->name_len);
	return page->count < BROWSE_PAGE;
}

/* Call this under the folder lock. */
static enum err find_in_byte_order(struct view *v, struct inode_id dir,
				   const struct browse_request *request, struct page *page)
{
	const struct bytes prefix = bytes_text(request->prefix ? request->prefix : "");
	struct bytes after = bytes_text(request->after ? request->after : "");
	struct shown next;
	enum err e;

	if (bytes_compare(after, prefix) < 0) { /* view_next() would skip the prefix itself */
		after = prefix;
		if (!view_lookup(v, dir, prefix, &next))
			(void)keep_entry(page, &next, NULL);
	}
	while (!(e = view_next(v, dir, after, &next)) &&
	       bytes_prefix((struct bytes){next.name, next.name_len}, prefix)) {
		if (page->count == BROWSE_PAGE)
			return ERR_AGAIN;
		after = (struct bytes){page->entries[page->count].name, next.name_len};
		(void)keep_entry(page, &next, NULL);
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Find the entries of a page.  Returns ERR_AGAIN if more may follow. */
static enum err find_entries(struct host *h, const char *path, const struct browse_request *request,
			     struct page *page)
{
	const struct name_sort sort = {
		request->column,     request->descending, request->skip, keep_entry, page,
		request->hides_dots, &page->total};
	struct shown dir;

	host_lock(h);
	enum err e = tell_walk(node_view(host_node(h)), path, &dir);

	if (!e && request->kind == BROWSE_ITSELF)
		(void)keep_entry(page, &dir, NULL);
	else if (!e && dir.type != TYPE_DIR)
		e = fail(ERR_NOTDIR);
	else if (!e && request->kind == BROWSE_BYTE_ORDER)
		e = find_in_byte_order(node_view(host_node(h)), dir.id, request, page);
	host_unlock(h);
	if (!e && request->kind == BROWSE_SORTED)
		return name_sort_run(h, dir.id, &sort);
	if (e || request->kind != BROWSE_SEARCH)
		return e;
	page->search.words = request->words;
	page->search.hides_dots = request->hides_dots;
	page->search.found = keep_entry;
	page->search.arg = page;
	(void)snprintf(page->search.position, sizeof(page->search.position), "%s",
		       request->after ? request->after : "");
	return name_search_run(h, dir.id, &page->search);
}

/* Add up the files below a directory, or take the totals that an earlier listing has found. */
static void add_up_directory(struct host *h, const struct shown *dir, struct survey *sums)
{
	const bool has_bucket = hostbucket_status(h).state != HOSTBUCKET_NONE;

	host_lock(h);
	struct census *census = hostcensus_of(h);

	census->has_bucket = has_bucket;
	const uint64_t mark = census_mark(census, host_node(h));
	const bool is_known = census_recall(census, host_node(h), dir->id, &sums->totals);

	host_unlock(h);
	if (is_known || survey(h, dir, sums))
		return;
	host_lock(h);
	census_remember(hostcensus_of(h), mark, dir->id, &sums->totals);
	host_unlock(h);
}

/* Describe an entry within the limits in sums.  Returns NULL if it has gone meanwhile. */
static json_t *entry_json(struct host *h, const struct shown *entry, const char *name,
			  struct survey sums, const struct page *page)
{
	const bool is_brief = page->is_brief;
	const bool is_dir = entry->type == TYPE_DIR;
	struct node_holding holding;
	struct node_stat st;

	host_lock(h);
	const enum err e = entry_stamp_stat(host_node(h), entry, &st);

	node_holding(host_node(h), is_dir ? entry->id : entry->file, &holding);
	host_unlock(h);
	if (e || !name)
		return NULL;
	sums.wants_only_totals = true;
	if (!is_brief && is_dir)
		add_up_directory(h, entry, &sums);
	else if (!is_brief)
		(void)!survey(h, entry, &sums); /* an error leaves "whole" false */
	survey_fini(&sums);
	json_t *o =
		json_pack("{s:s, s:I, s:s, s:b, s:b, s:b, s:I, s:I, s:I, s:i}", "type",
			  tell_type(entry->type), "modified_ms",
			  (json_int_t)MAX(st.mtime_ns / 1000000, 0), "pin",
			  holding.pinned_itself ? "keep"
			  : holding.pinned      ? "inherited"
						: "auto",
			  "kept_here", holding.kept, "conflict_copy", entry->kind == SHOWN_COPY,
			  "whole", sums.totals.is_whole, "files", (json_int_t)sums.totals.all.files,
			  "size", (json_int_t)sums.totals.all.bytes, "local",
			  (json_int_t)survey_local(&sums), "copies", (int)sums.totals.promised);

	tell_put(o, "name", name);
	if (is_brief || (entry->type == TYPE_FILE && !sums.totals.is_whole))
		field_set_number(o, "size", st.size);
	if (page->is_terse)
		return o;
	if (!is_brief)
		field_set(o, "unkept", survey_unkept_json(&sums.totals));
	if (entry->type != TYPE_DIR)
		entry_stamp_describe(o, entry, &st);
	(void)json_object_set_new(
		o, "claim",
		claim_list_at(h, entry->at, (struct bytes){entry->name, entry->name_len}));
	return o;
}

/* After the time limit, a page in byte order ends.  Other pages leave the sums incomplete. */
static json_t *page_json(struct host *h, const struct page *page, enum browse_kind kind, bool more)
{
	const uint64_t until_usec = clock_usec() + PAGE_USEC;
	struct survey limits = {.until_usec = until_usec,
				.files_max =
					SUBDIRECTORY_FILES / MAX(page->directories, (size_t)1)};
	json_t *list = json_array();
	size_t i;

	if (kind == BROWSE_ITSELF)
		limits = (struct survey){.files_max = 0};
	for (i = 0; i < page->count; i++) {
		const struct shown *entry = &page->entries[i];

		if (kind == BROWSE_BYTE_ORDER && json_array_size(list) &&
		    clock_usec() >= until_usec)
			break;
		if (kind == BROWSE_BYTE_ORDER)
			limits.until_usec = entry->type == TYPE_DIR ? clock_usec() + PAGE_USEC : 0;
		(void)json_array_append_new(list,
					    entry_json(h, entry, page->names[i], limits, page));
	}
	json_t *o = json_pack("{s:o, s:b}", "entries", list, "more", more || i < page->count);

	if (kind == BROWSE_SORTED)
		field_set_number(o, "total", page->total);
	if (kind == BROWSE_SEARCH)
		tell_put(o, "after", page->search.position);
	return o;
}

static enum err list_page(struct host *h, const char *path, const struct browse_request *request,
			  json_t **ret)
{
	struct page *page = calloc(1, sizeof(*page));

	if (!page)
		return fail(ERR_NOMEM);
	page->is_brief = request->is_brief;
	page->is_terse = request->is_terse;
	const enum err e = find_entries(h, path, request, page);

	if (!e || e == ERR_AGAIN)
		*ret = page_json(h, page, request->kind, e == ERR_AGAIN);
	for (size_t i = 0; i < page->count; i++)
		free(page->names[i]);
	free(page);
	return e == ERR_AGAIN ? ERR_OK : e;
}

/* Answer the control methods "list", "list_sorted", "search" and "list_entry". */
static enum exits list_entries(struct asked *a, struct browse_request request)
{
	request.after = method_path(a, "after");
	request.prefix = method_path(a, "prefix");
	request.hides_dots = field_flag(a->parameters, "hide_dots");
	request.is_brief = field_flag(a->parameters, "brief");
	request.is_terse = field_flag(a->parameters, "terse");

	if ((request.kind != BROWSE_SEARCH && request.after &&
	     strlen(request.after) > NAME_BYTES_MAX) ||
	    (request.prefix && strlen(request.prefix) > NAME_BYTES_MAX))
		return folders_failed(&a->say, EXIT_USAGE,
				      "cannot list %s: a name has at most %d bytes", a->path,
				      NAME_BYTES_MAX);

	const enum err e = list_page(a->folder->host, a->rest, &request, &a->result);

	if (e)
		return folders_failed(&a->say, e == ERR_NOTDIR ? EXIT_NO_SUCH : exits_of(e),
				      "cannot list %s: %s", a->path, err_text(e));
	tell_put(a->result, "path", a->path);
	/* A gateway's calls always have the second flag. */
	if (field_flag(a->parameters, "marks_local") &&
	    !field_flag(a->parameters, "protect_settings"))
		local_entries_mark(a, json_object_get(a->result, "entries"),
				   request.kind == BROWSE_ITSELF);
	return EXIT_DONE;
}

static enum exits on_list(struct asked *a)
{
	return list_entries(a, (struct browse_request){.kind = BROWSE_BYTE_ORDER});
}

static enum exits on_list_entry(struct asked *a)
{
	return list_entries(a, (struct browse_request){.kind = BROWSE_ITSELF});
}

static enum exits on_list_sorted(struct asked *a)
{
	const char *sort = "name";
	json_int_t skip = 0;
	int descending = false;

	if (json_unpack(a->parameters, "{s?s, s?b, s?I}", "sort", &sort, "descending", &descending,
			"skip", &skip) ||
	    skip < 0)
		return method_lacks(a, "sort, descending or skip");
	struct browse_request request = {
		.kind = BROWSE_SORTED, .descending = descending, .skip = (uint64_t)skip};

	if (strcmp(sort, "size") == 0)
		request.column = NAME_SORT_SIZE;
	else if (strcmp(sort, "modified") == 0)
		request.column = NAME_SORT_MODIFIED;
	else if (strcmp(sort, "name") != 0)
		return method_lacks(a, "sort");
	return list_entries(a, request);
}

static enum exits on_search(struct asked *a)
{
	const char *words = method_text(a, "words");

	if (!words || strlen(words) >= PATHS_MAX)
		return method_lacks(a, "words");
	return list_entries(a, (struct browse_request){.kind = BROWSE_SEARCH, .words = words});
}

const struct method browse_methods[] = {
	{"list", BY_PATH | AT_ONCE, on_list, KEEPS_DATA},
	{"list_sorted", BY_PATH | AT_ONCE, on_list_sorted, KEEPS_DATA},
	{"list_entry", BY_PATH | AT_ONCE, on_list_entry, KEEPS_DATA},
	{"search", BY_PATH | AT_ONCE, on_search, KEEPS_DATA},
	{"local_entries", BY_PATH | AT_ONCE, local_entries_list, KEEPS_DATA},
	{0},
};
