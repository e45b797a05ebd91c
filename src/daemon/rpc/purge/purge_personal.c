// SPDX-License-Identifier: MIT
/* purge_personal.c - see purge_personal.h */
#include "daemon/rpc/purge/purge_personal.h"
#include "daemon/rpc/history/personal_list.h"
#include "daemon/rpc/history/personal_methods.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/sealed_attrs.h"

constexpr size_t LISTED_MAX = 1000;

static bool has_attribute(const struct wr *list, const struct personal_name *name)
{
	const struct personal_name *names = (const void *)list->at;

	for (size_t k = 0; k < list->len / sizeof(*names); k++)
		if (strcmp(names[k].text, name->text) == 0)
			return true;
	return false;
}

static void add_attribute(struct purge_personal *p, const struct personal_name *name)
{
	wr_raw(&p->attributes, name, sizeof(*name));
	p->digest = hash_xxh(bytes_text(name->text), p->digest);
}

/* A copy that a computer has taken over has the time of its original, which may be closed. */
static void add_originals(struct purge_personal *p, const struct personal_list *l, int64_t time_ms)
{
	const struct personal_closed *closed = (const void *)l->closed.at;

	for (size_t k = 0; k < l->closed.len / sizeof(*closed); k++)
		if (closed[k].time_ms == time_ms)
			add_attribute(p, &closed[k].attribute);
}

/* Append the attribute of the last copy of a file that exists here. */
static void spare_current(struct asked *a, const struct personal_item *items, size_t count,
			  struct wr *spared)
{
	const struct personal_entry entry = personal_methods_examine(a, items->path);

	for (const struct personal_item *item = items; entry.is_sealed && item < items + count;
	     item++) {
		if (item->version.standing != PERSONAL_HERE || item->version.has_moved ||
		    !bytes_equal(BYTES_OF(item->contents.b), BYTES_OF(entry.contents.b)))
			continue;
		/* The original of a copy that was taken over may be the only one for the paper. */
		for (const struct personal_item *same = item; same < items + count; same++)
			if (same->version.time_ms == item->version.time_ms &&
			    bytes_equal(BYTES_OF(same->contents.b), BYTES_OF(item->contents.b)))
				wr_raw(spared, &same->attribute, sizeof(same->attribute));
		return;
	}
}

static bool has_dir(struct host *h, const struct personal_item *item)
{
	host_lock(h);
	const bool is_shown = inode_equal(item->dir, INODE_ROOT) ||
			      !view_find(node_view(host_node(h)), item->dir, &(struct shown){});

	host_unlock(h);
	return is_shown;
}

/* Return true if a copy may be that of another computer's current file.  items are its path's. */
static bool may_be_current_elsewhere(const struct personal_item *items,
				     const struct personal_item *item)
{
	if (item->version.standing == PERSONAL_HERE || item->version.has_moved)
		return false;
	for (const struct personal_item *newer = items; newer < item; newer++) {
		if (newer->version.has_moved)
			continue;
		if (device_equal(&newer->version.writer, &item->version.writer))
			return false;
		if (item->version.standing != PERSONAL_OWN) /* The user has a later file. */
			return false;
	}
	return true;
}

/* That computer may be lost, so the purge of a directory spares such a copy. */
static void spare_elsewhere(struct asked *a, const struct personal_item *items, size_t count,
			    struct wr *spared)
{
	if (strcmp(items->path, a->rest + strspn(a->rest, "/")) == 0)
		return;
	for (const struct personal_item *item = items; item < items + count; item++)
		if (may_be_current_elsewhere(items, item) && has_dir(a->folder->host, item))
			wr_raw(spared, &item->attribute, sizeof(item->attribute));
}

static void add_file(struct purge_personal *p, const struct personal_list *l, size_t first,
		     const struct wr *spared)
{
	const size_t end = first + personal_list_count_versions(l, first);
	uint64_t versions = 0, bytes = 0;
	bool exists = false;

	for (const struct personal_item *item = l->items + first; item < l->items + end; item++) {
		const bool is_spared = has_attribute(spared, &item->attribute);

		exists |= is_spared;
		if (is_spared || has_attribute(&p->attributes, &item->attribute))
			continue;
		add_attribute(p, &item->attribute);
		add_originals(p, l, item->version.time_ms);
		versions++;
		bytes += item->size;
	}
	if (!versions)
		return;
	json_t *file = json_pack("{s:s, s:s, s:b, s:i}", "type", "file", "state",
				 exists ? "present" : "deleted", "personal", true, "names", 0);

	tell_put(file, "path", l->items[first].path);
	field_set_number(file, "versions", versions);
	field_set_number(file, "bytes", bytes);
	(void)json_array_append_new(p->files, file);
}

enum err purge_personal_plan(struct asked *a, struct purge_personal *ret)
{
	auto_view view = person_view_take(a->d);
	struct personal_list l = {
		.folder = a->folder, .view = view, .path = a->rest, .includes_below = true};
	struct wr spared = {};

	(void)personal_methods_examine(a, a->rest); /* The last save may lack its copy. */
	enum err e = personal_list_gather(&l);

	ret->files = json_array();
	for (size_t k = 0; !e && k < l.count; k += personal_list_count_versions(&l, k)) {
		spare_current(a, &l.items[k], personal_list_count_versions(&l, k), &spared);
		spare_elsewhere(a, &l.items[k], personal_list_count_versions(&l, k), &spared);
	}
	for (size_t k = 0; !e && k < l.count; k += personal_list_count_versions(&l, k))
		add_file(ret, &l, k, &spared);
	if (!e && (spared.bad || ret->attributes.bad))
		e = fail(ERR_NOMEM);
	wr_fini(&spared);
	personal_list_fini(&l);
	return e;
}

void purge_personal_fini(struct purge_personal *p)
{
	wr_fini(&p->attributes);
	json_decref(p->files);
	p->files = nullptr;
}

void purge_personal_describe(const struct purge_personal *p, json_t *plan)
{
	json_t *listed = json_object_get(plan, "files");

	for (size_t i = 0; i < json_array_size(p->files); i++) {
		json_t *file = json_array_get(p->files, i);

		if (json_array_size(listed) < LISTED_MAX)
			(void)json_array_append(listed, file);
		field_set_number(plan, "file_count", field_number(plan, "file_count") + 1);
		field_set_number(plan, "versions",
				 field_number(plan, "versions") + field_number(file, "versions"));
		field_set_number(plan, "bytes",
				 field_number(plan, "bytes") + field_number(file, "bytes"));
		if (field_is(file, "state", "present"))
			field_set_flag(plan, "exists", true);
	}
}

enum err purge_personal_remove(struct host *h, const struct purge_personal *p)
{
	const struct personal_name *names = (const void *)p->attributes.at;
	const size_t count = p->attributes.len / sizeof(*names);

	for (size_t k = 0; k < count; k++) {
		const enum err e = sealed_attrs_remove(h, names[k].text);

		if (e)
			return e;
	}
	return count ? host_fsync(h) : ERR_OK;
}
