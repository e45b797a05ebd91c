// SPDX-License-Identifier: MIT
/*
 * browse.c - one page of a directory, with where the contents of each entry are
 *
 * The cost of a page does not depend on the size of the directory or of the trees below it.  The
 * subdirectories of a page share a fixed number of files to add up, and a page of very large
 * files ends early.
 */
#include "daemon/rpc/contents/browse.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/contents/survey.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"
#include <stdlib.h>

#define SUBDIRECTORY_FILES 10000
#define PAGE_USEC 300000

struct page {
	struct shown entries[BROWSE_PAGE + 1]; /* the extra one shows that more follow */
	size_t count;
	size_t directories;
};

static struct bytes name_of(const struct shown *entry)
{
	return (struct bytes){entry->name, entry->name_len};
}

static void keep_entry(struct page *page)
{
	page->directories += page->entries[page->count++].type == TYPE_DIR;
}

/* Find the entries of a page.  Call this under the folder lock. */
static enum err find_entries(struct view *v, const char *path, const struct browse_request *request,
			     struct page *page)
{
	const struct bytes prefix = bytes_text(request->prefix ? request->prefix : "");
	struct bytes after = bytes_text(request->after ? request->after : "");
	struct shown dir;
	enum err e = tell_walk(v, path, &dir);

	if (e)
		return e;
	if (dir.type != TYPE_DIR)
		return fail(ERR_NOTDIR);
	if (bytes_compare(after, prefix) < 0) { /* view_next() would skip the prefix itself */
		after = prefix;
		if (!view_lookup(v, dir.id, prefix, &page->entries[0]))
			keep_entry(page);
	}
	while (page->count < ARRAY_LEN(page->entries)) {
		struct shown *next = &page->entries[page->count];

		e = view_next(v, dir.id, after, next);
		if (e || !bytes_prefix(name_of(next), prefix))
			break;
		after = name_of(next);
		keep_entry(page);
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

/* Describe an entry.  Returns NULL if it has gone meanwhile. */
static json_t *entry_json(struct host *h, const struct shown *entry, uint64_t files_max)
{
	const bool is_dir = entry->type == TYPE_DIR;
	struct survey sums = {.until_usec = is_dir ? clock_usec() + PAGE_USEC : 0,
			      .files_max = files_max};
	struct node_holding holding;
	struct node_stat st;
	char name[NAME_BYTES_MAX + 1];

	host_lock(h);
	const enum err e = node_stat(host_node(h), entry->id, 0, &st);

	node_holding(host_node(h), is_dir ? entry->id : entry->file, &holding);
	host_unlock(h);
	if (e)
		return NULL;
	(void)!survey(h, entry, &sums); /* an error leaves "whole" false */
	json_decref(sums.damaged_paths);
	json_t *o = json_pack("{s:s, s:I, s:s, s:b, s:b, s:b, s:I, s:I, s:I, s:i, s:o}", "type",
			      tell_type(entry->type), "modified_ms",
			      (json_int_t)MAX(st.mtime_ns / 1000000, 0), "pin",
			      holding.pinned_itself ? "keep"
			      : holding.pinned      ? "inherited"
						    : "auto",
			      "kept_here", holding.kept, "conflict_copy", entry->kind == SHOWN_COPY,
			      "whole", sums.whole, "files", (json_int_t)sums.all.files, "size",
			      (json_int_t)sums.all.bytes, "local", (json_int_t)survey_local(&sums),
			      "copies", (int)sums.copies, "unkept", survey_unkept_json(&sums));

	(void)snprintf(name, sizeof(name), "%.*s", (int)entry->name_len, (const char *)entry->name);
	tell_put(o, "name", name);
	return o;
}

static json_t *page_json(struct host *h, const struct page *page)
{
	const uint64_t files_max = SUBDIRECTORY_FILES / MAX(page->directories, (size_t)1);
	const uint64_t until_usec = clock_usec() + PAGE_USEC;
	json_t *list = json_array();
	size_t done = 0;

	while (done < MIN(page->count, (size_t)BROWSE_PAGE) &&
	       (!json_array_size(list) || clock_usec() < until_usec))
		(void)json_array_append_new(list, entry_json(h, &page->entries[done++], files_max));
	return json_pack("{s:o, s:b}", "entries", list, "more", done < page->count);
}

static enum err list_page(struct host *h, const char *path, const struct browse_request *request,
			  json_t **ret)
{
	struct page *page = calloc(1, sizeof(*page));

	if (!page)
		return fail(ERR_NOMEM);
	host_lock(h);
	const enum err e = find_entries(node_view(host_node(h)), path, request, page);

	host_unlock(h);
	if (!e)
		*ret = page_json(h, page);
	free(page);
	return e;
}

enum exits browse_list(struct daemon *d, const struct browse_request *request, json_t **ret,
		       struct folders_say *say)
{
	const char *path;

	if ((request->after && strlen(request->after) > NAME_BYTES_MAX) ||
	    (request->prefix && strlen(request->prefix) > NAME_BYTES_MAX))
		return folders_failed(say, EXIT_USAGE,
				      "cannot list %s: a name has at most %d bytes", request->path,
				      NAME_BYTES_MAX);
	struct folder *f = tell_folder_at(d, request->path, &path, say);

	if (!f)
		return EXIT_NO_SUCH;
	const enum err e = list_page(f->host, path, request, ret);

	loop_put(d->loop, f);
	if (e)
		return folders_failed(say, e == ERR_NOTDIR ? EXIT_NO_SUCH : exits_of(e),
				      "cannot list %s: %s", request->path, err_text(e));
	tell_put(*ret, "path", request->path);
	return EXIT_DONE;
}
