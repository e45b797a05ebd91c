// SPDX-License-Identifier: MIT
/* harm.c - see harm.h */
#include "replica/tree/view/harm.h"
#include "base/duration.h"
#include "base/text.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"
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
	}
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
static enum area area_below(struct view *v, enum area outer, struct inode_id dir)
{
	auto_dir d = {0};

	if (!cells_dir(v, dir, &d))
		return outer;
	const struct place *at = dirs_effective(&d);

	if (inode_equal(at->parent, INODE_ROOT) && trash_locate(v, dir, NULL))
		return AREA_TRASH;
	const enum area own = area_of(v, dir, at);

	return MAX(outer, own);
}

static bool is_counted(struct view *v, const struct harm_census *c, enum area area,
		       const struct place_row *file)
{
	if (is_generated_file(area, (struct bytes){file->name, file->name_len}))
		return false;
	return !c->counts || c->counts(v, c->arg, file->i);
}

uint64_t harm_count_below(struct view *v, struct harm_census *c, struct inode_id dir, uint64_t max)
{
	struct trash_walk walks[AREA_OUTPUT + 1]; /* the second is within a directory of output */
	enum area area = AREA_PLAIN;
	struct place_row p;
	uint64_t files = 0;

	for (trash_walk_begin(&walks[area], dir); files < max && c->rows; c->rows--) {
		if (!trash_walk_next(v, &walks[area], &p)) {
			if (area == AREA_PLAIN)
				break;
			area = AREA_PLAIN;
			continue;
		}
		if (p.type != TYPE_DIR) {
			files += is_counted(v, c, area, &p);
			continue;
		}
		const enum area inner = area_below(v, area, p.i);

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
