// SPDX-License-Identifier: MIT
/* toolfile.c - the table of the lock, swap and cache names that programs use */
#include "replica/special/toolfile.h"
#include "base/ids.h"
#include "base/text.h"

#define ANY_SIZE UINT64_MAX
#define LOCK_BYTES_MAX 1024

/* Projects spell these names differently, as in "Build".  All other kinds must match exactly. */
#define ANY_CASE                                                                                   \
	(TOOLFILE_CACHE_DIR | TOOLFILE_OUTPUT_DIR | TOOLFILE_OUTPUT_FILE | TOOLFILE_CLUTTER)

static const struct toolfile table[] = {
	{".*.swp", TOOLFILE_SCRATCH, ANY_SIZE}, /* vim's swap file */
	{".*.swo", TOOLFILE_SCRATCH, ANY_SIZE}, /* that of a second vim */
	{".*.swn", TOOLFILE_SCRATCH, ANY_SIZE}, /* that of a third vim */
	{".*.swx", TOOLFILE_SCRATCH, 0}, /* vim tests whether names are truncated */
	{".*.swpx", TOOLFILE_SCRATCH, 0}, /* the same test */
	{"4913", TOOLFILE_SCRATCH, 0}, /* vim tests whether it may create files */
	{".*.kate-swp", TOOLFILE_SCRATCH, ANY_SIZE}, /* Kate's swap file */
	{".#*", TOOLFILE_SCRATCH, LOCK_BYTES_MAX}, /* Emacs's lock */
	{"#*#", TOOLFILE_SCRATCH, ANY_SIZE}, /* Emacs's auto-save file */
	{NAME_UNNAMED_PREFIX "*", TOOLFILE_SCRATCH, ANY_SIZE}, /* peerfs, for O_TMPFILE */
	{".peerfs-sides", TOOLFILE_LISTING, ANY_SIZE}, /* peerfs resolve --whole */
	{".~lock.*#", TOOLFILE_OFFICE_LOCK, LOCK_BYTES_MAX}, /* LibreOffice */
	{"~$*", TOOLFILE_OFFICE_LOCK, LOCK_BYTES_MAX}, /* Microsoft Office */
	{".*.un~", TOOLFILE_BACKUP, ANY_SIZE}, /* vim's undo file */
	{"*.save", TOOLFILE_BACKUP, ANY_SIZE}, /* nano, when its terminal is closed */
	{"*~", TOOLFILE_BACKUP, ANY_SIZE}, /* vim, Emacs and others */

	{".obsidian", TOOLFILE_STATE, ANY_SIZE}, /* Obsidian's open tabs */
	{".idea", TOOLFILE_STATE, ANY_SIZE}, /* those of JetBrains' IDEs */
	{".vs", TOOLFILE_STATE, ANY_SIZE}, /* Visual Studio */
	{".metadata", TOOLFILE_STATE, ANY_SIZE}, /* Eclipse */
	{".DS_Store", TOOLFILE_STATE, ANY_SIZE}, /* the Finder's view of a directory */
	{".directory", TOOLFILE_STATE, ANY_SIZE}, /* Dolphin's */
	{".hg", TOOLFILE_STATE, ANY_SIZE}, /* Mercurial */
	{".jj", TOOLFILE_STATE, ANY_SIZE}, /* Jujutsu */
	{".svn", TOOLFILE_STATE, ANY_SIZE}, /* Subversion */

	{".DS_Store", TOOLFILE_CLUTTER, ANY_SIZE}, /* the Finder */
	{"Thumbs.db", TOOLFILE_CLUTTER, ANY_SIZE}, /* Windows Explorer's thumbnails */
	{"desktop.ini", TOOLFILE_CLUTTER, ANY_SIZE}, /* its view of a directory */

	{"*.wal", TOOLFILE_DATABASE_LOCK, ANY_SIZE}, /* DuckDB */
	{"*-lock", TOOLFILE_DATABASE_LOCK, ANY_SIZE}, /* LMDB */
	{"*-lock", TOOLFILE_LMDB_LOCK, ANY_SIZE}, /* beside a data file of any name */
	{"lock.mdb", TOOLFILE_LMDB_LOCK, ANY_SIZE}, /* beside data.mdb */

	{"*.lock", TOOLFILE_GIT_LOCK, ANY_SIZE}, /* the next contents of its subject */
	{"gc.pid", TOOLFILE_GIT_GC_LOCK, ANY_SIZE}, /* another host's is never checked */
	{"packed-refs.new", TOOLFILE_GIT_GC_LOCK, ANY_SIZE}, /* it is created exclusively */
	{"index.lock", TOOLFILE_GIT_INDEX_LOCK, ANY_SIZE}, /* the next index */
	{"cache*", TOOLFILE_HG_CACHE, ANY_SIZE}, /* branches and tags */
	{"wcache*", TOOLFILE_HG_CACHE, ANY_SIZE}, /* facts about the work tree */
	{".dirstate*", TOOLFILE_HG_CACHE, ANY_SIZE}, /* the next dirstate */
	{"dirstate*", TOOLFILE_HG_DIRSTATE, ANY_SIZE}, /* the revision that is checked out */

	{"node_modules", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* npm */
	{"bower_components", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Bower */
	{".next", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Next.js */
	{".nuxt", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Nuxt */
	{".svelte-kit", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* SvelteKit */
	{".parcel-cache", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Parcel */
	{"jspm_packages", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* jspm */
	{".pnpm-store", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* pnpm */
	{".nyc_output", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* nyc */
	{".docusaurus", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Docusaurus */
	{".turbo", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Turborepo */
	{".vite", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Vite */
	{".angular", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Angular */
	{".astro", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Astro */
	{"elm-stuff", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Elm */
	{".vscode-test", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* downloads of VS Code */
	{"__pycache__", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Python */
	{"site-packages", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* pip */
	{".venv", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Python's virtual environment */
	{".tox", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* tox */
	{".mypy_cache", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* mypy */
	{".pytest_cache", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* pytest */
	{".ruff_cache", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Ruff */
	{"__pypackages__", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* PDM */
	{".eggs", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* setuptools */
	{"*.egg-info", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* setuptools */
	{".nox", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Nox */
	{".hypothesis", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Hypothesis */
	{".pyre", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Pyre */
	{".pytype", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* pytype */
	{"cython_debug", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Cython */
	{"htmlcov", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Coverage.py */
	{".gradle", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Gradle */
	{".dart_tool", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Dart */
	{".zig-cache", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Zig */
	{".stack-work", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Stack */
	{"dist-newstyle", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Cabal */
	{"CMakeFiles", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* CMake */
	{"autom4te.cache", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Autoconf */
	{".deps", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Automake */
	{".libs", TOOLFILE_CACHE_DIR, ANY_SIZE}, /* Libtool */

	{"build", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* many tools */
	{"_build", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Sphinx, Dune, Mix */
	{".build", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Swift */
	{"builddir", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Meson */
	{"cmake-build-debug", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* CLion */
	{"cmake-build-release", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* CLion */
	{"target", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Cargo, Maven */
	{"dist", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Python and JavaScript packages */
	{"out", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* many tools */
	{"obj", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* .NET */
	{"zig-out", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Zig */
	{"Pods", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* CocoaPods */
	{"deps", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Mix */
	{"bundle", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Meteor, Bundler */
	{"vendor", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Go, Composer, Bundler */
	{"venv", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Python's virtual environment */
	{"coverage", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Jest, SimpleCov */
	{".cache", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Gatsby, clangd */
	{".output", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Nuxt */
	{"web_modules", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Snowpack */
	{"sdist", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Python packages */
	{"_site", TOOLFILE_OUTPUT_DIR, ANY_SIZE}, /* Jekyll */

	{"*.o", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* C and C++ */
	{"*.lo", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* Libtool */
	{"*.la", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* Libtool */
	{"*.so", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* shared libraries */
	{"*.dll", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* .NET */
	{"*.elc", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* Emacs */
	{"*.pyc", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* Python */
	{"*.class", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* Java */
	{"*.rlib", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* Rust */
	{"*.rmeta", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* Rust */
	{"*.gcda", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* gcov */
	{"*.gcno", TOOLFILE_OUTPUT_FILE, ANY_SIZE}, /* gcov */
};

const struct toolfile *toolfile_next(const struct toolfile *previous, unsigned kinds)
{
	const struct toolfile *row = previous ? previous + 1 : table;

	assert(kinds);
	for (; row < table + ARRAY_LEN(table); row++)
		if (row->kind & kinds)
			return row;
	return NULL;
}

struct bytes toolfile_prefix(const struct toolfile *row)
{
	return (struct bytes){(const uint8_t *)row->pattern, strcspn(row->pattern, "*")};
}

static bool starts_with(const struct toolfile *row, struct bytes name, struct bytes part)
{
	assert(name.len >= part.len);
	if (!(row->kind & ANY_CASE))
		return bytes_prefix(name, part);
	for (size_t k = 0; k < part.len; k++)
		if (text_lower(name.at[k]) != text_lower(part.at[k]))
			return false;
	return true;
}

/* Return false if the first byte rules out a row, as it does for most.  Each new file causes a
 * search for every name of its path. */
static bool may_match(const struct toolfile *row, struct bytes name)
{
	const uint8_t first = (uint8_t)row->pattern[0];

	return first == '*' || (name.len && text_lower(name.at[0]) == text_lower(first));
}

static bool matches(const struct toolfile *row, struct bytes name)
{
	const struct bytes prefix = toolfile_prefix(row);

	if (row->pattern[prefix.len] != '*')
		return name.len == prefix.len && starts_with(row, name, prefix);
	const struct bytes suffix = bytes_text(row->pattern + prefix.len + 1);

	if (name.len < prefix.len + suffix.len)
		return false;
	return starts_with(row, name, prefix) &&
	       starts_with(row, text_after(name, name.len - suffix.len), suffix);
}

const struct toolfile *toolfile_find(struct bytes name, unsigned kinds)
{
	const struct toolfile *row = toolfile_next(NULL, kinds);

	while (row && !(may_match(row, name) && matches(row, name)))
		row = toolfile_next(row, kinds);
	return row;
}

/* Remove the ".~7" that cp, mv, patch and Emacs put before the tilde of a numbered backup. */
static struct bytes without_backup_number(struct bytes subject)
{
	const struct bytes mark = bytes_text(".~");
	size_t end = subject.len;

	while (end && text_starts_with_digit(text_after(subject, end - 1)))
		end--;
	if (end == subject.len || end < mark.len)
		return subject;
	if (!bytes_prefix(text_after(subject, end - mark.len), mark))
		return subject;
	return (struct bytes){subject.at, end - mark.len};
}

struct bytes toolfile_subject(struct bytes name, unsigned kinds)
{
	const struct toolfile *row = toolfile_find(name, kinds);

	if (!row || !strchr(row->pattern, '*'))
		return bytes_text("");
	const size_t fixed_len = strlen(row->pattern) - 1;
	const struct bytes subject = {name.at + toolfile_prefix(row).len, name.len - fixed_len};

	return row->kind == TOOLFILE_BACKUP ? without_backup_number(subject) : subject;
}

static bool contains(struct bytes name, struct bytes part)
{
	for (size_t at = 0; at + part.len <= name.len; at++)
		if (bytes_prefix(text_after(name, at), part))
			return true;
	return false;
}

bool toolfile_is_longer_form(struct bytes name, struct bytes of)
{
	if (name.len <= of.len)
		return false;
	return contains(name, text_after(of, of.len > 1 && of.at[0] == '.'));
}

bool toolfile_looks_temporary(struct bytes name)
{
	static const char *const marks[] = {
		"tmp", /* shell scripts, mktemp(1), Python and many editors */
		"temp", /* shell scripts */
		".new", /* shell scripts and package managers */
		".part", /* Firefox, rclone and yt-dlp */
		".crdownload", /* Chromium */
	};

	for (size_t k = 0; k < ARRAY_LEN(marks); k++)
		if (contains(name, bytes_text(marks[k])))
			return true;
	return false;
}

struct bytes toolfile_rsync_subject(struct bytes name)
{
	const size_t suffix_len = strlen(".XXXXXX");

	if (name.len <= 1 + suffix_len || name.at[0] != '.')
		return bytes_text("");
	const size_t end = name.len - suffix_len;

	if (name.at[end] != '.')
		return bytes_text("");
	for (size_t k = end + 1; k < name.len; k++) {
		const uint8_t c = text_lower(name.at[k]);

		if ((c < 'a' || c > 'z') && !text_starts_with_digit(text_after(name, k)))
			return bytes_text("");
	}
	return (struct bytes){name.at + 1, end - 1};
}
