// SPDX-License-Identifier: MIT
/* exchange_git.c - see exchange_git.h */
#include "exchange/exchange_git.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "exchange/exchange_kept.h"
#include "replica/special/builddir.h"
#include "replica/special/repo.h"

struct exchange_git {
	struct exchange_files files;
	struct exchange_base *base;
	char *top, *mount;
	struct gitwork work; /* It borrows mount. */
};

static bool on_find(void *exchange_git, struct bytes path, struct gitwork_entry *ret)
{
	static const enum gitwork_type types[] = {[EXCHANGE_ABSENT] = GITWORK_ABSENT,
						  [EXCHANGE_FILE] = GITWORK_FILE,
						  [EXCHANGE_DIR] = GITWORK_DIR,
						  [EXCHANGE_LINK] = GITWORK_OTHER,
						  [EXCHANGE_OTHER] = GITWORK_OTHER};
	const struct exchange_git *git = exchange_git;
	struct exchange_entry e = {};

	if (!git->files.find(git->files.arg, path, &e))
		return false;
	*ret = (struct gitwork_entry){types[e.type], e.id, e.version, e.size};
	return true;
}

static bool on_read(void *exchange_git, struct bytes path, struct wr *to)
{
	const struct exchange_git *git = exchange_git;
	struct exchange_entry file = {};

	if (!git->files.find(git->files.arg, path, &file) || exchange_tree_is_unsaved(&file))
		return false;
	return git->files.read(git->files.arg, path, &file, to);
}

struct exchange_git *exchange_git_new(struct exchange_files files, struct exchange_base *base)
{
	struct exchange_git *git = exchange_tree_need(malloc(sizeof(*git)));

	*git = (struct exchange_git){.files = files,
				     .base = base,
				     .top = exchange_tree_need(strdup("")),
				     .mount = exchange_tree_need(strdup("")),
				     .work.files = {git, on_find, on_read, files.find_excludes}};
	return git;
}

void exchange_git_free(struct exchange_git *git)
{
	if (!git)
		return;
	gitwork_clear(&git->work);
	ignore_free(git->work.global);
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
	ignore_free(git->work.global);
	git->work.global = exchange_tree_need(ignore_parse(rules));
}

bool exchange_git_set_mount(struct exchange_git *git, const char *mount)
{
	if (strcmp(git->mount, mount) == 0)
		return false;
	free(git->mount);
	git->work.mount = git->mount = exchange_tree_need(strdup(mount));
	return true;
}

/* Begin a question about a path in the shared directory.  The caller frees the full path. */
static char *begin(struct exchange_git *git, struct bytes path)
{
	gitwork_begin(&git->work);
	return exchange_tree_join(bytes_text(git->top), path);
}

/* ---- work trees ---- */

enum exchange_answer exchange_git_branch(struct exchange_git *git, struct bytes dir, struct wr *to)
{
	const struct bytes prefix = bytes_text("refs/heads/");
	auto_free char *full = begin(git, dir);
	auto_wr git_dir = {}, ref = {};
	struct bytes work_tree;
	const bool has_head = gitwork_find_top(&git->work, bytes_text(full), &work_tree) &&
			      gitwork_find_git_dir(&git->work, work_tree, &git_dir) &&
			      gitwork_read_head(&git->work, wr_view(&git_dir), &ref);

	if (git->work.has_failed || ref.bad)
		return EXCHANGE_UNKNOWN;
	if (!has_head)
		return EXCHANGE_NO;
	const bool has_branch = ref.len > prefix.len && bytes_prefix(wr_view(&ref), prefix);

	wr_bytes(to, has_branch ? text_after(wr_view(&ref), prefix.len) : bytes_text("HEAD"));
	return EXCHANGE_YES;
}

struct asked_dir {
	struct exchange_git *git;
	struct bytes path;
};

static bool has_name(const void *asked_dir, const char *name)
{
	const struct asked_dir *dir = asked_dir;

	return gitwork_find(&dir->git->work, dir->path, name).type != GITWORK_ABSENT;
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

/* ---- the rules that a guest has replaced ---- */

/* dir is a path in the folder: at, below or above the shared directory. */
static struct exchange_kept_dir find_kept_dir(struct exchange_git *git, struct bytes dir)
{
	struct exchange_kept_dir found = {.id = gitwork_find(&git->work, dir, "").id};
	const size_t top_len = strlen(git->top);

	if (dir.len < top_len)
		return found;
	found.has_path = true;
	found.path = text_after(dir, top_len + (top_len && dir.len > top_len));
	return found;
}

bool exchange_git_keep_rules(struct exchange_git *git, struct bytes dir)
{
	auto_free char *full = begin(git, dir);
	auto_wr text = {};

	(void)gitwork_read(&git->work, bytes_text(full), GITWORK_IGNORE_NAME, &text);
	if (git->work.has_failed)
		return false;
	text.len = MIN(text.len, (size_t)IGNORE_BYTES_MAX + 1);
	if (!text.len)
		wr_u8(&text, '\n');
	const struct exchange_kept_dir kept = find_kept_dir(git, bytes_text(full));

	exchange_kept_add(git->base, kept, wr_view(&text));
	return git->files.keep(git->files.arg, kept.id, wr_view(&text));
}

void exchange_git_adopt_rules(struct exchange_git *git, struct inode_id dir, struct bytes rules)
{
	exchange_kept_add(git->base, (struct exchange_kept_dir){.id = dir}, rules);
}

/* ---- matching ---- */

struct alternative { /* a text of a .gitignore that the guest has touched */
	struct ignore_layer *layer;
	struct ignore *list;
};

static void add_alternative(struct ignore_layer *layer, struct ignore *list, struct wr *to)
{
	wr_raw(to, &(struct alternative){layer, list}, sizeof(struct alternative));
}

struct touched {
	struct exchange_git *git;
	struct ignore_layer *layer;
	struct wr *alternatives;
};

static void add_kept(void *touched, struct bytes key, struct bytes text)
{
	const struct touched *t = touched;

	add_alternative(t->layer, gitwork_parse_rules(&t->git->work, key, text), t->alternatives);
}

/* If the guest has touched a directory's .gitignore, empty its layer, and append each text that the
 * file ever had to an array of struct alternative. */
static void take_touched(struct exchange_git *git, struct bytes dir, struct ignore_layer *layer,
			 struct wr *to)
{
	const size_t before = to->len;

	exchange_kept_each(git->base, find_kept_dir(git, dir), add_kept,
			   &(struct touched){git, layer, to});
	if (to->len == before)
		return;
	add_alternative(layer, layer->list, to);
	layer->list = nullptr;
}

static bool any_match(const struct gitwork_rules *rules, bool is_dir, struct bytes alternatives)
{
	struct ignore_match unused;
	struct alternative other;

	if (gitwork_match(rules, is_dir, &unused))
		return true;
	for (size_t at = 0; at < alternatives.len; at += sizeof(other)) {
		memcpy(&other, alternatives.at + at, sizeof(other));
		other.layer->list = other.list;
		if (gitwork_match(rules, is_dir, &unused))
			return true;
		other.layer->list = nullptr;
	}
	return false;
}

/* Match a path by the rule files of one name at and below a directory that is a part of the path.
 */
static bool matches(struct exchange_git *git, struct bytes path, bool is_dir, struct bytes from,
		    const char *name)
{
	auto_gitwork_rules rules = gitwork_load_rules(&git->work, path, from, name);
	const bool may_be_touched = strcmp(name, GITWORK_IGNORE_NAME) == 0;
	auto_wr alternatives = {};

	for (uint32_t k = rules.first_file; may_be_touched && k < rules.count; k++) {
		struct ignore_layer *layer = &rules.layers[k];
		const struct bytes dir = {path.at, layer->dir_len ? layer->dir_len - 1 : 0};

		take_touched(git, dir, layer, &alternatives);
	}
	git->work.has_failed |= alternatives.bad;
	return any_match(&rules, is_dir, wr_view(&alternatives));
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
	auto_wr excludes = {};

	assert(path.len);
	if (!gitwork_find_top(&git->work, exchange_tree_parent(whole), &work_tree))
		work_tree = (struct bytes){whole.at, strlen(git->top)};
	const bool is_match = is_ignored_from(git, whole, is_dir, work_tree, GITWORK_IGNORE_NAME) ||
			      is_ignored_from(git, whole, is_dir, root, IGNORE_FILE_NAME);
	const bool is_ignored = is_match && !gitwork_tracks(&git->work, whole);
	const bool has_excludes = gitwork_find_excludes(&git->work, work_tree, &excludes);

	if (git->work.has_failed)
		return EXCHANGE_UNKNOWN;
	/* Otherwise the guest could edit it. */
	if (has_excludes && bytes_equal(wr_view(&excludes), whole))
		return EXCHANGE_YES;
	return is_ignored ? EXCHANGE_YES : EXCHANGE_NO;
}

/* ---- moves ---- */

/* Return the names of the rules' path from a layer's directory on.  They are empty if no rule file
 * of that directory applies to the path.  The layer belongs to other. */
static struct bytes names_for(const struct gitwork_rules *rules, const struct gitwork_rules *other,
			      const struct ignore_layer *layer)
{
	const struct bytes names = wr_view(&rules->names);

	if (layer->dir_len < rules->skip || layer->dir_len >= names.len)
		return bytes_text("");
	if (memcmp(names.at, other->names.at, layer->dir_len) != 0)
		return bytes_text("");
	return text_after(names, layer->dir_len);
}

struct move_rules { /* the rule files of one name above the two paths of a directory */
	struct gitwork_rules from, to;
	bool may_be_touched;
};

/* Examine the layers above one of the two paths, with each text that their files ever had. */
static bool layers_survive(struct exchange_git *git, const struct move_rules *move,
			   const struct gitwork_rules *own, struct bytes path)
{
	auto_wr texts = {};
	struct alternative text;

	for (uint32_t k = 0; k < own->count; k++) {
		struct ignore_layer *layer = &own->layers[k];
		const struct bytes dir = {path.at, layer->dir_len ? layer->dir_len - 1 : 0};

		if (move->may_be_touched && k >= own->first_file)
			take_touched(git, dir, layer, &texts);
		add_alternative(layer, layer->list, &texts);
	}
	git->work.has_failed |= texts.bad;
	for (size_t at = 0; !git->work.has_failed && at < texts.len; at += sizeof(text)) {
		memcpy(&text, texts.at + at, sizeof(text));
		if (!ignore_survives_move(text.list, names_for(&move->from, own, text.layer),
					  names_for(&move->to, own, text.layer)))
			return false;
	}
	return true;
}

struct move_end {
	struct bytes path; /* in the folder */
	struct bytes top; /* where its rule files begin; a prefix of path */
};

static bool rules_survive(struct exchange_git *git, struct move_end from, struct move_end to,
			  const char *name)
{
	struct move_rules move = {gitwork_load_rules(&git->work, from.path, from.top, name),
				  gitwork_load_rules(&git->work, to.path, to.top, name),
				  strcmp(name, GITWORK_IGNORE_NAME) == 0};
	const bool survive = layers_survive(git, &move, &move.from, from.path) &&
			     layers_survive(git, &move, &move.to, to.path);

	gitwork_rules_fini(&move.from);
	gitwork_rules_fini(&move.to);
	return survive;
}

/* Returns false if the path is in no work tree. */
static bool find_rules_top(struct exchange_git *git, struct move_end *end)
{
	if (gitwork_find_top(&git->work, exchange_tree_parent(end->path), &end->top))
		return true;
	end->top = (struct bytes){end->path.at, strlen(git->top)};
	return false;
}

static bool keeps_rules(struct exchange_git *git, struct move_end from, struct move_end to)
{
	const bool was_in_work_tree = find_rules_top(git, &from);
	auto_wr excludes = {};

	(void)find_rules_top(git, &to);
	if (was_in_work_tree && !bytes_equal(from.top, to.top))
		return false;
	if (gitwork_find_excludes(&git->work, from.top, &excludes) &&
	    exchange_tree_is_below(wr_view(&excludes), from.path))
		return false;
	if (!rules_survive(git, from, to, GITWORK_IGNORE_NAME))
		return false;
	from.top.len = to.top.len = 0;
	return rules_survive(git, from, to, IGNORE_FILE_NAME);
}

enum exchange_answer exchange_git_keeps_rules(struct exchange_git *git, struct bytes from,
					      struct bytes to)
{
	auto_free char *old = begin(git, from);
	auto_free char *new = begin(git, to);
	const bool keeps = keeps_rules(git, (struct move_end){.path = bytes_text(old)},
				       (struct move_end){.path = bytes_text(new)});

	if (git->work.has_failed)
		return EXCHANGE_UNKNOWN;
	return keeps ? EXCHANGE_YES : EXCHANGE_NO;
}
