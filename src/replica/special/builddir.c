// SPDX-License-Identifier: MIT
/* builddir.c - decide whether a directory is build output, which stays on its device */
#include "replica/special/builddir.h"
#include "base/text.h"
#include "replica/special/toolfile.h"

/* In each row, the tool chooses the name, and replaces the whole directory. */
static const struct {
	const char *name, *build_file;
} outputs[] = {
	{"target", "Cargo.toml"}, /* Cargo */
	{"target", "pom.xml"}, /* Maven */
	{"build", "build.gradle"}, /* Gradle */
	{"build", "build.gradle.kts"}, /* the same in Kotlin */
	{"build", "settings.gradle"}, /* the top of several Gradle projects */
	{"build", "settings.gradle.kts"}, /* the same in Kotlin */
	{"dist", "package.json"}, /* A bundler can embed the keys of a .env there. */
};

static bool is_exactly_one_of(struct bytes name, const char *const *names, size_t count)
{
	for (size_t k = 0; k < count; k++)
		if (bytes_equal(name, bytes_text(names[k])))
			return true;
	return false;
}

bool builddir_is_cache_anywhere(struct bytes name)
{
	static const char *const names[] = {"node_modules", "__pycache__", ".venv"};

	return is_exactly_one_of(name, names, ARRAY_LEN(names));
}

bool builddir_is_cache(struct bytes name)
{
	if (!toolfile_is(name, TOOLFILE_CACHE_DIR))
		return false;
	/* These are parts of a larger output, which would look complete without them. */
	return !text_is_one_of(name, "site-packages cmakefiles .deps .libs");
}

bool builddir_is_disposable(struct bytes name)
{
	static const char *const names[] = {"__pycache__", ".pytest_cache", ".mypy_cache",
					    ".ruff_cache"};

	return is_exactly_one_of(name, names, ARRAY_LEN(names));
}

enum builddir_name builddir_name_of(struct bytes name)
{
	static const char *const certain[] = {".pytest_cache", ".mypy_cache", ".ruff_cache", ".tox",
					      ".nox"};

	if (builddir_is_cache_anywhere(name) ||
	    is_exactly_one_of(name, certain, ARRAY_LEN(certain)))
		return BUILDDIR_NAME_CERTAIN;
	for (size_t k = 0; k < ARRAY_LEN(outputs); k++)
		if (bytes_equal(name, bytes_text(outputs[k].name)))
			return BUILDDIR_NAME_OUTPUT;
	if (bytes_equal(name, bytes_text("venv")) || builddir_is_cache(name))
		return BUILDDIR_NAME_CACHE;
	return BUILDDIR_NAME_NONE;
}

static size_t first_in(struct bytes path, bool (*matches)(struct bytes name))
{
	for (size_t start = 0, at = 0; at < path.len; at++) {
		if (path.at[at] != '/')
			continue;
		if (matches((struct bytes){path.at + start, at - start}))
			return at;
		start = at + 1;
	}
	return 0;
}

static bool is_tool_name(struct bytes name)
{
	return builddir_name_of(name) != BUILDDIR_NAME_NONE;
}

size_t builddir_first_in(struct bytes path)
{
	return first_in(path, is_tool_name);
}

static bool may_be_output(struct bytes name)
{
	if (bytes_prefix(name, bytes_text("build-")) ||
	    bytes_prefix(name, bytes_text("cmake-build-")))
		return true;
	return toolfile_is(name, TOOLFILE_OUTPUT_DIR) || is_tool_name(name);
}

size_t builddir_first_possible_in(struct bytes path)
{
	return first_in(path, may_be_output);
}

bool builddir_is_build_file(struct bytes name)
{
	for (size_t k = 0; k < ARRAY_LEN(outputs); k++)
		if (bytes_equal(name, bytes_text(outputs[k].build_file)))
			return true;
	return false;
}

bool builddir_has_build_file(struct bytes name, builddir_has *has, const void *arg)
{
	for (size_t k = 0; k < ARRAY_LEN(outputs); k++)
		if (bytes_equal(name, bytes_text(outputs[k].name)) &&
		    has(arg, outputs[k].build_file))
			return true;
	return false;
}

bool builddir_is_project(builddir_has *has, const void *arg)
{
	/* These tools have no directory that stays local. */
	static const char *const others[] = {"Makefile",       "makefile",       "GNUmakefile",
					     "build.ninja",    "CMakeLists.txt", "meson.build",
					     "pyproject.toml", "setup.py"};

	for (size_t k = 0; k < ARRAY_LEN(others); k++)
		if (has(arg, others[k]))
			return true;
	for (size_t k = 0; k < ARRAY_LEN(outputs); k++)
		if (has(arg, outputs[k].build_file))
			return true;
	return false;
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
	if (facts->name == BUILDDIR_NAME_OUTPUT && !facts->has_build_file)
		return BUILDDIR_NO_BUILD_FILE;
	/* STORED(0.10.0): its mark counts only for the names and build files of the present rule.
	 */
	if (facts->state == BUILDDIR_WAS_GUESSED)
		return BUILDDIR_LOCAL;
	if (!facts->is_in_work_tree)
		return BUILDDIR_NO_WORK_TREE;
	if (facts->name == BUILDDIR_NAME_CERTAIN)
		return BUILDDIR_LOCAL;
	if (!facts->is_ignored_by_git)
		return BUILDDIR_NOT_IGNORED_BY_GIT;
	return BUILDDIR_LOCAL;
}
