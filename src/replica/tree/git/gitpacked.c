// SPDX-License-Identifier: MIT
/*
 * gitpacked.c - merge git's packed-refs with concurrent changes to refs
 *
 * git gc moves refs from their own (loose) files into the one file packed-refs.  git reads a loose
 * ref in preference to a packed one, and never reads a conflict copy of packed-refs.  So a merge of
 * files can hide a tip without any conflict on the ref itself:
 *
 *  1. A loose ref shadows the tip that another device has packed.
 *  2. Two devices have written packed-refs, and the tip is in the file that lost.
 *
 * Each hidden tip gets a loose ref, under the ref's own name if only one side has changed it, and
 * otherwise under a conflict name.  The losing packed-refs is then removed.  To tell a new tip from
 * one that the other side has deliberately replaced, the history of the loose ref is consulted, and
 * the last packed-refs that both sides had.  The winning packed-refs is never rewritten, so a ref
 * that only the loser's side deleted comes back.  If its tip was loose, the loose ref comes back
 * too.
 *
 *  3. The refs "a" and "a/b" cannot both exist.  If one is packed, the loose one is moved aside.
 */
#include "replica/tree/git/gitpacked.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"

#define PACKED_REFS "packed-refs"

struct packed { /* one version of packed-refs */
	struct origin origin;
	struct map *refs; /* NULL: not available */
};
#define auto_packed __attribute__((cleanup(packed_fini))) struct packed

struct merge {
	struct gitscan *g;
	const struct gitscan_reader *reader;
	struct packed winner;
	bool waits; /* for the reader */
};

struct tip { /* a value of a ref */
	struct bytes path;
	struct gitref_oid oid;
	uint64_t writer;
	struct inode_id file; /* the loose ref that had it, if that is known */
};

enum tip_age {
	TIP_UNKNOWN, /* the history has no loose ref with this value */
	TIP_NEW, /* the other side did not know it */
	TIP_LOOSE, /* the other side still had it as a loose ref */
	TIP_OLD, /* the other side knew it, and has packed, replaced or deleted it */
};

static void packed_fini(struct packed *p)
{
	map_free(p->refs);
}

enum err gitpacked_parse(struct bytes file, struct map **ret)
{
	struct map *refs = map_new();
	enum err e = refs ? ERR_OK : fail(ERR_NOMEM);
	struct gitref_oid oid;
	struct bytes path;

	while (!e && !(e = gitref_next_packed(&file, &path, &oid)))
		e = map_put(refs, path, (struct bytes){(const uint8_t *)&oid, sizeof(oid)});
	if (e != ERR_NOENT) {
		map_free(refs);
		return e;
	}
	*ret = refs;
	return ERR_OK;
}

/* Parse a version of packed-refs.  Leave ret->refs NULL if it is invalid or cannot be read. */
static void load(struct merge *m, struct inode_id file, struct dot version, bool optional,
		 struct packed *ret)
{
	auto_past h = {0};
	struct bytes contents;

	if (!pin_ok(&m->g->op) || !ancestor_version(m->g->op.v, file, version, &h))
		return;
	ret->origin = h.h.o;
	const enum err e = gitscan_read(m->reader, file, &h.h, optional, &contents);

	m->waits |= e == ERR_AGAIN;
	if (!e && gitpacked_parse(contents, &ret->refs) == ERR_NOMEM)
		(void)gitscan_check(m->g, fail(ERR_NOMEM));
}

/* ---- lookups ---- */

static bool get(const struct map *refs, struct bytes path, void *ret, size_t size)
{
	struct bytes value;

	if (!refs || !map_get(refs, path, &value))
		return false;
	memcpy(ret, value.at, size);
	return true;
}

static bool has_value(const struct packed *p, struct bytes path, const struct gitref_oid *oid)
{
	struct gitref_oid found;

	return get(p->refs, path, &found, sizeof(found)) && gitref_equal(&found, oid);
}

bool gitpacked_has_below(const struct map *refs, struct bytes path)
{
	uint8_t buf[GITREF_PATH_MAX + 1];
	const struct bytes prefix = {buf, path.len + 1};
	struct bytes key, value;

	memcpy(buf, path.at, path.len);
	buf[path.len] = '/';
	return map_next(refs, prefix, false, &key, &value) && bytes_prefix(key, prefix);
}

/* Return the component of path that starts at offset start. */
static struct bytes component(struct bytes path, size_t start)
{
	const uint8_t *slash = memchr(path.at + start, '/', path.len - start);

	return (struct bytes){path.at + start,
			      slash ? (size_t)(slash - path.at) - start : path.len - start};
}

/* Find the entry at a path below dir. */
static bool find(struct gitscan *g, struct inode_id dir, struct bytes path, struct shown *ret)
{
	for (size_t at = 0; at < path.len; at += ret->name_len + 1u) {
		if (!gitscan_lookup(g, dir, component(path, at), ret))
			return false;
		dir = ret->id;
	}
	return true;
}

/* List the versions that a loose ref has had, latest first. */
static void list_versions(struct gitscan *g, struct bytes path, struct past_versions *ret)
{
	struct bytes name = component(path, 0);
	struct past_entry e;

	if (!gitscan_past(g, g->repo, &e.dir))
		return;
	for (size_t at = name.len + 1; at < path.len; at += name.len + 1) {
		const struct past_dir parent = e.dir;

		if (past_enter(g->op.v, &parent, name, &e))
			return;
		name = component(path, at);
	}
	const enum err err = past_versions(g->op.v, &e.dir, name, ret);

	(void)gitscan_check(g, err == ERR_NOENT ? ERR_OK : err);
}

/* Find out what the author of record other knew of a tip, and who wrote the tip. */
static enum tip_age age_of(struct gitscan *g, struct tip *tip, const struct origin *other)
{
	struct past_versions versions = {0};
	enum tip_age age = TIP_UNKNOWN;

	list_versions(g, tip->path, &versions);
	for (uint32_t k = 0; k < versions.count && age == TIP_UNKNOWN; k++) {
		const struct past_version *p = &versions.at[k];
		struct gitref_oid oid;
		auto_past h = {0};

		if (!gitscan_oid(past_bytes(p), &oid) || !gitref_equal(&oid, &tip->oid) ||
		    !ancestor_version(g->op.v, p->inode, p->dot, &h))
			continue;
		tip->writer = p->dot.inc;
		tip->file = p->inode;
		if (!reg_saw(g->op.v, other, &h.h.o))
			age = TIP_NEW;
		else
			age = gitscan_removed_unseen(g, p->inode, other) ? TIP_LOOSE : TIP_OLD;
	}
	past_versions_fini(&versions);
	return age;
}

/* ---- new refs ---- */

/* Create a loose ref for a tip, under a conflict name if aside is true or if its name is taken. */
static void save(struct merge *m, const struct tip *tip, bool aside)
{
	struct gitscan *g = m->g;
	uint8_t buf[NAME_BYTES_MAX], full[GITREF_PATH_MAX + NAME_BYTES_MAX];
	struct place at = {g->repo, component(tip->path, 0)};
	struct gitscan_file f;
	struct bytes value;
	struct shown s = {0};
	size_t start = 0;

	while (start + at.name.len < tip->path.len) {
		const struct bytes prefix = {tip->path.at, start + at.name.len};

		if (map_get(m->winner.refs, prefix, &value) || map_get(g->loose, prefix, &value))
			at.name = gitscan_name(g, at.name, tip->writer, tip->oid.hex, buf);
		if (!gitscan_make_dir(g, at.parent, at.name, &at.parent))
			return;
		start = prefix.len + 1;
		at.name = component(tip->path, start);
	}
	if (aside || gitpacked_has_below(m->winner.refs, tip->path) ||
	    (gitscan_lookup(g, at.parent, at.name, &s) &&
	     !(gitscan_file(g, &s, &f) && gitref_equal(&f.oid, &tip->oid)))) {
		at.name = gitscan_name(g, at.name, tip->writer, tip->oid.hex, buf);
		memcpy(full, tip->path.at, start);
		memcpy(full + start, at.name.at, at.name.len);
		if (map_get(m->winner.refs, (struct bytes){full, start + at.name.len}, &value) ||
		    gitscan_was_removed(g, &at, tip->file))
			return; /* it was saved before, and has since been packed or deleted */
	}
	gitscan_make_ref(g, &at, &tip->oid);
}

/* ---- rules 1 and 3: loose refs against the winner ---- */

/* Advance *path and *ret to the next loose ref that is concurrent with record o. */
static bool next_concurrent(struct gitscan *g, const struct origin *o, struct bytes *path,
			    struct gitscan_file *ret)
{
	struct bytes value;

	while (pin_ok(&g->op) && map_next(g->loose, *path, true, path, &value)) {
		memcpy(ret, value.at, sizeof(*ret));
		if (reg_concurrent(g->op.v, &ret->origin, o))
			return true;
	}
	return false;
}

/* Move the loose ref or directory at path aside, and its reflog if that is a directory too.  A
 * directory is named after the writer of the loose ref that has to move. */
static void move_aside(struct gitscan *g, struct bytes path, const struct gitscan_file *loose)
{
	struct inode_id logs;
	struct shown s = {0};

	if (gitscan_subdir(g, g->repo, bytes_text("logs"), &logs) && find(g, logs, path, &s) &&
	    s.type == TYPE_DIR && gitpacked_has_below(g->loose, path))
		gitscan_move_aside(g, &s, loose->origin.dot.inc);
	if (find(g, g->repo, path, &s))
		gitscan_move_aside(g, &s, loose->origin.dot.inc);
}

static void merge_loose(struct merge *m, struct bytes path, const struct gitscan_file *loose)
{
	struct tip tip = {.path = path, .writer = m->winner.origin.dot.inc};
	struct bytes value;

	if (get(m->winner.refs, path, &tip.oid, sizeof(tip.oid))) {
		if (!gitref_equal(&tip.oid, &loose->oid) &&
		    age_of(m->g, &tip, &loose->origin) == TIP_NEW)
			save(m, &tip, true);
		return;
	}
	if (gitpacked_has_below(m->winner.refs, path))
		move_aside(m->g, path, loose);
	for (size_t k = 0; k < path.len; k++)
		if (path.at[k] == '/' &&
		    map_get(m->winner.refs, (struct bytes){path.at, k}, &value))
			move_aside(m->g, (struct bytes){path.at, k}, loose);
}

/* ---- rule 2: a loser against the winner ---- */

/* Return true if the author of other had this value too, so that it is not a change. */
static bool is_common(struct merge *m, struct tip *tip, const struct origin *other,
		      const struct packed *base)
{
	const enum tip_age age = age_of(m->g, tip, other);

	return age == TIP_UNKNOWN ? has_value(base, tip->path, &tip->oid) : age != TIP_NEW;
}

static void merge_packed(struct merge *m, struct tip *tip, const struct packed *loser,
			 const struct packed *base)
{
	struct gitscan *g = m->g;
	const struct origin *other = &m->winner.origin;
	struct tip current = {.path = tip->path};
	struct gitscan_file loose;

	if (get(g->loose, tip->path, &loose, sizeof(loose))) {
		/* If the loose ref saw both files, git showed its author the winner. */
		if (!reg_saw(g->op.v, &loose.origin, &loser->origin))
			other = &loose.origin;
		else if (!reg_saw(g->op.v, &loose.origin, other))
			return;
		if (!gitref_equal(&tip->oid, &loose.oid) && !is_common(m, tip, other, base))
			save(m, tip, true);
		return;
	}
	if (has_value(&m->winner, tip->path, &tip->oid))
		return;
	if (age_of(g, tip, other) != TIP_LOOSE && is_common(m, tip, other, base))
		return;
	save(m, tip,
	     get(m->winner.refs, tip->path, &current.oid, sizeof(current.oid)) &&
		     !is_common(m, &current, &loser->origin, base));
}

/* A returning device writes its copy after the winner, so the records do not tell who knew which
 * tip.  Keep each tip that git does not show, and move no branch. */
static void merge_returned(struct merge *m, const struct tip *tip)
{
	struct gitscan_file shown;
	const bool exists = get(m->g->loose, tip->path, &shown, sizeof(shown)) ||
			    get(m->winner.refs, tip->path, &shown.oid, sizeof(shown.oid));

	if (!exists || !gitref_equal(&shown.oid, &tip->oid))
		save(m, tip, exists);
}

/* Find the loose ref that the author of record o had at tip->path.  Return true if it has been
 * removed concurrently, and fill in *tip. */
static bool find_removed(struct gitscan *g, const struct origin *o, struct tip *tip)
{
	struct past_versions versions = {0};
	bool removed = false;

	list_versions(g, tip->path, &versions);
	for (uint32_t k = 0; k < versions.count; k++) {
		const struct past_version *p = &versions.at[k];
		auto_past h = {0};

		if (!ancestor_version(g->op.v, p->inode, p->dot, &h) ||
		    !reg_saw(g->op.v, o, &h.h.o))
			continue;
		tip->writer = p->dot.inc;
		tip->file = p->inode;
		removed = gitscan_oid(past_bytes(p), &tip->oid) &&
			  gitscan_removed_unseen(g, p->inode, o);
		break;
	}
	past_versions_fini(&versions);
	return removed;
}

/* Restore the loose refs that the loser's side deleted, if the winner has an outdated value. */
static void merge_deleted(struct merge *m, const struct packed *loser)
{
	struct bytes path = bytes_text(""), value;

	while (gitscan_has_room(m->g) && map_next(m->winner.refs, path, true, &path, &value)) {
		struct tip tip = {.path = path};

		if (!map_get(loser->refs, path, &value) && !map_get(m->g->loose, path, &value) &&
		    find_removed(m->g, &m->winner.origin, &tip) &&
		    !has_value(&m->winner, path, &tip.oid))
			save(m, &tip, false);
	}
}

static void merge_loser(struct merge *m, const struct shown *s, const struct gitscan_file *f)
{
	auto_packed loser = {0}, base = {0};
	struct bytes path = bytes_text(""), value;
	struct past_conflict c;

	load(m, s->file, f->origin.dot, false, &loser);
	if (!pin_ok(&m->g->op) || !gitscan_check(m->g, past_conflict(m->g->op.v, s, &c)))
		return;
	if (c.base.content_len)
		load(m, c.base.inode, c.base.dot, true, &base);
	past_conflict_fini(&c);
	if (m->waits || !loser.refs)
		return;
	const bool has_returned =
		!s->suffixed && reg_saw(m->g->op.v, &loser.origin, &m->winner.origin);

	while (gitscan_has_room(m->g) && map_next(loser.refs, path, true, &path, &value)) {
		struct tip tip = {.path = path, .writer = f->origin.dot.inc};

		memcpy(&tip.oid, value.at, sizeof(tip.oid));
		if (has_returned)
			merge_returned(m, &tip);
		else
			merge_packed(m, &tip, &loser, &base);
	}
	merge_deleted(m, &loser);
	gitscan_unlink(m->g, s); /* this does nothing if a loop ran out of room */
}

/* Advance *s to the next conflict copy of packed-refs. */
static bool next_loser(struct gitscan *g, struct shown *s, struct gitscan_file *ret)
{
	uint8_t name[NAME_BYTES_MAX];
	size_t len;

	while (gitscan_next(g, g->repo, s) &&
	       bytes_prefix(gitscan_name_of(s), bytes_text(PACKED_REFS)))
		if (names_original(gitscan_name_of(s), name, &len) &&
		    bytes_equal((struct bytes){name, len}, bytes_text(PACKED_REFS)) &&
		    gitscan_file(g, s, ret))
			return true;
	return false;
}

bool gitpacked_merge(struct gitscan *g, const struct gitscan_reader *reader)
{
	struct merge m = {.g = g, .reader = reader};
	struct bytes path = bytes_text("");
	struct gitscan_file winner, f, loose;
	struct shown s;

	if (!gitscan_lookup(g, g->repo, bytes_text(PACKED_REFS), &s) ||
	    !gitscan_file(g, &s, &winner))
		return true;
	bool any_loose = next_concurrent(g, &winner.origin, &path, &loose);
	bool any_loser = next_loser(g, &s, &f);

	if (any_loose || any_loser)
		load(&m, winner.id, winner.origin.dot, false, &m.winner);
	if (!m.winner.refs)
		return !m.waits;
	for (; any_loose; any_loose = next_concurrent(g, &winner.origin, &path, &loose))
		merge_loose(&m, path, &loose);
	for (; any_loser; any_loser = next_loser(g, &s, &f))
		merge_loser(&m, &s, &f);
	packed_fini(&m.winner);
	return !m.waits;
}
