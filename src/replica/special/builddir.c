// SPDX-License-Identifier: MIT
/* builddir.c - decide whether a directory is build output, which stays on its device */
#include "replica/special/builddir.h"
#include "replica/special/toolfile.h"

static const struct {
	const char *name;
	enum builddir_name kind;
} names[] = {
	{"node_modules", BUILDDIR_NAME_CERTAIN}, {"__pycache__", BUILDDIR_NAME_CERTAIN},
	{".venv", BUILDDIR_NAME_CERTAIN},        {".pytest_cache", BUILDDIR_NAME_CERTAIN},
	{".mypy_cache", BUILDDIR_NAME_CERTAIN},  {".ruff_cache", BUILDDIR_NAME_CERTAIN},
	{".tox", BUILDDIR_NAME_CERTAIN},         {".nox", BUILDDIR_NAME_CERTAIN},
	{"venv", BUILDDIR_NAME_CACHE},           {"build", BUILDDIR_NAME_OUTPUT},
	{"_build", BUILDDIR_NAME_OUTPUT},        {"builddir", BUILDDIR_NAME_OUTPUT},
	{"target", BUILDDIR_NAME_OUTPUT},        {"dist", BUILDDIR_NAME_OUTPUT},
};

enum builddir_name builddir_name_of(struct bytes name)
{
	for (size_t k = 0; k < ARRAY_LEN(names); k++)
		if (bytes_equal(name, bytes_text(names[k].name)))
			return names[k].kind;
	if (bytes_prefix(name, bytes_text("cmake-build-"))) /* CLion has one for each profile. */
		return BUILDDIR_NAME_OUTPUT;
	return toolfile_is(name, TOOLFILE_CACHE_DIR) ? BUILDDIR_NAME_CACHE : BUILDDIR_NAME_NONE;
}

size_t builddir_first_in(struct bytes path)
{
	for (size_t start = 0, at = 0; at < path.len; at++) {
		if (path.at[at] != '/')
			continue;
		if (builddir_name_of((struct bytes){path.at + start, at - start}))
			return at;
		start = at + 1;
	}
	return 0;
}

const char *builddir_build_file(size_t index)
{
	static const char *const files[] = {
		"package.json",    "pyproject.toml",     "setup.py",
		"Cargo.toml",      "CMakeLists.txt",     "meson.build",
		"pom.xml",         "build.gradle",       "build.gradle.kts",
		"settings.gradle", "settings.gradle.kts"};

	return index < ARRAY_LEN(files) ? files[index] : NULL;
}

enum builddir_verdict builddir_decide(const struct builddir_facts *facts)
{
	if (facts->name == BUILDDIR_NAME_NONE)
		return BUILDDIR_OTHER_NAME;
	/* Nothing that exists moves, whatever has become of the project. */
	if (facts->state == BUILDDIR_WAS_DECIDED)
		return BUILDDIR_LOCAL;
	if (facts->state == BUILDDIR_IS_SHARED)
		return BUILDDIR_ALREADY_SHARED;
	if (!facts->is_in_work_tree)
		return BUILDDIR_NO_WORK_TREE;
	if (facts->name == BUILDDIR_NAME_CERTAIN)
		return BUILDDIR_LOCAL;
	if (!facts->is_ignored_by_git)
		return BUILDDIR_NOT_IGNORED_BY_GIT;
	if (facts->name == BUILDDIR_NAME_OUTPUT && !facts->has_build_file)
		return BUILDDIR_NO_BUILD_FILE;
	return BUILDDIR_LOCAL;
}
