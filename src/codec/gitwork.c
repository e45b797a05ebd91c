// SPDX-License-Identifier: MIT
/* gitwork.c - see gitwork.h, and gitrepository-layout(5) */
#include "codec/gitwork.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "base/text.h"
#include "codec/reftable.h"

#define DOT_GIT ".git"
#define SHARED_INDEX_PREFIX "sharedindex."

constexpr size_t CACHED_LISTS_MAX = 4096;
constexpr uint64_t POINTER_BYTES_MAX = 4096; /* of HEAD, and of a file named .git */
constexpr size_t EXCLUDE_LAYERS = 3; /* core.excludesFile, the global file, and info/exclude */

/* ---- caches ---- */

struct version { /* of a file; it has no padding, because it serves as a key */
	struct inode_id id;
	struct dot dot;
};

struct index {
	struct version version;
	struct map *paths;
};

static struct bytes key_of(const struct version *version)
{
	return (struct bytes){(const uint8_t *)version, sizeof(*version)};
}

static bool is_cached(const struct map *cache, struct bytes key, struct bytes *ret)
{
	return cache && map_get(cache, key, ret);
}

static bool store(struct gitwork *git, struct map **cache, struct bytes key, struct bytes value)
{
	if (!*cache)
		*cache = map_new();
	if (*cache && map_put(*cache, key, value) == ERR_OK)
		return true;
	git->has_failed = true;
	return false;
}

static struct ignore *list_in(struct bytes value)
{
	struct ignore *list;

	memcpy((void *)&list, value.at, value.len);
	return list;
}

static struct index index_in(struct bytes value)
{
	struct index index;

	memcpy(&index, value.at, sizeof(index));
	return index;
}

void gitwork_clear(struct gitwork *git)
{
	struct bytes key, value;

	while (git->lists && map_next(git->lists, bytes_text(""), false, &key, &value)) {
		ignore_free(list_in(value));
		(void)map_del(git->lists, key);
	}
	while (git->indexes && map_next(git->indexes, bytes_text(""), false, &key, &value)) {
		map_free(index_in(value).paths);
		(void)map_del(git->indexes, key);
	}
	map_free(git->lists);
	map_free(git->indexes);
	map_free(git->excludes);
	git->lists = git->indexes = git->excludes = nullptr;
}

static bool is_full(const struct map *cache)
{
	return cache && map_count(cache) > CACHED_LISTS_MAX;
}

void gitwork_begin(struct gitwork *git)
{
	git->has_failed = false;
	if (is_full(git->lists) || is_full(git->excludes))
		gitwork_clear(git);
}

/* ---- files ---- */

static struct bytes parent_of(struct bytes path)
{
	const uint8_t *slash = path.len ? memrchr(path.at, '/', path.len) : nullptr;

	return (struct bytes){path.at, slash ? (size_t)(slash - path.at) : 0};
}

static size_t offset_after(struct bytes dir)
{
	return dir.len ? dir.len + 1 : 0;
}

static bool take_prefix(struct bytes *text, const char *prefix)
{
	if (!bytes_prefix(*text, bytes_text(prefix)))
		return false;
	*text = text_after(*text, strlen(prefix));
	return true;
}

/* Write two paths, either of which may be empty, into an empty buffer.  A NUL follows its end. */
static bool join(struct gitwork *git, struct bytes dir, struct bytes rest, struct wr *ret)
{
	assert(!ret->len);
	wr_bytes(ret, dir);
	if (dir.len && rest.len)
		wr_u8(ret, '/');
	wr_bytes(ret, rest);
	wr_u8(ret, 0);
	if (ret->bad) {
		git->has_failed = true;
		return false;
	}
	ret->len--;
	return true;
}

struct gitwork_entry gitwork_find(struct gitwork *git, struct bytes dir, const char *path)
{
	uint8_t storage[256];
	auto_wr full = wr_start_in(storage, sizeof(storage));
	struct gitwork_entry entry = {};

	if (join(git, dir, bytes_text(path), &full))
		git->has_failed |= !git->files.find(git->files.arg, wr_view(&full), &entry);
	return entry;
}

static bool has(struct gitwork *git, struct bytes dir, const char *path)
{
	return gitwork_find(git, dir, path).type != GITWORK_ABSENT;
}

bool gitwork_read(struct gitwork *git, struct bytes dir, const char *path, struct wr *to)
{
	auto_wr full = {};

	if (gitwork_find(git, dir, path).type != GITWORK_FILE)
		return false;
	if (!join(git, dir, bytes_text(path), &full))
		return false;
	if (git->files.read(git->files.arg, wr_view(&full), to) && !to->bad)
		return true;
	git->has_failed = true;
	return false;
}

/* Return the first line of a small file, which is read into an empty buffer; or no bytes. */
static struct bytes read_line(struct gitwork *git, struct bytes dir, const char *path,
			      struct wr *buffer)
{
	struct bytes text, line;

	if (gitwork_find(git, dir, path).size > POINTER_BYTES_MAX)
		return bytes_text("");
	if (!gitwork_read(git, dir, path, buffer) || !buffer->len)
		return bytes_text("");
	text = (struct bytes){buffer->at, strnlen((const char *)buffer->at, buffer->len)};
	return text_next_line(&text, &line) ? line : bytes_text("");
}

/* ---- repositories ---- */

bool gitwork_find_top(struct gitwork *git, struct bytes dir, struct bytes *ret)
{
	for (*ret = dir; !has(git, *ret, DOT_GIT); *ret = parent_of(*ret))
		if (!ret->len)
			return false;
	return true;
}

/* Resolve a path that one of git's files gives for a work tree, into an empty buffer.  Returns
 * false if its place is unknown. */
static bool resolve(struct gitwork *git, struct bytes top, struct bytes path, struct wr *ret)
{
	const struct bytes root = bytes_text(""),
			   mount = git->mount ? bytes_text(git->mount) : root;
	struct bytes rest = path;

	if (mount.len && take_prefix(&rest, git->mount) && take_prefix(&rest, "/"))
		return join(git, root, rest, ret);
	if (bytes_prefix(path, bytes_text("/")))
		return join(git, root, path, ret);
	while (take_prefix(&path, "./"))
		continue;
	while (top.len && take_prefix(&path, "../"))
		top = parent_of(top);
	if (!bytes_prefix(path, bytes_text("../")))
		return join(git, top, path, ret);
	return mount.len && join(git, mount, path, ret);
}

/* A guest can create a file named HEAD or commondir, but no directory with HEAD and objects. */
static bool is_main_git_dir(struct gitwork *git, struct bytes dir)
{
	return has(git, dir, "HEAD") && has(git, dir, "objects");
}

static bool is_linked_git_dir(struct gitwork *git, struct bytes dir)
{
	return has(git, dir, "commondir") && is_main_git_dir(git, parent_of(parent_of(dir)));
}

/* Find the longest ending of an absolute path that is a certain kind of directory in the folder. */
static bool find_ending(struct gitwork *git, struct bytes path,
			bool (*is_wanted)(struct gitwork *git, struct bytes dir), struct bytes *ret)
{
	for (size_t at = 1; at < path.len; at++) {
		if (path.at[at - 1] != '/' || path.at[at] == '/')
			continue;
		*ret = text_after(path, at);
		if (is_wanted(git, *ret))
			return true;
	}
	return false;
}

bool gitwork_find_git_dir(struct gitwork *git, struct bytes top, struct wr *ret)
{
	auto_wr buffer = {};
	struct bytes ending;

	if (gitwork_find(git, top, DOT_GIT).type == GITWORK_DIR)
		return join(git, top, bytes_text(DOT_GIT), ret);
	/* In a submodule or a linked work tree, .git is a file that names the directory. */
	struct bytes path = read_line(git, top, DOT_GIT, &buffer);

	if (!take_prefix(&path, "gitdir: "))
		return false;
	if (!bytes_prefix(path, bytes_text("/")))
		return resolve(git, top, path, ret);
	/* An absolute path may start with another computer's mount point.  Many repositories end in
	 * the same name, so such an ending counts only if the whole path leads nowhere. */
	if (!find_ending(git, path, is_linked_git_dir, &ending)) {
		if (!resolve(git, top, path, ret))
			return false;
		if (has(git, wr_view(ret), "") || !find_ending(git, path, is_main_git_dir, &ending))
			return true;
		wr_reset(ret);
	}
	return join(git, ending, bytes_text(""), ret);
}

/* A linked work tree uses the settings of its main repository. */
static struct bytes find_common_dir(struct gitwork *git, struct bytes git_dir)
{
	return has(git, git_dir, "commondir") ? parent_of(parent_of(git_dir)) : git_dir;
}

/* Append the ref that HEAD names in the newest reftable that has it. */
static bool read_reftables(struct gitwork *git, struct bytes git_dir, struct wr *to)
{
	enum reftable_head head = REFTABLE_NO_HEAD;
	auto_wr names = {};

	(void)gitwork_read(git, git_dir, "reftable/tables.list", &names);
	for (size_t end = names.len; end && head == REFTABLE_NO_HEAD;) {
		const uint8_t *newline = memrchr(names.at, '\n', end - 1);
		const size_t start = newline ? (size_t)(newline + 1 - names.at) : 0;
		const struct bytes name = {names.at + start, end - 1 - start};
		auto_wr path = {}, table = {};
		struct bytes target;

		if (!join(git, bytes_text("reftable"), name, &path) ||
		    !gitwork_read(git, git_dir, (const char *)path.at, &table))
			break;
		head = reftable_find_head(wr_view(&table), &target);
		if (head == REFTABLE_SYMBOLIC)
			wr_bytes(to, target);
		end = start;
	}
	if (head == REFTABLE_SYMBOLIC || head == REFTABLE_DETACHED)
		return true;
	git->has_failed = true;
	return false;
}

bool gitwork_read_head(struct gitwork *git, struct bytes git_dir, struct wr *to)
{
	auto_wr buffer = {};
	struct bytes line = read_line(git, git_dir, "HEAD", &buffer);

	if (bytes_equal(line, bytes_text("ref: refs/heads/.invalid")))
		return read_reftables(git, git_dir, to);
	if (take_prefix(&line, "ref: ")) {
		wr_bytes(to, line);
		return true;
	}
	return line.len > 0;
}

/* ---- the index ---- */

bool gitwork_each_tracked(struct gitwork *git, struct bytes git_dir, gitindex_visit *visit,
			  void *arg)
{
	char name[sizeof(SHARED_INDEX_PREFIX) + 2 * (size_t)GITINDEX_ID_MAX] = SHARED_INDEX_PREFIX;
	auto_wr text = {}, shared_text = {};
	struct gitindex index, shared;

	if (!gitwork_read(git, git_dir, "index", &text) || !gitindex_parse(wr_view(&text), &index))
		return false;
	if (!index.shared_id.len)
		return gitindex_each_entry(&index, nullptr, visit, arg);
	ids_hex(index.shared_id, name + strlen(SHARED_INDEX_PREFIX));
	if (gitwork_read(git, git_dir, name, &shared_text) &&
	    gitindex_parse(wr_view(&shared_text), &shared))
		return gitindex_each_entry(&index, &shared, visit, arg);
	git->has_failed =
		true; /* The shared part may still arrive, while the index stays the same. */
	return false;
}

struct collection {
	struct gitwork *git;
	struct map *paths;
};

static void collect_path(void *collection, const struct gitindex_entry *entry)
{
	struct collection *c = collection;

	(void)store(c->git, &c->paths, entry->path, bytes_text(""));
}

/* Return the paths that a repository tracks, or NULL if there are none. */
static const struct map *load_index(struct gitwork *git, struct bytes git_dir)
{
	const struct gitwork_entry file = gitwork_find(git, git_dir, "index");
	struct index old = {}, now = {.version = {file.id, file.version}};
	struct collection found = {.git = git};
	const bool had_failed = git->has_failed;
	struct bytes value;

	if (is_cached(git->indexes, git_dir, &value)) {
		old = index_in(value);
		if (bytes_equal(key_of(&old.version), key_of(&now.version)))
			return old.paths;
	}
	git->has_failed = false;
	(void)gitwork_each_tracked(git, git_dir, collect_path, &found);
	now.paths = found.paths;
	value = (struct bytes){(const uint8_t *)&now, sizeof(now)};
	if (git->has_failed || !store(git, &git->indexes, git_dir, value)) {
		map_free(now.paths);
		return nullptr;
	}
	git->has_failed = had_failed;
	map_free(old.paths);
	return now.paths;
}

bool gitwork_tracks(struct gitwork *git, struct bytes path)
{
	auto_wr git_dir = {}, below = {};
	struct bytes top, next, unused;

	if (!gitwork_find_top(git, parent_of(path), &top) ||
	    !gitwork_find_git_dir(git, top, &git_dir))
		return false;
	const struct map *paths = load_index(git, wr_view(&git_dir));
	const struct bytes relative = text_after(path, offset_after(top));

	if (!paths)
		return false;
	if (map_get(paths, relative, &unused))
		return true;
	wr_bytes(&below, relative);
	wr_u8(&below, '/');
	git->has_failed |= below.bad;
	return !below.bad && map_next(paths, wr_view(&below), false, &next, &unused) &&
	       bytes_prefix(next, wr_view(&below));
}

/* ---- ignore rules ---- */

struct ignore *gitwork_parse_rules(struct gitwork *git, struct bytes key, struct bytes text)
{
	struct bytes value;

	if (is_cached(git->lists, key, &value))
		return list_in(value);
	struct ignore *list = ignore_parse(text);

	value = (struct bytes){(const uint8_t *)&list, sizeof(void *)};
	if (list && store(git, &git->lists, key, value))
		return list;
	ignore_free(list);
	git->has_failed = true;
	return nullptr;
}

static struct ignore *load_list(struct gitwork *git, struct bytes dir, const char *path)
{
	const struct gitwork_entry file = gitwork_find(git, dir, path);
	const struct version version = {file.id, file.version};
	struct bytes value;
	auto_wr text = {};

	if (file.type != GITWORK_FILE)
		return nullptr;
	/* The parser drops the last rules, which git obeys. */
	git->has_failed |= file.size > IGNORE_BYTES_MAX && strcmp(path, IGNORE_FILE_NAME) != 0;
	if (is_cached(git->lists, key_of(&version), &value))
		return list_in(value);
	if (!gitwork_read(git, dir, path, &text))
		return nullptr;
	return gitwork_parse_rules(git, key_of(&version), wr_view(&text));
}

bool gitwork_find_excludes(struct gitwork *git, struct bytes top, struct wr *ret)
{
	auto_wr git_dir = {}, text = {}, found = {};
	struct bytes value;

	if (!git->files.find_excludes || !gitwork_find_git_dir(git, top, &git_dir))
		return false;
	const struct bytes common_dir = find_common_dir(git, wr_view(&git_dir));
	const struct gitwork_entry config = gitwork_find(git, common_dir, "config");
	const struct version version = {config.id, config.version};

	if (!is_cached(git->excludes, key_of(&version), &value)) {
		if (!gitwork_read(git, common_dir, "config", &text) || !text.len)
			return false;
		if (!git->files.find_excludes(wr_view(&text), &found)) {
			git->has_failed = true;
			return false;
		}
		value = found.len ? wr_view(&found) : bytes_text("");
		(void)store(git, &git->excludes, key_of(&version), value);
	}
	return value.len && resolve(git, top, value, ret);
}

static void add_layer(struct gitwork_rules *rules, struct ignore *list, struct bytes dir)
{
	rules->layers[rules->count++] = (struct ignore_layer){list, offset_after(dir)};
}

/* Add the lists that apply to a whole work tree.  git would use only one of the first two.  The
 * repository's file comes first, so that it can only add to the global rules. */
static void add_excludes(struct gitwork *git, struct bytes top, struct gitwork_rules *rules)
{
	auto_wr own = {}, git_dir = {};

	if (gitwork_find_excludes(git, top, &own))
		add_layer(rules, load_list(git, wr_view(&own), ""), top);
	if (has(git, top, DOT_GIT))
		add_layer(rules, git->global, top);
	if (gitwork_find_git_dir(git, top, &git_dir))
		add_layer(rules,
			  load_list(git, find_common_dir(git, wr_view(&git_dir)), "info/exclude"),
			  top);
	assert(rules->count <= EXCLUDE_LAYERS);
}

struct gitwork_rules gitwork_load_rules(struct gitwork *git, struct bytes path, struct bytes from,
					const char *name)
{
	struct gitwork_rules rules = {.skip = offset_after(from)};
	size_t depth = 1;

	assert(from.at == path.at && from.len < path.len);
	for (size_t i = 0; i < path.len; i++) {
		depth += path.at[i] == '/';
		wr_u8(&rules.names, path.at[i] == '/' ? 0 : path.at[i]);
	}
	wr_u8(&rules.names, 0);
	if (!rules.names.bad)
		rules.layers = calloc(depth + EXCLUDE_LAYERS, sizeof(*rules.layers));
	if (!rules.layers) {
		git->has_failed = true;
		return rules;
	}
	if (strcmp(name, GITWORK_IGNORE_NAME) == 0)
		add_excludes(git, from, &rules);
	rules.first_file = rules.count;
	for (struct bytes dir = from; dir.len < path.len;) {
		const size_t next = offset_after(dir);

		add_layer(&rules, load_list(git, dir, name), dir);
		dir.len = next + strlen((const char *)rules.names.at + next);
	}
	return rules;
}

void gitwork_rules_fini(struct gitwork_rules *rules)
{
	free(rules->layers);
	wr_fini(&rules->names);
}

bool gitwork_match(const struct gitwork_rules *rules, bool is_dir, struct ignore_match *ret)
{
	const struct ignore_layers layers = {rules->layers, rules->count};

	return layers.count &&
	       ignore_match_after(layers, wr_view(&rules->names), rules->skip, is_dir, ret);
}
