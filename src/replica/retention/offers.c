// SPDX-License-Identifier: MIT
/*
 * offers.c - find the old versions that the listed conflicts offer: see offers.h
 *
 * The row of a removed entry in spared.h names the entry itself as its file.  An entry without
 * contents, such as a directory, has its own id in place of a version.
 */
#include "replica/retention/offers.h"
#include "base/map.h"
#include "base/treewalk.h"
#include "replica/tree/history/spared.h"
#include "replica/tree/query/conflicts.h"
#include <stdlib.h>

struct offers {
	struct offers_config config;
	struct conflicts *conflicts;
	struct map *versions; /* key_of() -> nothing */
	/* Below an emptied directory: */
	bool is_walking;
	struct treewalk walk; /* each level is a struct past_dir */
	struct emptied sides;
};

struct offers *offers_new(const struct offers_config *config)
{
	struct offers *o = calloc(1, sizeof(*o));

	if (!o)
		return NULL;
	o->config = *config;
	o->conflicts = conflicts_new();
	o->versions = map_new();
	if (o->conflicts && o->versions)
		return o;
	offers_free(o);
	return NULL;
}

void offers_free(struct offers *o)
{
	if (!o)
		return;
	conflicts_free(o->conflicts);
	map_free(o->versions);
	treewalk_free(&o->walk);
	free(o);
}

static struct bytes key_of(struct dot version, uint8_t ret[INODE_ID_LEN])
{
	return ids_key(ret, (struct inode_id){version.inc, version.op});
}

static enum err add_version(struct offers *o, struct dot version)
{
	uint8_t key[INODE_ID_LEN];

	return map_put(o->versions, key_of(version, key), (struct bytes){key, 0});
}

static enum err add_base(struct offers *o, const struct shown *file)
{
	struct past_conflict sides;
	enum err e = past_conflict(o->config.view, file, &sides);

	if (e)
		return e;
	if (sides.base.content)
		e = add_version(o, sides.base.dot);
	past_conflict_fini(&sides);
	return e;
}

/* ---- emptied directories ---- */

static enum err add_removed(struct offers *o, const struct past_entry *entry)
{
	struct spared row = {entry->inode, {entry->inode.inc, entry->inode.op}, entry->inode};
	struct view *v = o->config.view;
	struct past_version last = {0};

	if (entry->type == TYPE_FILE && !past_version(v, entry->inode, PAST_LATEST, &last))
		row.version = last.dot;
	past_version_fini(&last);
	if (!o->config.dry_run)
		spared_put(v, &row);
	return v->bad ? v->bad : add_version(o, row.version);
}

/* Descend into an entry if it is a directory, and either exists or is offered. */
static enum err enter(struct offers *o, const struct past_dir *parent, struct bytes name,
		      bool is_offered)
{
	struct past_entry entry;
	const enum err e = past_enter(o->config.view, parent, name, &entry);

	if (e)
		return e == ERR_NOENT || e == ERR_NOTDIR ? ERR_OK : e;
	if (!entry.ended || is_offered)
		(void)treewalk_enter(&o->walk, &entry.dir); /* nothing deeper can be restored */
	return ERR_OK;
}

/* Visit one name, and interrupt the walk with ERR_AGAIN. */
static enum err visit(void *offers, struct treewalk *walk, void *dir)
{
	struct offers *o = offers;
	struct past_entry next, lost;
	enum err e = past_step(o->config.view, dir, treewalk_position(walk), PAST_NOW, &next, NULL);

	if (e)
		return e;
	treewalk_advance(walk, past_name(&next));
	const bool is_lost =
		o->config.find_lost(o->config.arg, &o->sides, dir, past_name(&next), &lost);

	e = is_lost ? add_removed(o, &lost) : o->config.view->bad;
	if (!e)
		e = enter(o, dir, past_name(&next), is_lost && lost.type == TYPE_DIR);
	return e ? e : ERR_AGAIN;
}

static enum err begin_walk(struct offers *o, const struct shown *dir)
{
	if (!emptied_find(o->config.view, dir->id, &o->sides))
		return o->config.view->bad;
	treewalk_free(&o->walk);
	const enum err e = treewalk_init(&o->walk, sizeof(struct past_dir), VIEW_DEPTH_MAX);

	if (e)
		return e;
	o->is_walking = true;
	return enter(o, &(struct past_dir){1, {dir->at}}, (struct bytes){dir->name, dir->name_len},
		     false);
}

static enum err continue_walk(struct offers *o)
{
	const enum err e = treewalk_run(&o->walk, &(struct treewalk_visitor){o, visit, NULL});

	o->is_walking = e == ERR_AGAIN;
	return o->is_walking ? ERR_OK : e;
}

enum err offers_step(struct offers *o)
{
	struct conflict conflict;

	if (o->is_walking)
		return continue_walk(o);
	const enum err e = conflicts_next(o->config.view, o->conflicts, &conflict);

	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (conflict.s.type == TYPE_FILE)
		return add_base(o, &conflict.s);
	return conflict.s.type == TYPE_DIR ? begin_walk(o, &conflict.s) : ERR_OK;
}

bool offers_has(const struct offers *o, struct dot version)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	return map_get(o->versions, key_of(version, key), &value);
}

bool offers_needs_row(const struct offers *o, const struct spared *row)
{
	return inode_equal(row->inode, row->file) && offers_has(o, row->version);
}
