// SPDX-License-Identifier: MIT
/*
 * purge_plan.c - work out what a purge of one path erases, and what stays
 *
 *	FIND		walk the names that are or were below the path, and make the list
 *	NAMES		count the names in the history that the list erases; add those of
 *			conflict copies, and then count again
 *	VERSIONS	the same for the versions, and note their blocks
 *	TOMBSTONES	the same for the last versions of deleted files that are still in the tree
 *	NAMELESS	add late edits that have purged contents and no name, and then count again
 *	FILES, OTHERS	find those blocks in the other files, and in their versions
 *	PATHS		find the last names of deleted files that have such blocks
 *
 * The counts use the predicates that erase the rows later, so they show what will happen.
 */
#include "replica/retention/purge_plan.h"
#include "base/map.h"
#include "base/room.h"
#include "replica/transfer/mapping.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/query/holding.h"
#include "replica/tree/rows.h"

#define STEP_ROWS 256
#define BLOCKS_MAX (1u << 20) /* that are remembered */
#define PATH_BYTES_MAX 4096

enum phase { FIND, NAMES, VERSIONS, TOMBSTONES, NAMELESS, FILES, OTHERS, PATHS, ENDED };

struct search { /* of the names in one directory */
	struct inode_id dir;
	char *path; /* of the directory */
	char *name; /* only the history of this name; or NULL */
	bool is_shown; /* its present entries count too */
};

struct walked { /* whose blocks are being looked at */
	struct inode_id file;
	bool is_purged, is_current;
	uint64_t off;
	struct wr manifest; /* empty if there is none */
};

struct purge_plan {
	struct purge_plan_config config;
	struct purge_result result;
	struct view *view; /* of the running call */
	enum phase phase;
	struct purge_item *items;
	uint32_t item_capacity;
	struct map *positions; /* inode -> its position in items */
	struct wr list;
	struct search *searches;
	uint32_t search_count, search_capacity, searched;
	bool is_in_entries; /* the present search is past the history */
	struct map *blocks; /* of the purged versions; an inline version is one block */
	struct map *contents; /* of the purged versions, as a whole */
	bool has_sought_nameless, has_sought_listings;
	struct walked version;
	/* Where the phases go on: */
	struct walk names;
	struct shown entry;
	struct rkey history_row;
	struct inode_id file;
	uint32_t item, head;
};

/* Return a new path, or NULL without memory. */
static char *join(const char *dir, struct bytes name)
{
	const size_t len = strlen(dir);
	char *path = calloc(1, len + 1 + name.len + 1);

	if (!path)
		return NULL;
	memcpy(path, dir, len + 1);
	if (len && name.len)
		path[len] = '/';
	if (name.len)
		memcpy(path + len + (len > 0), name.at, name.len);
	return path;
}

static bool is_shown(struct view *v, struct inode_id inode)
{
	struct shown entry;

	return inode_equal(inode, INODE_ROOT) || view_find(v, inode, &entry) != ERR_NOENT;
}

static struct purge_item *find_item(const struct purge_plan *p, struct inode_id inode)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	return map_get(p->positions, ids_key(key, inode), &value)
		       ? &p->items[bytes_get_be64(value.at)]
		       : NULL;
}

/* ---- finding the inodes ---- */

static enum err add_search(struct purge_plan *p, struct inode_id dir, const char *path,
			   struct bytes name, bool is_dir_shown)
{
	struct search *all =
		room_for_one(p->searches, p->search_count, &p->search_capacity, sizeof(*all));

	if (!all)
		return fail(ERR_NOMEM);
	p->searches = all;
	struct search *s = &all[p->search_count++];

	*s = (struct search){dir, join(path, bytes_text("")), name.len ? join("", name) : NULL,
			     is_dir_shown};
	return s->path && (s->name || !name.len) ? ERR_OK : fail(ERR_NOMEM);
}

static enum err search_directory(struct purge_plan *p, struct inode_id dir, const char *path,
				 bool is_dir_shown)
{
	enum err e = add_search(p, dir, path, bytes_text(""), is_dir_shown);
	struct inode_id part;

	for (uint32_t k = 0; !e && is_dir_shown && holding_part(p->view, dir, k, &part); k++)
		if (!inode_equal(part, dir))
			e = add_search(p, part, path, bytes_text(""), false);
	return e;
}

static enum err new_item(struct purge_plan *p, struct inode_id inode, struct purge_item **ret)
{
	uint8_t key[INODE_ID_LEN], position[sizeof(uint64_t)];

	if (p->result.item_count == PURGE_ENTRIES_MAX)
		return fail(ERR_TOOBIG);
	struct purge_item *all =
		room_for_one(p->items, p->result.item_count, &p->item_capacity, sizeof(*all));

	if (!all)
		return fail(ERR_NOMEM);
	p->result.items = p->items = all;
	bytes_put_be64(position, p->result.item_count);
	*ret = &all[p->result.item_count++];
	**ret = (struct purge_item){.entry.inode = inode};
	return map_put(p->positions, ids_key(key, inode), BYTES_OF(position));
}

/* Return true if a name describes an item better than its path.  An uploaded or adopted file has an
 * internal name first. */
static bool is_better_name(const struct purge_item *item, const struct purge_item *found,
			   struct bytes name)
{
	const struct bytes internal = bytes_text(NAME_UNNAMED_PREFIX);

	if (!item->path)
		return true;
	if (found->state != item->state)
		return found->state > item->state;
	const char *slash = strrchr(item->path, '/');

	return bytes_prefix(bytes_text(slash ? slash + 1 : item->path), internal) &&
	       !bytes_prefix(name, internal);
}

/* Add what was found at a name.  found->path is the directory's. */
static enum err add_item(struct purge_plan *p, const struct purge_item *found, struct bytes name)
{
	struct purge_item *item = find_item(p, found->entry.inode);
	const enum err e = item ? ERR_OK : new_item(p, found->entry.inode, &item);

	if (e)
		return e;
	if (is_better_name(item, found, name)) {
		free(item->path);
		item->path = join(found->path, name);
		item->state = found->state;
		item->type = found->type;
		item->is_unlinked = found->is_unlinked;
	}
	if (!item->path)
		return fail(ERR_NOMEM);
	item->entry.versions_t = MAX(item->entry.versions_t, found->entry.versions_t);
	item->entry.names_t = MAX(item->entry.names_t, found->entry.names_t);
	if (item->type != TYPE_DIR || item->state == PURGE_ITEM_MOVED || item->is_walked)
		return ERR_OK;
	item->is_walked = true;
	return search_directory(p, item->entry.inode, item->path,
				item->state == PURGE_ITEM_PRESENT);
}

/* The current version must stay in the history if it is replaced before the purge is done. */
static uint64_t before_current_version(struct view *v, struct inode_id file)
{
	auto_inode row = {0};

	return cells_inode(v, file, &row) && row.heads_count && row.heads[0].o.t
		       ? row.heads[0].o.t - 1
		       : 0;
}

/* Search each directory above the path for removed listings. */
static enum err search_listings(struct purge_plan *p)
{
	const char *path = p->config.path;
	struct past_entry entry;
	enum err e = ERR_OK;

	p->has_sought_listings = true;
	past_root(&entry.dir);
	for (size_t at = 0; !e;) {
		const struct past_dir dir = entry.dir;
		const struct bytes name = {(const uint8_t *)path + at, strcspn(path + at, "/")};
		char *above = join("", (struct bytes){(const uint8_t *)path, at ? at - 1 : 0});

		for (uint32_t k = 0; k < dir.count && !e; k++)
			e = above ? add_search(p, dir.at[k], above, p->config.listing, false)
				  : fail(ERR_NOMEM);
		free(above);
		if (e || !path[at + name.len])
			break;
		at += name.len + 1;
		e = past_enter(p->view, &dir, name, &entry);
	}
	return e == ERR_NOENT || e == ERR_NOTDIR ? ERR_OK : e;
}

static enum err add_former(struct purge_plan *p, const struct history_name *name, char *dir)
{
	struct purge_item found = {.entry = {name->inode, PURGE_DELETED, UINT64_MAX},
				   .state = PURGE_ITEM_DELETED,
				   .type = name->type};

	found.path = dir;
	if (is_shown(p->view, name->inode)) {
		const uint64_t earlier_t = before_current_version(p->view, name->inode);

		found.state = PURGE_ITEM_MOVED;
		found.is_unlinked = !name->moved && name->type != TYPE_DIR;
		found.entry.versions_t = MIN(name->until.t, earlier_t);
		found.entry.names_t = name->until.t;
	}
	const enum err e = add_item(p, &found, (struct bytes){name->name, name->name_len});

	return e || p->has_sought_listings || !p->config.listing.len ? e : search_listings(p);
}

static enum err add_present(struct purge_plan *p, const struct shown *entry, char *dir)
{
	struct purge_item found = {
		.entry = {entry->id, before_current_version(p->view, entry->id), p->config.now_t},
		.state = PURGE_ITEM_PRESENT,
		.type = entry->type};

	found.path = dir;
	return entry->kind == SHOWN_COPY
		       ? ERR_OK
		       : add_item(p, &found, (struct bytes){entry->name, entry->name_len});
}

static enum err end_finding(struct purge_plan *p)
{
	struct bytes key = bytes_text(""), position;

	wr_reset(&p->list);
	while (map_next(p->positions, key, true, &key, &position)) {
		struct purge_item *item = &p->items[bytes_get_be64(position.at)];

		item->versions = item->bytes = item->names = 0;
		purge_list_put(&p->list, &item->entry);
	}
	p->item = p->head = 0;
	p->result.list = wr_view(&p->list);
	p->names = history_purge_names(NULL);
	p->phase = p->list.len ? NAMES : ENDED;
	return p->list.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err find_next(struct purge_plan *p)
{
	if (p->searched == p->search_count)
		return end_finding(p);
	const struct search s = p->searches[p->searched];
	const struct shown last = p->entry;
	struct history_name name;

	if (!p->names.prefix.len)
		p->names = s.name ? history_names(s.dir, bytes_text(s.name))
				  : history_purge_names(&s.dir);
	if (!p->is_in_entries && history_names_next(p->view, &p->names, &name))
		return add_former(p, &name, s.path);
	if (p->view->bad)
		return p->view->bad;
	p->is_in_entries = true;
	const enum err e = s.is_shown
				   ? view_next(p->view, s.dir,
					       (struct bytes){last.name, last.name_len}, &p->entry)
				   : ERR_NOENT;

	if (e != ERR_NOENT)
		return e ? e : add_present(p, &p->entry, s.path);
	p->searched++;
	p->is_in_entries = false;
	p->entry.name_len = 0;
	p->names.prefix.len = 0;
	return ERR_OK;
}

/* Search the history of one name, and of the conflict copies that were named after it. */
static enum err search_name(struct purge_plan *p, char *dir)
{
	const struct past_dir *parent = &p->config.parent;
	uint8_t buffer[NAME_BYTES_MAX];
	struct bytes name = p->config.name, copy = {buffer, 0};
	struct shown entry;
	enum err e = ERR_OK;

	for (uint32_t k = 0; k < parent->count && !e; k++)
		if (!view_lookup(p->view, parent->at[k], name, &entry))
			e = add_present(p, &entry, dir);
	while (!e) {
		for (uint32_t k = 0; k < parent->count && !e; k++)
			e = add_search(p, parent->at[k], dir, name, false);
		if (!e)
			e = past_next_conflict_name(p->view, parent, p->config.name, buffer,
						    &copy.len);
		name = copy;
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

/* ---- blocks ---- */

static enum err add_sharer(struct purge_plan *p, struct inode_id file, bool is_current)
{
	struct purge_result *r = &p->result;
	char path[PATH_BYTES_MAX];

	for (uint32_t k = 0; k < r->sharer_count; k++)
		if (inode_equal(r->sharers[k].inode, file))
			return ERR_OK;
	r->has_more_sharers = r->sharer_count == PURGE_PLAN_SHARERS_MAX;
	if (r->has_more_sharers)
		return ERR_OK;
	struct purge_sharer *sharer = &r->sharers[r->sharer_count++];

	*sharer = (struct purge_sharer){file, is_current, NULL};
	if (view_path(p->view, sharer->inode, path, sizeof(path)))
		return ERR_OK;
	sharer->path = join(path + (path[0] == '/'), bytes_text(""));
	return sharer->path ? ERR_OK : fail(ERR_NOMEM);
}

static enum err on_block(void *plan, const struct missing *block)
{
	struct purge_plan *p = plan;
	const struct bytes key = {block->name.b, HASH_LEN / 2};
	struct bytes value;

	if (!p->version.is_purged)
		return map_get(p->blocks, key, &value)
			       ? add_sharer(p, p->version.file, p->version.is_current)
			       : ERR_OK;
	if (map_count(p->blocks) < BLOCKS_MAX)
		return map_put(p->blocks, key, bytes_text(""));
	p->result.is_sharing_unknown = true;
	return ERR_OK;
}

static enum err walk_version(struct purge_plan *p, struct kv *kv)
{
	struct walked *version = &p->version;
	struct mapping_walk walk = {on_block, p, version->off, STEP_ROWS, false};
	struct missing whole = {.kind = 0};
	struct manifest m;
	enum err e = ERR_OK;

	if (manifest_decode(wr_view(&version->manifest), &m))
		m.size = 0;
	if (m.size && m.is_inline) {
		hash_blake(m.data, &whole.name);
		e = on_block(p, &whole);
		walk.off = m.size;
	} else if (m.size) {
		e = mapping_walk(kv, &m, &walk);
	}
	p->result.is_sharing_unknown |= walk.blind;
	version->off = walk.off;
	if (walk.off >= m.size)
		wr_reset(&version->manifest);
	return e;
}

static enum err begin_version(struct purge_plan *p, struct inode_id file, struct bytes manifest,
			      bool is_purged, bool is_current)
{
	struct walked *version = &p->version;

	if (!p->config.finds_sharers)
		return ERR_OK;
	*version = (struct walked){file, is_purged, is_current, 0, version->manifest};
	wr_bytes(&version->manifest, manifest);
	return version->manifest.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* ---- late edits without a name ---- */

static enum err hash_contents(struct bytes manifest, struct hash *ret)
{
	auto_wr identity = {0};

	manifest_identity(&identity, manifest);
	hash_blake(wr_view(&identity), ret);
	return identity.bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err note_contents(struct purge_plan *p, struct bytes manifest)
{
	struct hash hash;

	if (!manifest_size(manifest) || map_count(p->contents) >= BLOCKS_MAX)
		return ERR_OK;
	const enum err e = hash_contents(manifest, &hash);

	return e ? e : map_put(p->contents, (struct bytes){hash.b, HASH_LEN / 2}, bytes_text(""));
}

/* Return true for a late edit of a file that was purged or has expired.  No path leads to it. */
static bool is_nameless(struct view *v, const struct history_version *version)
{
	auto_inode row = {0};

	return history_is_skipped(version) && !cells_inode(v, version->inode, &row) &&
	       !history_inode(v, version->inode, &row);
}

/* Its author has saved such an edit as a new file with the same contents.  If that file is purged,
 * list the edit and its earlier versions too. */
static enum err add_if_nameless(struct purge_plan *p, const struct history_version *version)
{
	struct hash hash;
	struct bytes value;

	if (!is_nameless(p->view, version))
		return p->view->bad;
	enum err e = hash_contents(version->h.content, &hash);

	if (e || !map_get(p->contents, (struct bytes){hash.b, HASH_LEN / 2}, &value))
		return e;
	const struct purge_item found = {.entry = {version->inode, version->h.o.t, 0},
					 .state = PURGE_ITEM_DELETED,
					 .type = TYPE_FILE,
					 .path = join(p->config.path, bytes_text(""))};

	e = found.path ? add_item(p, &found, bytes_text("")) : fail(ERR_NOMEM);
	free(found.path);
	return e;
}

static enum err seek_nameless(struct purge_plan *p)
{
	auto_past past = {0};
	const enum history_found found = history_scan(p->view, &p->history_row, NULL, &past);

	if (found == HISTORY_FOUND_VERSION)
		return add_if_nameless(p, &past);
	if (found != HISTORY_FOUND_END || p->view->bad)
		return p->view->bad;
	p->history_row.len = 0;
	p->has_sought_nameless = true;
	if (p->result.item_count > purge_list_count(p->result.list))
		return end_finding(p);
	p->phase = TOMBSTONES; /* it has no items left, and chooses the next phase */
	return ERR_OK;
}

/* ---- counting ---- */

/* List a conflict copy whose name is erased with those of its file.  The search by path misses it
 * after a rename.  The item gets the path of the file. */
static enum err add_copy(struct purge_plan *p, const struct history_name *name,
			 struct inode_id original)
{
	const struct purge_item *file = find_item(p, original);

	assert(file);
	const struct purge_item found = {.entry = {name->inode, 0, name->until.t},
					 .state = PURGE_ITEM_DELETED,
					 .type = TYPE_FILE,
					 .path = file->path};

	return add_item(p, &found, bytes_text(""));
}

static enum err count_name(struct purge_plan *p)
{
	struct history_name name;

	if (!history_names_next(p->view, &p->names, &name)) {
		if (!p->view->bad && p->result.item_count > purge_list_count(p->result.list))
			return end_finding(p);
		p->phase = VERSIONS;
		return p->view->bad;
	}
	const struct purge_name_facts facts =
		history_purge_name_facts(p->view, p->result.list, &name);
	const enum purge_name_reason reason = history_purge_judge_name(&facts);

	if (p->view->bad)
		return p->view->bad;
	if (reason == PURGE_NAME_WITH_ORIGINAL)
		return add_copy(p, &name, facts.original);
	if (reason != PURGE_NAME_LISTED)
		return ERR_OK;
	struct purge_item *item = find_item(p, name.inode);

	assert(item);
	item->names++;
	p->result.has_news |= !history_purge_has_name(p->view, p->config.earlier, &name);
	return p->view->bad;
}

static enum err count_version(struct purge_plan *p, struct inode_id file,
			      const struct head *version)
{
	struct inode_id listed;

	if (!history_purge_has_version(p->result.list, file, &version->o, &listed))
		return ERR_OK;
	struct purge_item *item = find_item(p, listed);

	assert(item);
	const uint64_t bytes = MIN(manifest_size(version->content), INT64_MAX - item->bytes);

	item->versions++;
	item->bytes += bytes;
	p->result.has_news |=
		!history_purge_has_version(p->config.earlier, file, &version->o, NULL);
	enum err e = note_contents(p, version->content);

	if (!e && p->config.on_version)
		e = p->config.on_version(p->config.arg, file, version);
	return e ? e : begin_version(p, file, version->content, true, false);
}

static enum err next_in_history(struct purge_plan *p)
{
	auto_past past = {0};
	const enum history_found found = history_scan(p->view, &p->history_row, NULL, &past);

	if (found == HISTORY_FOUND_END) {
		p->history_row.len = 0;
		p->names = history_purge_names(NULL);
		p->phase++;
	}
	if (found != HISTORY_FOUND_VERSION)
		return p->view->bad;
	if (p->phase == VERSIONS)
		return count_version(p, past.inode, &past.h);
	return history_purge_has_version(p->result.list, past.inode, &past.h.o, NULL)
		       ? ERR_OK
		       : begin_version(p, past.inode, past.h.content, false, false);
}

/* Return true if a file has left the path, and still has the version that it had there. */
static bool has_left_unchanged(const struct purge_item *item)
{
	return item->state == PURGE_ITEM_MOVED && item->type == TYPE_FILE &&
	       item->entry.versions_t < item->entry.names_t;
}

static enum err count_tombstone(struct purge_plan *p)
{
	auto_inode row = {0};

	if (p->item == p->result.item_count) {
		if (!p->has_sought_nameless && map_count(p->contents))
			p->phase = NAMELESS;
		else
			p->phase = map_count(p->blocks) ? FILES : ENDED;
		p->head = UINT32_MAX;
		return ERR_OK;
	}
	const struct purge_item *item = &p->items[p->item];

	if (item->state == PURGE_ITEM_DELETED && cells_inode(p->view, item->entry.inode, &row) &&
	    p->head < row.heads_count)
		return count_version(p, row.id, &row.heads[p->head++]);
	p->item++;
	p->head = 0;
	if (!p->view->bad && p->config.finds_sharers && has_left_unchanged(item))
		return add_sharer(p, item->entry.inode, true);
	return p->view->bad;
}

static enum err next_file(struct purge_plan *p)
{
	auto_inode row = {0};

	if (p->head != UINT32_MAX && !history_purge_has_attributes(p->result.list, p->file) &&
	    cells_inode(p->view, p->file, &row) && p->head < row.heads_count)
		return begin_version(p, row.id, row.heads[p->head++].content, false,
				     is_shown(p->view, row.id));
	const enum err e = p->view->bad ? p->view->bad : holding_next(p->view, &p->file);

	p->head = 0;
	if (e == ERR_NOENT)
		p->phase = OTHERS;
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err name_sharer(struct purge_plan *p)
{
	struct purge_result *r = &p->result;
	struct history_name name;
	char dir[PATH_BYTES_MAX] = "";

	if (!r->sharer_count || !history_names_next(p->view, &p->names, &name)) {
		p->phase = ENDED;
		return p->view->bad;
	}
	for (struct purge_sharer *s = r->sharers; s < r->sharers + r->sharer_count; s++) {
		if (s->path || name.moved || !inode_equal(s->inode, name.inode))
			continue;
		if (!inode_equal(name.parent, INODE_ROOT) &&
		    view_path(p->view, name.parent, dir, sizeof(dir)))
			memcpy(dir, "...", sizeof("..."));
		s->path = join(dir + (dir[0] == '/'), (struct bytes){name.name, name.name_len});
		return s->path ? ERR_OK : fail(ERR_NOMEM);
	}
	return ERR_OK;
}

/* ---- the plan ---- */

static enum err advance(struct purge_plan *p)
{
	switch (p->phase) {
	case FIND:
		return find_next(p);
	case NAMES:
		return count_name(p);
	case VERSIONS:
	case OTHERS:
		return next_in_history(p);
	case TOMBSTONES:
		return count_tombstone(p);
	case NAMELESS:
		return seek_nameless(p);
	case FILES:
		return next_file(p);
	case PATHS:
		return name_sharer(p);
	case ENDED:
		break;
	}
	return ERR_OK;
}

enum err purge_plan_work(struct purge_plan *p, struct view *v, struct kv *kv)
{
	enum err e = ERR_OK;

	p->view = v;
	p->names.ended = 0; /* it may be about another view */
	v->bad = ERR_OK;
	for (uint32_t rows = 0; !e && rows < STEP_ROWS && p->phase != ENDED; rows++) {
		const uint64_t off = p->version.off;

		e = p->version.manifest.len ? walk_version(p, kv) : advance(p);
		if (p->version.manifest.len && p->version.off > off)
			break; /* a large file has had its share of the step */
	}
	return e ? e : p->phase == ENDED ? ERR_OK : ERR_AGAIN;
}

static enum err begin(struct purge_plan *p)
{
	const char *path = p->config.path;

	if (!p->config.name.len)
		return search_directory(p, INODE_ROOT, "", true);
	const char *slash = strrchr(path, '/');
	char *dir =
		join("", (struct bytes){(const uint8_t *)path, slash ? (size_t)(slash - path) : 0});
	const enum err e = dir ? search_name(p, dir) : fail(ERR_NOMEM);

	free(dir);
	return e;
}

enum err purge_plan_new(struct view *v, const struct purge_plan_config *config,
			struct purge_plan **ret)
{
	struct purge_plan *p = calloc(1, sizeof(*p));

	if (!p)
		return fail(ERR_NOMEM);
	p->config = *config;
	p->view = v;
	p->positions = map_new();
	p->blocks = map_new();
	p->contents = map_new();
	const enum err e = config->name.len > NAME_BYTES_MAX          ? ERR_NOENT
			   : p->positions && p->blocks && p->contents ? begin(p)
								      : fail(ERR_NOMEM);

	if (e && e != ERR_NOENT) {
		purge_plan_free(p);
		return e;
	}
	*ret = p;
	return ERR_OK;
}

void purge_plan_free(struct purge_plan *p)
{
	if (!p)
		return;
	for (uint32_t k = 0; k < p->result.item_count; k++)
		free(p->items[k].path);
	for (uint32_t k = 0; k < p->search_count; k++) {
		free(p->searches[k].path);
		free(p->searches[k].name);
	}
	for (uint32_t k = 0; k < p->result.sharer_count; k++)
		free(p->result.sharers[k].path);
	free(p->items);
	free(p->searches);
	map_free(p->positions);
	map_free(p->blocks);
	map_free(p->contents);
	wr_fini(&p->list);
	wr_fini(&p->version.manifest);
	free(p);
}

const struct purge_result *purge_plan_result(const struct purge_plan *p)
{
	return &p->result;
}

/* ---- names that stay ---- */

struct kept_search {
	struct shown present;
	uint32_t skip;
	char *name;
	bool in_deleted_dir;
};

static bool take_kept(struct view *v, struct kept_search *s, const struct place *at)
{
	s->in_deleted_dir = !is_shown(v, at->parent);
	if (!s->in_deleted_dir &&
	    bytes_equal(at->name, (struct bytes){s->present.name, s->present.name_len}))
		return false;
	if (s->skip--)
		return false;
	memcpy(s->name, at->name.at, at->name.len);
	s->name[at->name.len] = 0;
	return true;
}

bool purge_plan_kept_name(struct view *v, const struct purge_item *item, uint32_t k,
			  char ret[NAME_BYTES_MAX + 1], bool *ret_in_deleted_dir)
{
	struct kept_search s = {.skip = k};
	struct walk links = cells_links(item->entry.inode);
	auto_inode row = {0};
	auto_link link = {0};

	s.name = ret;
	if (view_find(v, item->entry.inode, &s.present) || !cells_inode(v, item->entry.inode, &row))
		return false;
	bool found = row.has_birth && take_kept(v, &s, &row.birth);

	while (!found && cells_links_next(v, &links, &link))
		for (const struct link_head *h = link.heads; h < link.heads + link.count && !found;
		     h++)
			found = h->has_prev &&
				!(row.has_birth && inode_equal(h->prev.parent, row.birth.parent) &&
				  bytes_equal(h->prev.name, row.birth.name)) &&
				take_kept(v, &s, &h->prev);
	*ret_in_deleted_dir = s.in_deleted_dir;
	return found;
}
