// SPDX-License-Identifier: MIT
/* harm.c - see harm.h */
#include "replica/tree/view/harm.h"
#include "base/duration.h"
#include "base/text.h"
#include "codec/hlc.h"
#include "replica/special/repo.h"
#include "replica/special/tooldir.h"
#include "replica/special/toolfile.h"
#include "replica/tree/history/history.h"
#include "replica/tree/rows.h"
#include "replica/tree/view/trash.h"

/* Documents, recordings and measurements count even in a directory of build output. */
static const char document_suffixes[] =
	"pdf odt ods odp doc docx xls xlsx ppt pptx csv tsv jpg jpeg heic tif tiff dng cr2 cr3 nef "
	"arw psd mp3 wav mov mp4 h5 hdf5 nc npy npz parquet fits dcm nii";

/* ---- names ---- */

static bool is_document(struct bytes name)
{
	const uint8_t *dot = memrchr(name.at, '.', name.len);

	return dot &&
	       text_is_one_of(text_after(name, (size_t)(dot + 1 - name.at)), document_suffixes);
}

static bool find_file(struct view *v, struct inode_id dir, const char *name, struct inode_id *ret)
{
	struct walk w = cells_places(dir, bytes_text(name));
	struct place_row p;

	if (!cells_places_next(v, &w, &p))
		return false;
	*ret = p.i;
	return true;
}

static bool find_dir(struct view *v, struct inode_id dir, const char *name, struct inode_id *ret)
{
	struct walk w = dirs_children(dir, bytes_text(name));
	struct stamp born;

	return dirs_children_next(v, &w, ret, &born);
}

/* Return true if a directory has the files of a build tool.  A repository need not be software. */
static bool is_project(struct view *v, struct inode_id dir)
{
	static const char *const files[] = {
		"Makefile",       "GNUmakefile",    "configure",        "configure.ac",
		"CMakeLists.txt", "meson.build",    "SConstruct",       "Cargo.toml",
		"go.mod",         "build.zig",      "package.json",     "composer.json",
		"Gemfile",        "pyproject.toml", "setup.py",         "pom.xml",
		"build.xml",      "build.gradle",   "build.gradle.kts", "build.sbt",
		"Program.cs",     "mix.exs",        "dune-project",     "pubspec.yaml",
		"Package.swift",  "Podfile",        "_config.yml"};
	struct inode_id unused;

	for (size_t k = 0; k < ARRAY_LEN(files); k++)
		if (find_file(v, dir, files[k], &unused))
			return true;
	return find_dir(v, dir, "node_modules", &unused);
}

/* ---- git ---- */

static bool has_row(const struct repo_dir *dir, const char *name, enum repo_type type)
{
	struct inode_id unused;

	if (type != REPO_DIRECTORY && find_file(dir->source, dir->id, name, &unused))
		return true;
	return type != REPO_NON_DIRECTORY && find_dir(dir->source, dir->id, name, &unused);
}

/* Return true if a repository is in working order, and has got a new pack within an hour. */
static bool is_repacking(struct view *v, struct inode_id git, int64_t now_ms)
{
	struct inode_id head, objects, packs;
	auto_dir d = {0};

	if (!find_file(v, git, "HEAD", &head) || !find_dir(v, git, "objects", &objects))
		return false;
	if (!find_dir(v, objects, "pack", &packs) || !cells_dir(v, packs, &d))
		return false;
	return author_clock_within(d.mtime_ms, now_ms, HOUR_MS);
}

/* ---- markers ---- */

/* The marker of a directory at a moment. */
struct mark {
	struct view *v;
	struct inode_id dir;
	int64_t now_ms;
	const struct tooldir_marker *marker; /* or NULL */
	uint64_t placed_t; /* when it got its name */
};

static bool has_present_marker(struct mark *m, const struct tooldir_marker *marker)
{
	struct walk files = cells_places(m->dir, bytes_text(marker->name));
	struct inode_id id;
	struct place_row p;
	auto_dir d = {0};

	if (!marker->is_dir && cells_places_next(m->v, &files, &p))
		m->placed_t = p.at.t;
	else if (marker->is_dir && find_dir(m->v, m->dir, marker->name, &id) &&
		 cells_dir(m->v, id, &d))
		m->placed_t = MAX(d.at.t, d.born.t);
	else
		return false;
	return true;
}

/* "rm -r" removes the marker before many of the files that it stands for. */
static bool has_removed_marker(struct mark *m, const struct tooldir_marker *marker)
{
	struct walk names = history_names(m->dir, bytes_text(marker->name));
	struct history_name last;

	if (!history_names_next(m->v, &names, &last) || (last.type == TYPE_DIR) != marker->is_dir)
		return false;
	if (!author_clock_within(last.until_ms, m->now_ms, HOUR_MS) &&
	    !author_clock_within(m->now_ms, last.until_ms, AUTHOR_CLOCK_SLACK_MS))
		return false;
	m->placed_t = last.from_t;
	return true;
}

/* A signature is not checked, because the marker's contents may be absent. */
static bool has_marker(void *mark, const struct tooldir_marker *marker)
{
	return has_present_marker(mark, marker) || has_removed_marker(mark, marker);
}

static struct mark mark_of(struct view *v, struct inode_id dir, int64_t now_ms)
{
	struct mark m = {.v = v, .dir = dir, .now_ms = now_ms};

	/* A marker at the top is for backup programs, and must not excuse the whole folder. */
	if (!inode_equal(dir, INODE_ROOT))
		m.marker = tooldir_find(has_marker, &m);
	return m;
}

/* A tool marks its directory before it fills it.  A marker that is younger than an inode may have
 * been made in order to destroy that, so it must be an hour old. */
static bool vouches_for(const struct mark *m, struct inode_id inode)
{
	auto_inode i = {0};

	assert(m->marker);
	if (hlc_ms(m->placed_t) + (int64_t)HOUR_MS < m->now_ms)
		return true;
	return cells_inode(m->v, inode, &i) && m->placed_t < i.born.t;
}

/* ---- the rule ---- */

/* What a directory means for the files below it.  A later kind overrides an earlier one. */
enum area {
	AREA_PLAIN,
	AREA_OUTPUT, /* only documents count */
	AREA_GIT,
	AREA_TOOL, /* nothing counts */
	AREA_TRASH, /* a census leaves it out */
};

static enum area area_of(struct view *v, struct inode_id dir, const struct place *at)
{
	if (toolfile_is(at->name, TOOLFILE_CACHE_DIR))
		return AREA_TOOL;
	if (repo_may_be_git_dir((struct repo_dir){has_row, v, dir}, at->name))
		return AREA_GIT;
	if (toolfile_is(at->name, TOOLFILE_OUTPUT_DIR) && is_project(v, at->parent))
		return AREA_OUTPUT;
	return AREA_PLAIN;
}

/* Return what a directory's marker means for an inode that is its entry name, or is below that. */
static enum area area_by_mark(const struct mark *m, struct bytes name, struct inode_id inode)
{
	if (!m->marker || !tooldir_owns(m->marker, name) || !vouches_for(m, inode))
		return AREA_PLAIN;
	/* People also tag their own data as a cache, to keep it out of backups. */
	return m->marker->parts ? AREA_TOOL : AREA_OUTPUT;
}

static enum area area_of_entry(struct view *v, const struct place *at, struct inode_id inode,
			       int64_t now_ms)
{
	const struct mark m = mark_of(v, at->parent, now_ms);

	return area_by_mark(&m, at->name, inode);
}

static bool is_generated_file(enum area area, struct bytes name)
{
	assert(area == AREA_PLAIN || area == AREA_OUTPUT);
	if (area == AREA_OUTPUT)
		return !is_document(name);
	return toolfile_is(name, TOOLFILE_OUTPUT_FILE);
}

enum harm harm_of(struct view *v, const struct alert_author *a, const struct alert_entry *e)
{
	const struct place at = {e->place.parent, {e->place.name, e->place.name_len}};
	const bool is_dir = e->type == TYPE_DIR, is_removal = e->kind == ALERT_REMOVED;

	if (is_removal && dot_compare(e->dot, a->intended) == 0)
		return HARM_INTENDED;
	enum area area = is_dir ? area_of(v, e->inode, &at) : AREA_PLAIN;
	enum area marked = area_of_entry(v, &at, e->inode, e->wall_ms);
	struct inode_id top = e->inode;
	auto_dir d = {0};

	for (struct inode_id dir = at.parent;
	     !inode_equal(dir, INODE_ROOT) && cells_dir(v, dir, &d);
	     dir = dirs_effective(&d)->parent) {
		const enum area outer = area_of(v, dir, dirs_effective(&d));

		if (outer > area) {
			area = outer;
			top = dir;
		}
		if (area < AREA_TOOL && marked < AREA_TOOL) {
			const enum area next =
				area_of_entry(v, dirs_effective(&d), e->inode, e->wall_ms);

			marked = MAX(marked, next);
		}
	}
	area = MAX(area, marked);
	if (area == AREA_TOOL)
		return HARM_GENERATED;
	if (area == AREA_GIT) {
		const bool was_packed = is_removal && is_repacking(v, top, e->wall_ms);

		return was_packed ? HARM_GENERATED : HARM_REPOSITORY;
	}
	if (is_dir)
		return area == AREA_OUTPUT ? HARM_GENERATED : HARM_FILE;
	return is_generated_file(area, at.name) ? HARM_GENERATED : HARM_FILE;
}

/* ---- counting ---- */

/* Return the area of a subdirectory. */
static enum area area_below(struct view *v, enum area outer, struct inode_id dir, int64_t now_ms)
{
	auto_dir d = {0};

	if (!cells_dir(v, dir, &d))
		return outer;
	const struct place *at = dirs_effective(&d);

	if (inode_equal(at->parent, INODE_ROOT) && trash_locate(v, dir, NULL))
		return AREA_TRASH;
	const enum area own = area_of(v, dir, at);
	const enum area marked = area_of_entry(v, at, dir, now_ms);

	return MAX(outer, MAX(own, marked));
}

/* *m is the mark of the previous file's directory, and is updated. */
static bool is_counted(struct view *v, const struct harm_census *c, enum area area, struct mark *m,
		       const struct place_row *file)
{
	const struct bytes name = {file->name, file->name_len};

	if (!inode_equal(m->dir, file->parent))
		*m = mark_of(v, file->parent, c->now_ms);
	const enum area marked = area_by_mark(m, name, file->i);

	if (marked == AREA_TOOL || is_generated_file(MAX(area, marked), name))
		return false;
	return !c->counts || c->counts(v, c->arg, file->i);
}

uint64_t harm_count_below(struct view *v, struct harm_census *c, struct inode_id dir, uint64_t max)
{
	struct trash_walk walks[AREA_OUTPUT + 1]; /* the second is within a directory of output */
	enum area area = AREA_PLAIN;
	struct place_row p;
	struct mark mark = mark_of(v, INODE_ROOT, c->now_ms);
	uint64_t files = 0;

	for (trash_walk_begin(&walks[area], dir); files < max && c->rows; c->rows--) {
		if (!trash_walk_next(v, &walks[area], &p)) {
			if (area == AREA_PLAIN)
				break;
			area = AREA_PLAIN;
			continue;
		}
		if (p.type != TYPE_DIR) {
			files += is_counted(v, c, area, &mark, &p);
			continue;
		}
		const enum area inner = area_below(v, area, p.i, c->now_ms);

		assert(inner >= area);
		if (inner == area) {
			trash_walk_enter(&walks[area], p.i);
		} else if (inner == AREA_OUTPUT) {
			area = inner;
			trash_walk_begin(&walks[area], p.i);
		}
	}
	return files;
}
