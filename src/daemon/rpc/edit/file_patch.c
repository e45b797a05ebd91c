// SPDX-License-Identifier: MIT
/* file_patch.c - see file_patch.h */
#include "daemon/rpc/edit/file_patch.h"
#include "daemon/rpc/history/version_request.h"
#include "os/field.h"
#include "replica/tree/query/past.h"
#include "replica/version_diff.h"

static enum err find_version(struct node *n, const json_t *named, struct past_version *ret)
{
	struct inode_id inode;
	struct dot version;

	if (!version_request_parse_id(field_text(named, "inode"), &inode.inc, &inode.op) ||
	    !version_request_parse_id(field_text(named, "version"), &version.inc, &version.op))
		return fail(ERR_INVAL);
	return past_content(node_view(n), inode, version, ret);
}

static enum err compare(const struct asked *a, struct node *n, struct version_diff *ret)
{
	struct past_version earlier, later;
	enum err e = find_version(n, json_object_get(a->parameters, "earlier"), &earlier);

	if (e)
		return e;
	e = find_version(n, a->parameters, &later);
	if (!e) {
		e = version_diff_find(n, past_bytes(&earlier), past_bytes(&later), ret);
		past_version_fini(&later);
	}
	past_version_fini(&earlier);
	return e;
}

static enum err put_ranges(struct asked *a, const struct version_diff *diff)
{
	json_auto_t *ranges = json_array();

	for (const struct span *r = diff->ranges; r < diff->ranges + diff->count; r++) {
		json_t *pair = json_pack("[I, I]", (json_int_t)r->off, (json_int_t)r->len);

		if (json_array_append_new(ranges, pair)) /* It would count as unchanged. */
			return fail(ERR_NOMEM);
	}
	a->result = json_pack("{s:O}", "ranges", ranges);
	return a->result ? ERR_OK : fail(ERR_NOMEM);
}

enum exits file_patch_diff(struct asked *a)
{
	struct version_diff *diff = calloc(1, sizeof(*diff));
	struct host *h = a->folder->host;

	if (!diff)
		return edit_end(a, fail(ERR_NOMEM));
	host_lock(h);
	enum err e = compare(a, host_node(h), diff);

	host_unlock(h);
	e = e ? e : put_ranges(a, diff);
	free(diff);
	return edit_end(a, e);
}

struct span file_patch_range(const json_t *ranges, size_t index)
{
	const json_t *range = json_array_get(ranges, index);
	const json_int_t off = json_integer_value(json_array_get(range, 0));
	const json_int_t len = json_integer_value(json_array_get(range, 1));

	return off < 0 || len < 0 ? (struct span){} : (struct span){(uint64_t)off, (uint64_t)len};
}

bool file_patch_is_valid(const json_t *ranges, uint64_t old_size, uint64_t size)
{
	uint64_t end = 0;

	for (size_t i = 0; i < json_array_size(ranges); i++) {
		const struct span range = file_patch_range(ranges, i);

		if (!range.len || range.off < end || range.off > MAX(end, old_size))
			return false;
		end = range.off + range.len;
	}
	return json_is_array(ranges) && end <= size && MAX(end, old_size) >= size;
}

enum err file_patch_begin(const struct edit *edit, uint64_t file, uint64_t size)
{
	struct asked *a = edit->a;
	const json_t *ranges = json_object_get(a->parameters, "ranges");
	struct host_residency here;

	if (!ranges)
		return ERR_NOTSUP;
	/* Only those two make sure that the client knows the contents. */
	if (!edit_is_confined(a) || !method_text(a, "version") || method_text(a, "checksum"))
		return edit_refuse(a, ERR_INVAL, "ranges need within and version, and no checksum");
	if (!edit->exists)
		return edit_refuse(a, ERR_STALE, "the file has been removed");
	if (!file_patch_is_valid(ranges, edit->st.size, size))
		return edit_refuse(a, ERR_INVAL, "the ranges are invalid");
	/* Otherwise the new version might have to wait for the rest of a chunk. */
	if (host_residency(edit->host, edit->entry.id, 0, &here) || here.local < here.size)
		return ERR_NOTSUP;
	struct event open = {.kind = EV_OPEN,
			     .open = {.inode = edit->entry.file, .version = edit->st.a.version}};

	if (host_step(edit->host, &open))
		return ERR_NOTSUP;
	const uint64_t len = MIN(size, edit->st.size);
	struct event copy = {.kind = EV_COPY,
			     .by_daemon = true,
			     .copy = {.from = open.open.file, .file = file, .len = len}};
	const bool is_copied = !host_step(edit->host, &copy) && copy.copy.len == len;
	const enum err e = host_release(edit->host, open.open.file, false);

	return e || is_copied ? e : ERR_NOTSUP;
}
