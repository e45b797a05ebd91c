// SPDX-License-Identifier: MIT
/* repo.c - recognize repositories and their objects */
#include "replica/special/repo.h"
#include "base/text.h"
#include "codec/gitref.h"

#define HASH_DIGITS_MIN 32 /* MD5, which git-annex can use */

/* ---- names ---- */

static bool is_named(struct bytes name, const char *text)
{
	/* Ignore rules ask about each name of each path, and the first byte rules out most. */
	return name.len && name.at[0] == (uint8_t)text[0] && bytes_equal(name, bytes_text(text));
}

/* Return true if a name has a suffix, and at least one byte before it. */
static bool has_suffix(struct bytes name, const char *suffix)
{
	const size_t len = strlen(suffix);

	return name.len > len && is_named(text_after(name, name.len - len), suffix);
}

enum repo_system repo_system_of(struct bytes name)
{
	if (is_named(name, REPO_DOT_GIT))
		return REPO_GIT;
	if (is_named(name, ".hg"))
		return REPO_MERCURIAL;
	if (is_named(name, ".svn"))
		return REPO_SUBVERSION;
	if (is_named(name, ".jj"))
		return REPO_JUJUTSU;
	return REPO_NONE;
}

bool repo_is_opaque(struct bytes name)
{
	const enum repo_system system = repo_system_of(name);

	return system != REPO_NONE && system != REPO_GIT;
}

bool repo_is_git_entry(struct bytes name)
{
	static const char *const entries[] = {
		"HEAD",        "annex", "branches", "config",  "description", "hooks",
		"index",       "info",  "lfs",      "logs",    "modules",     "objects",
		"packed-refs", "refs",  "reftable", "shallow", "worktrees"};

	for (size_t k = 0; k < ARRAY_LEN(entries); k++)
		if (is_named(name, entries[k]))
			return true;
	return false;
}

static bool is_loose_object(struct bytes name)
{
	uint8_t hex[GITREF_OID_MAX] = {'0', '0'}; /* the first two digits name its directory */
	struct gitref_oid oid;

	if (name.len > sizeof(hex) - 2)
		return false;
	memcpy(hex + 2, name.at, name.len);
	return gitref_parse_loose((struct bytes){hex, name.len + 2}, &oid);
}

bool repo_is_object(struct bytes name)
{
	static const char *const suffixes[] = {".pack", ".idx", ".promisor", ".mtimes"};

	if (!bytes_prefix(name, bytes_text("pack-")))
		return is_loose_object(name);
	for (size_t k = 0; k < ARRAY_LEN(suffixes); k++)
		if (has_suffix(name, suffixes[k]))
			return true;
	return false;
}

bool repo_is_collectable(struct bytes name)
{
	return repo_is_object(name) || has_suffix(name, ".ref");
}

bool repo_name_has_hash(struct bytes name)
{
	static const char hex[] = "0123456789abcdef";
	size_t digits = 0;

	for (size_t k = 0; k < name.len && digits < HASH_DIGITS_MIN; k++)
		digits = memchr(hex, name.at[k], sizeof(hex) - 1) ? digits + 1 : 0;
	return digits == HASH_DIGITS_MIN;
}

/* ---- directories ---- */

bool repo_type_matches(enum repo_type type, bool is_directory)
{
	return type == REPO_ANY_TYPE || is_directory == (type == REPO_DIRECTORY);
}

bool repo_has_head(struct repo_dir dir)
{
	return dir.has(&dir, "HEAD", REPO_ANY_TYPE);
}

static bool has_objects_and_refs(struct repo_dir dir, enum repo_type type)
{
	return dir.has(&dir, "objects", type) && dir.has(&dir, "refs", type);
}

/* Any type will do, because git follows symbolic links. */
static bool is_git_dir(struct repo_dir dir)
{
	return repo_has_head(dir) && has_objects_and_refs(dir, REPO_ANY_TYPE);
}

bool repo_has_git_subdirs(struct repo_dir dir)
{
	return has_objects_and_refs(dir, REPO_DIRECTORY);
}

bool repo_is_mergeable(struct repo_dir dir)
{
	return dir.has(&dir, "HEAD", REPO_NON_DIRECTORY) && repo_has_git_subdirs(dir);
}

static bool is_git_dir_name(struct bytes name)
{
	return is_named(name, REPO_DOT_GIT) || has_suffix(name, REPO_DOT_GIT);
}

bool repo_may_be_git_dir(struct repo_dir dir, struct bytes name)
{
	return is_git_dir_name(name) || repo_has_git_subdirs(dir);
}

bool repo_is_work_tree(struct repo_dir dir)
{
	return dir.has(&dir, REPO_DOT_GIT, REPO_ANY_TYPE);
}

const char *repo_find_git_dir(struct repo_dir dir)
{
	if (dir.has(&dir, REPO_DOT_GIT "/HEAD", REPO_ANY_TYPE))
		return REPO_DOT_GIT;
	return is_git_dir(dir) ? "." : NULL;
}

bool repo_owns_entry(struct repo_dir dir, struct bytes name, struct bytes entry)
{
	if (repo_system_of(name) != REPO_NONE)
		return true;
	/* Work trees and secrets may lie beside the files of a bare repository. */
	if (!repo_is_git_entry(entry))
		return false;
	if (repo_is_work_tree(dir))
		return false;
	if (is_git_dir(dir))
		return true;
	/* An incomplete bare repository owns only the directories that will complete it. */
	if (!is_named(entry, "objects") && !is_named(entry, "refs"))
		return false;
	return is_git_dir_name(name) || dir.has(&dir, "refs/heads", REPO_ANY_TYPE);
}
