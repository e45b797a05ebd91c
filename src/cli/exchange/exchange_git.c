// SPDX-License-Identifier: MIT
/* exchange_git.c - see exchange_git.h */
#include "cli/exchange/exchange_git.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/ignore.h"
#include "codec/gitindex.h"
#include "codec/reftable.h"
#include "replica/special/builddir.h"
#include "replica/special/repo.h"

constexpr size_t CACHED_LISTS_MAX = 4096;
constexpr uint64_t POINTER_BYTES_MAX = 4096; /* of HEAD, and of a file named .git */

struct index {
	struct dot version;
	struct map *paths;
};

struct exchange_git {
	struct exchange_files files;
	struct exchange_base *base;
	char *top, *mount;
	struct ignore *global;
	struct map *lists; /* a version, or a note's key -> struct ignore * */
	struct map *indexes; /* a work tree's path -> struct index */
	struct map *excludes; /* the version of a config -> its core.excludesFile */
	bool has_failed; /* the current question needs a file that cannot be read */
};

static struct ignore *list_in(struct bytes value)
{
	struct ignore *list;

	memcpy((void *)&list, value.at, value.len);
	return list;
}

static void clear_caches(struct exchange_git *git)
{
	struct bytes key, value;
	struct index index;

	while (map_next(git->lists, bytes_text(""), false, &key, &value)) {
		ignore_free(list_in(value));
		(void)map_del(git->lists, key);
	}
	while (map_next(git->indexes, bytes_text(""), false, &key, &value)) {
		memcpy(&index, value.at, sizeof(index));
		map_free(index.paths);
		(void)map_del(git->indexes, key);
	}
	while (map_next(git->excludes, bytes_text(""), false, &key, &value))
		(void)map_del(git->excludes, key);
}

struct exchange_git *exchange_git_new(struct exchange_files files, struct exchange_base *base)
{
	struct exchange_git *git = exchange_tree_need(malloc(sizeof(*git)));

	*git = (struct exchange_git){.files = files,
				     .base = base,
				     .top = exchange_tree_need(strdup("")),
				     .mount = exchange_tree_need(strdup("")),
				     .excludes = exchange_tree_need(map_new()),
				     .lists = exchange_tree_need(map_new()),
				     .indexes = exchange_tree_need(map_new())};
	return git;
}

void exchange_git_free(struct exchange_git *git)
{
	if (!git)
		return;
	clear_caches(git);
	map_free(git->lists);
	map_free(git->indexes);
	map_free(git->excludes);
	ignore_free(git->global);
	free(git->top);
	free(git->mount);
	free(git);
}

void exchange_git_set_top(struct exchange_git *git, struct bytes top)
{
	free(git->top);
	git->top = exchange_tree_join(top, bytes_text(""));
}

void exchange_git_set_global(struct exchange_git *git, struct bytes rules)
{
	ignore_free(git->global);
	git->global = exchange_tree_need(ignore_parse(rules));
}

bool exchange_git_set_mount(struct exchange_git *git, const char *mount)
{
	if (strcmp(git->mount, mount) == 0)
		return false;
	free(git->mount);
	git->mount = exchange_tree_need(strdup(mount));
	return true;
}

/* ---- files ---- */

/* Begin a question about a path in the shared directory.  The caller frees the full path. */
static char *begin(struct exchange_git *git, struct bytes path)
{
	git->has_failed = false;
	if (map_count(git->lists) + map_count(git->excludes) > CACHED_LISTS_MAX)
		clear_caches(git);
	return exchange_tree_join(bytes_text(git->top), path);
}

static struct exchange_entry find(struct exchange_git *git, struct bytes dir, const char *name)
{
	auto_free char *path = exchange_tree_join(dir, bytes_text(name));
	struct exchange_entry entry = {};

	git->has_failed |= !git->files.find(git->files.arg, bytes_text(path), &entry);
	return entry;
}

static bool read_file(struct exchange_git *git, const struct exchange_entry *file, struct wr *to)
{
	if (file->type != EXCHANGE_FILE)
		return false;
	if (!exchange_tree_is_unsaved(file) && git->files.read(git->files.arg, file, to))
		return true;
	git->has_failed = true;
	return false;
}

/* Return the first line of a small file, or NULL.  The caller frees it. */
static char *read_line(struct exchange_git *git, const struct exchange_entry *file)
{
	auto_wr text = {};

	if (file->size > POINTER_BYTES_MAX || !read_file(git, file, &text) || !text.len)
		return nullptr;
	char *line = exchange_tree_join(wr_view(&text), bytes_text(""));

	line[strcspn(line, "\r\n")] = '\0';
	return line;
}

/* Find the nearest work tree at or above a directory. */
static bool find_work_tree(struct exchange_git *git, struct bytes dir, struct bytes *ret)
{
	for (*ret = dir; !find(git, *ret, REPO_DOT_GIT).type; *ret = exchange_tree_parent(*ret))
		if (!ret->len)
			return false;
	return true;
}

/* The guest can create a file named "commondir", but nothing in a repository. */
static bool is_linked_git_dir(struct exchange_git *git, struct bytes path)
{
	const struct bytes main_dir = exchange_tree_parent(exchange_tree_parent(path));

	return find(git, path, "commondir").type && find(git, main_dir, "HEAD").type &&
	       find(git, main_dir, "objects").type;
}

/* Resolve a path that one of git's files gives for a work tree.  The result is absolute if it is
 * outside the folder, and NULL if its place is unknown.  The caller frees it. */
static char *resolve(const struct exchange_git *git, struct bytes work_tree, const char *path)
{
	const struct bytes mount = bytes_text(git->mount);

	if (mount.len && exchange_tree_is_below(bytes_text(path), mount))
		return exchange_tree_need(strdup(path + mount.len + 1));
	if (path[0] == '/')
		return exchange_tree_need(strdup(path));
	while (bytes_prefix(bytes_text(path), bytes_text("./")))
		path += strlen("./");
	for (; work_tree.len && bytes_prefix(bytes_text(path), bytes_text("../"));
	     path += strlen("../"))
		work_tree = exchange_tree_parent(work_tree);
	if (!bytes_prefix(bytes_text(path), bytes_text("../")))
		return exchange_tree_join(work_tree, bytes_text(path));
	return mount.len ? exchange_tree_join(mount, bytes_text(path)) : nullptr;
}

/* Return the git directory of a work tree, or NULL if its place is unknown.  The caller frees
 * it.  In a submodule or a linked work tree, .git is a file that names it. */
static char *find_git_dir(struct exchange_git *git, struct bytes work_tree)
{
	const struct exchange_entry dot_git = find(git, work_tree, REPO_DOT_GIT);

	if (dot_git.type == EXCHANGE_DIR)
		return exchange_tree_join(work_tree, bytes_text(REPO_DOT_GIT));
	auto_free char *line = read_line(git, &dot_git);

	if (!line || !bytes_prefix(bytes_text(line), bytes_text("gitdir: ")))
		return nullptr;
	const char *path = line + strlen("gitdir: ");

	/* An absolute path may start with another computer's mount point. */
	for (const char *at = path[0] == '/' ? path : nullptr; at; at = strchr(at + 1, '/'))
		if (at[1] != '/' && is_linked_git_dir(git, bytes_text(at + 1)))
			return exchange_tree_need(strdup(at + 1));
	return resolve(git, work_tree, path);
}

/* Return the ref that HEAD names in the newest reftable that has it, or "" if it is detached.  The
 * caller frees it.  Returns NULL after a failure. */
static char *read_reftables(struct exchange_git *git, struct bytes git_dir)
{
	auto_free char *dir = exchange_tree_join(git_dir, bytes_text("reftable"));
	const struct exchange_entry list = find(git, bytes_text(dir), "tables.list");
	enum reftable_head head = REFTABLE_NO_HEAD;
	auto_wr names = {};

	(void)read_file(git, &list, &names);
	for (size_t end = names.len; end && head == REFTABLE_NO_HEAD;) {
		const uint8_t *newline = memrchr(names.at, '\n', end - 1);
		const size_t start = newline ? (size_t)(newline + 1 - names.at) : 0;
		auto_free char *name = exchange_tree_join(
			(struct bytes){names.at + start, end - 1 - start}, bytes_text(""));
		const struct exchange_entry file = find(git, bytes_text(dir), name);
		struct bytes target;
		auto_wr table = {};

		if (!read_file(git, &file, &table))
			break;
		head = reftable_find_head(wr_view(&table), &target);
		if (head == REFTABLE_SYMBOLIC)
			return exchange_tree_join(target, bytes_text(""));
		if (head == REFTABLE_DETACHED)
			return exchange_tree_need(strdup(""));
		end = start;
	}
	git->has_failed = true;
	return nullptr;
}

/* Return the same for any repository.  Returns NULL if it has no HEAD. */
static char *read_head(struct exchange_git *git, struct bytes git_dir)
{
	static const char prefix[] = "ref: ";
	const struct exchange_entry head = find(git, git_dir, "HEAD");
	auto_free char *line = read_line(git, &head);

	if (!line)
		return nullptr;
	if (strcmp(line, "ref: refs/heads/.invalid") == 0)
		return read_reftables(git, git_dir);
	const bool is_symbolic = bytes_prefix(bytes_text(line), bytes_text(prefix));

	return exchange_tree_need(strdup(is_symbolic ? line + strlen(prefix) : ""));
}

enum exchange_answer exchange_git_branch(struct exchange_git *git, struct bytes dir, struct wr *to)
{
	static const char prefix[] = "refs/heads/";
	auto_free char *full = begin(git, dir);
	auto_free char *git_dir = nullptr;
	struct bytes work_tree;

	if (find_work_tree(git, bytes_text(full), &work_tree))
		git_dir = find_git_dir(git, work_tree);
	auto_free char *ref = git_dir ? read_head(git, bytes_text(git_dir)) : nullptr;

	if (git->has_failed || !ref)
		return git->has_failed ? EXCHANGE_UNKNOWN : EXCHANGE_NO;
	const bool has_branch = bytes_prefix(bytes_text(ref), bytes_text(prefix));

	wr_bytes(to, bytes_text(has_branch && ref[strlen(prefix)] ? ref + strlen(prefix) : "HEAD"));
	return EXCHANGE_YES;
}

struct asked_dir {
	struct exchange_git *git;
	struct bytes path;
};

static bool has_name(const void *asked_dir, const char *name)
{
	const struct asked_dir *dir = asked_dir;

	return find(dir->git, dir->path, name).type != EXCHANGE_ABSENT;
}

bool exchange_git_is_project(struct exchange_git *git, struct bytes dir)
{
	auto_free char *full = begin(git, dir);

	for (struct asked_dir at = {git, bytes_text(full)};;
	     at.path = exchange_tree_parent(at.path)) {
		if (has_name(&at, REPO_DOT_GIT) || builddir_is_project(has_name, &at))
			return true;
		if (!at.path.len)
			return false;
	}
}

/* ---- the index ---- */

static void add_tracked(void *paths, const struct gitindex_entry *entry)
{
	exchange_tree_store(paths, entry->path, bytes_text(""));
}

/* Return the paths that a work tree tracks, or NULL. */
static const struct map *load_index(struct exchange_git *git, struct bytes work_tree,
				    const char *git_dir)
{
	const struct exchange_entry file = find(git, bytes_text(git_dir), "index");
	struct index index = {};
	struct bytes value;
	auto_wr text = {};

	if (map_get(git->indexes, work_tree, &value))
		memcpy(&index, value.at, sizeof(index));
	if (index.paths && dot_compare(index.version, file.version) == 0)
		return index.paths;
	if (!read_file(git, &file, &text))
		return nullptr;
	map_free(index.paths);
	index = (struct index){file.version, exchange_tree_need(map_new())};
	(void)gitindex_each_entry(wr_view(&text), add_tracked, index.paths, &value);
	exchange_tree_store(git->indexes, work_tree,
			    (struct bytes){(const uint8_t *)&index, sizeof(index)});
	return index.paths;
}

static bool is_tracked(struct exchange_git *git, struct bytes path)
{
	struct bytes work_tree, unused;

	if (!find_work_tree(git, exchange_tree_parent(path), &work_tree))
		return false;
	auto_free char *git_dir = find_git_dir(git, work_tree);
	const struct map *paths = git_dir ? load_index(git, work_tree, git_dir) : nullptr;
	const size_t skip = work_tree.len ? work_tree.len + 1 : 0;
	auto_exchange_walk below = {paths, .dir = {path.at + skip, path.len - skip}};

	return paths && (map_get(paths, below.dir, &unused) || exchange_tree_walk(&below));
}

/* ---- lists of rules ---- */

static struct ignore *cache_list(struct exchange_git *git, struct bytes key, struct bytes text)
{
	struct ignore *list = exchange_tree_need(ignore_parse(text));

	exchange_tree_store(git->lists, key,
			    (struct bytes){(const uint8_t *)&list, sizeof(void *)});
	return list;
}

static struct ignore *load_list(struct exchange_git *git, struct bytes dir, const char *name)
{
	const struct exchange_entry file = find(git, dir, name);
	const struct bytes key = {(const uint8_t *)&file.version, sizeof(file.version)};
	struct bytes value;
	auto_wr text = {};

	/* The parser would drop the last rules, which git obeys. */
	git->has_failed |= file.size > IGNORE_BYTES_MAX && strcmp(name, IGNORE_FILE_NAME) != 0;
	if (file.type == EXCHANGE_FILE && map_get(git->lists, key, &value))
		return list_in(value);
	return read_file(git, &file, &text) ? cache_list(git, key, wr_view(&text)) : nullptr;
}

/* A linked work tree uses the settings of its main repository. */
static struct bytes find_common_dir(struct exchange_git *git, const char *git_dir)
{
	const struct bytes own = bytes_text(git_dir);

	return find(git, own, "commondir").type ? exchange_tree_parent(exchange_tree_parent(own))
						: own;
}

/* Return the path of a repository's own core.excludesFile, or NULL.  The caller frees it. */
static char *find_excludes_file(struct exchange_git *git, struct bytes work_tree)
{
	auto_free char *git_dir = find_git_dir(git, work_tree);

	if (!git_dir)
		return nullptr;
	const struct exchange_entry config = find(git, find_common_dir(git, git_dir), "config");
	const struct bytes key = {(const uint8_t *)&config.version, sizeof(config.version)};
	auto_wr text = {}, found = {};
	struct bytes value;

	if (!map_get(git->excludes, key, &value)) {
		if (!read_file(git, &config, &text) || !text.len)
			return nullptr;
		if (!git->files.find_excludes(wr_view(&text), &found)) {
			git->has_failed = true;
			return nullptr;
		}
		value = found.len ? wr_view(&found) : bytes_text("");
		exchange_tree_store(git->excludes, key, value);
	}
	if (!value.len)
		return nullptr;
	auto_free char *path = exchange_tree_join(value, bytes_text(""));

	return resolve(git, work_tree, path);
}

/* Kept rules are noted under the id of their directory, which survives a rename, and under its
 * path, which survives a restore. */
enum kept_by : uint8_t { KEPT_BY_ID, KEPT_BY_PATH, KEPT_WAYS };

static void put_id_prefix(struct inode_id dir, struct wr *key)
{
	wr_u8(key, EXCHANGE_NOTE_RULES);
	wr_u8(key, KEPT_BY_ID);
	ids_key_inode(key, dir);
	wr_u8(key, 0);
}

static void put_kept_prefix(struct exchange_git *git, struct bytes dir, enum kept_by way,
			    struct wr *key)
{
	const size_t top_len = strlen(git->top);

	if (way == KEPT_BY_ID) {
		put_id_prefix(find(git, dir, "").id, key);
		return;
	}
	assert(dir.len >= top_len);
	const size_t skip = top_len + (top_len && dir.len > top_len);

	wr_u8(key, EXCHANGE_NOTE_RULES);
	wr_u8(key, KEPT_BY_PATH);
	wr_bytes(key, (struct bytes){dir.at + skip, dir.len - skip});
	wr_u8(key, 0);
}

/* Complete the key of a note, whose prefix is given, and set the note. */
static void note_kept(struct exchange_git *git, struct wr *key, struct bytes rules)
{
	struct hash hash;

	hash_blake(rules, &hash);
	wr_bytes(key, BYTES_OF(hash.b));
	exchange_base_note(git->base, wr_view(key), rules);
}

bool exchange_git_keep_rules(struct exchange_git *git, struct bytes dir)
{
	auto_free char *full = begin(git, dir);
	const struct exchange_entry file = find(git, bytes_text(full), EXCHANGE_GIT_IGNORE);
	auto_wr text = {};

	(void)read_file(git, &file, &text);
	if (git->has_failed)
		return false;
	text.len = MIN(text.len, (size_t)IGNORE_BYTES_MAX + 1);
	if (!text.len)
		wr_u8(&text, '\n');
	for (enum kept_by way = 0; way < KEPT_WAYS; way++) {
		auto_wr key = {};

		put_kept_prefix(git, bytes_text(full), way, &key);
		note_kept(git, &key, wr_view(&text));
	}
	return git->files.keep(git->files.arg, find(git, bytes_text(full), "").id, wr_view(&text));
}

void exchange_git_adopt_rules(struct exchange_git *git, struct inode_id dir, struct bytes rules)
{
	auto_wr key = {};

	put_id_prefix(dir, &key);
	note_kept(git, &key, rules);
}

/* ---- matching ---- */

struct match {
	struct exchange_git *git;
	struct bytes path;
	bool is_dir;
	size_t skip; /* the length of the path's prefix whose names are not tested */
	struct wr names; /* the path as ignore.h takes it */
	struct ignore_layer *layers;
	uint32_t count;
	struct wr alternatives; /* struct alternative */
};

struct alternative { /* a text of a file that the guest has touched */
	uint32_t layer;
	struct ignore *list;
};

static size_t offset_after(struct bytes dir)
{
	return dir.len ? dir.len + 1 : 0;
}

static void add_layer(struct match *m, struct ignore *list, struct bytes dir)
{
	m->layers[m->count++] = (struct ignore_layer){list, offset_after(dir)};
}

static void add_alternative(struct match *m, struct ignore *list)
{
	wr_raw(&m->alternatives, &(struct alternative){m->count, list}, sizeof(struct alternative));
}

/* Add the kept texts of a directory's .gitignore.  Returns false if the guest never touched it. */
static bool add_kept(struct match *m, struct bytes dir)
{
	const size_t before = m->alternatives.len;

	for (enum kept_by way = 0; way < KEPT_WAYS; way++) {
		auto_wr prefix = {};
		struct bytes text, cached;

		if (way == KEPT_BY_PATH && dir.len < strlen(m->git->top))
			continue;
		put_kept_prefix(m->git, dir, way, &prefix);
		for (struct bytes key = wr_view(&prefix);
		     map_next(m->git->base->notes, key, true, &key, &text) &&
		     bytes_prefix(key, wr_view(&prefix));)
			add_alternative(m, map_get(m->git->lists, key, &cached)
						   ? list_in(cached)
						   : cache_list(m->git, key, text));
	}
	return m->alternatives.len > before;
}

/* Add the rule files of one name, from a directory down to the parent of the path. */
static void add_files(struct match *m, struct bytes dir, const char *name)
{
	while (dir.len < m->path.len) {
		struct ignore *list = load_list(m->git, dir, name);
		const bool is_touched = strcmp(name, EXCHANGE_GIT_IGNORE) == 0 && add_kept(m, dir);

		if (is_touched)
			add_alternative(m, list);
		add_layer(m, is_touched ? nullptr : list, dir);
		dir.len = offset_after(dir) + strlen((const char *)m->names.at + offset_after(dir));
	}
}

/* Add the lists that apply to a whole work tree.  git would use only one of the first two.  The
 * repository's file comes first, so that it can only add to the global rules. */
static void add_excludes(struct match *m, struct bytes work_tree)
{
	struct exchange_git *git = m->git;
	auto_free char *git_dir = find_git_dir(git, work_tree);
	auto_free char *own = find_excludes_file(git, work_tree);

	if (own)
		add_layer(m, load_list(git, bytes_text(own), ""), work_tree);
	if (find(git, work_tree, REPO_DOT_GIT).type)
		add_layer(m, git->global, work_tree);
	if (git_dir)
		add_layer(m, load_list(git, find_common_dir(git, git_dir), "info/exclude"),
			  work_tree);
}

static bool layers_match(const struct match *m)
{
	struct ignore_match unused;

	return ignore_match_after((struct ignore_layers){m->layers, m->count}, wr_view(&m->names),
				  m->skip, m->is_dir, &unused);
}

static bool any_match(struct match *m)
{
	struct alternative other;

	if (layers_match(m))
		return true;
	for (size_t at = 0; at < m->alternatives.len; at += sizeof(other)) {
		memcpy(&other, m->alternatives.at + at, sizeof(other));
		m->layers[other.layer].list = other.list;
		if (layers_match(m))
			return true;
		m->layers[other.layer].list = nullptr;
	}
	return false;
}

/* Match a path by the rule files of one name at and below a directory that is a part of the path.
 */
static bool matches(struct exchange_git *git, struct bytes path, bool is_dir, struct bytes from,
		    const char *name)
{
	struct match m = {git, path, is_dir, .skip = offset_after(from)};
	size_t depth = 1;

	assert(from.at == path.at && from.len < path.len);
	for (size_t i = 0; i < path.len; i++) {
		depth += path.at[i] == '/';
		wr_u8(&m.names, path.at[i] == '/' ? 0 : path.at[i]);
	}
	wr_u8(&m.names, 0);
	(void)exchange_tree_need(m.names.bad ? nullptr : &m);
	m.layers = exchange_tree_need(calloc(depth + 3, sizeof(*m.layers)));
	if (strcmp(name, EXCHANGE_GIT_IGNORE) == 0)
		add_excludes(&m, from);
	add_files(&m, from, name);
	git->has_failed |= m.alternatives.bad;
	const bool is_match = any_match(&m);

	free(m.layers);
	wr_fini(&m.names);
	wr_fini(&m.alternatives);
	return is_match;
}

/* Rules from above that ignore the shared directory itself do not count: the user has named it. */
static bool is_ignored_from(struct exchange_git *git, struct bytes path, bool is_dir,
			    struct bytes from, const char *name)
{
	const struct bytes top = {path.at, strlen(git->top)};

	if (from.len < top.len && matches(git, top, true, from, name))
		from = top;
	return matches(git, path, is_dir, from, name);
}

enum exchange_answer exchange_git_ignores(struct exchange_git *git, struct bytes path, bool is_dir)
{
	auto_free char *full = begin(git, path);
	const struct bytes whole = bytes_text(full), root = {whole.at, 0};
	struct bytes work_tree;

	assert(path.len);
	if (!find_work_tree(git, exchange_tree_parent(whole), &work_tree))
		work_tree = (struct bytes){whole.at, strlen(git->top)};
	const bool is_match = is_ignored_from(git, whole, is_dir, work_tree, EXCHANGE_GIT_IGNORE) ||
			      is_ignored_from(git, whole, is_dir, root, IGNORE_FILE_NAME);
	const bool is_ignored = is_match && !is_tracked(git, whole);
	auto_free char *excludes = find_excludes_file(git, work_tree);

	if (git->has_failed)
		return EXCHANGE_UNKNOWN;
	if (excludes && strcmp(excludes, full) == 0) /* Otherwise the guest could edit it. */
		return EXCHANGE_YES;
	return is_ignored ? EXCHANGE_YES : EXCHANGE_NO;
}
