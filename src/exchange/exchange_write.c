// SPDX-License-Identifier: MIT
/* exchange_write.c - see exchange_write.h */
#include "exchange/exchange_write.h"
#include "base/cleanup.h"
#include "codec/hlc.h"
#include "os/clock.h"
#include "os/path_field.h"
#include "replica/tree/names.h"

#define REFUSAL_STEM "undone rename"

struct job {
	struct exchange_folder *from, *to;
	const char *guest;
	struct exchange_action *action;
	char *why;
};

/* Return the parameters for a change of an existing entry. */
static json_t *request_for(const struct exchange_folder *f, struct bytes path,
			   const struct exchange_entry *e)
{
	json_t *o = exchange_folder_request(f, path);

	assert(e->stamp[0]);
	field_set_text(o, "stamp", e->stamp);
	if (e->type == EXCHANGE_FILE)
		field_set(o, "version", exchange_daemon_id(e->version.inc, e->version.op));
	return o;
}

bool exchange_write_defers_flush(const struct exchange_action *action)
{
	return action->verb == EXCHANGE_CREATE && action->to == EXCHANGE_THEIRS;
}

/* Return the parameters for a new entry. */
static json_t *request_new(const struct job *j)
{
	json_t *o = exchange_folder_request(j->to, j->action->path);

	field_set_flag(o, "no_flush", exchange_write_defers_flush(j->action));
	return o;
}

/* The members' history names the guest as the author of his changes. */
static json_t *with_author(const struct job *j, json_t *parameters)
{
	if (j->action->to == EXCHANGE_OURS)
		field_set_text(parameters, "via", j->guest);
	return parameters;
}

static json_t *ask(const struct job *j, const char *method, json_t *take_parameters)
{
	return exchange_daemon_ask(j->to->daemon, method, with_author(j, take_parameters), j->why);
}

static json_t *mark_conflict(const struct job *j, struct bytes path)
{
	json_t *o = exchange_folder_request(j->to, path);

	field_set_flag(o, "conflict", true);
	return ask(j, "set_attributes", o);
}

static json_t *copy_file(const struct job *j)
{
	struct exchange_action *a = j->action;
	const bool replaces = a->verb == EXCHANGE_REPLACE;
	json_t *o = replaces ? request_for(j->to, a->path, &a->target) : request_new(j);

	/* Any member may have built the old contents after his edit, and make would then skip it.
	 */
	if (replaces && a->to == EXCHANGE_OURS &&
	    exchange_git_is_project(j->to->queue->trees.git, exchange_tree_parent(a->path)))
		a->source.mtime_ns = MAX(a->source.mtime_ns, (clock_wall_ms() + 1) * 1'000'000);
	field_set_flag(o, "replace", replaces);
	field_set_flag(o, "continues", a->continues);
	field_set_number(o, "mode", a->source.mode);
	field_set_signed(o, "mtime_ns", a->source.mtime_ns);
	if (replaces)
		exchange_daemon_offer_ranges(j->to->daemon,
					     (struct exchange_file){j->from->name, &a->source},
					     &a->earlier, o);
	return exchange_daemon_copy(j->to->daemon,
				    (struct exchange_file){j->from->name, &a->source},
				    with_author(j, o), j->why);
}

static bool read_link(const void *job, enum exchange_side side, struct bytes path, struct wr *to)
{
	const struct job *j = job;
	struct exchange_folder *f = j->to->side == side ? j->to : j->from;
	const struct exchange_entry link = exchange_tree_get(f->queue->trees.side[side], path);

	return exchange_folder_read_link(f, path, &link, to);
}

/* Her programs would follow his link to a private file, or through a link of hers to the outside.
 * The trees lack the targets, so the plan is told that the link leads out. */
static bool may_link(const struct job *j, struct bytes target)
{
	const struct exchange_action *a = j->action;
	struct exchange_trees *t = &j->to->queue->trees;
	struct exchange_entry link = a->source;

	if (a->to != EXCHANGE_OURS)
		return true;
	const enum exchange_privacy why = exchange_private_judge_target(
		t, a->path, target, (struct exchange_links){j, read_link});

	if (why == EXCHANGE_PUBLIC)
		return true;
	link.climb = EXCHANGE_CLIMB_ANY;
	if (why != EXCHANGE_UNDECIDED)
		exchange_tree_put(t->side[EXCHANGE_THEIRS], a->path, &link);
	(void)snprintf(j->why, EXCHANGE_WHY, "the link may lead to a file that does not cross");
	return false;
}

static json_t *make_link(const struct job *j)
{
	auto_wr target = {};

	if (!exchange_folder_read_link(j->from, j->action->path, &j->action->source, &target)) {
		(void)snprintf(j->why, EXCHANGE_WHY, "the link has changed");
		return nullptr;
	}
	if (!may_link(j, wr_view(&target)))
		return nullptr;
	auto_free char *text = exchange_tree_join(wr_view(&target), bytes_text(""));

	return ask(j, "symlink", path_field_put(request_new(j), "target", text));
}

static json_t *create(const struct job *j)
{
	const struct exchange_action *a = j->action;

	if (a->source.type == EXCHANGE_FILE)
		return copy_file(j);
	if (a->source.type == EXCHANGE_LINK)
		return make_link(j);
	assert(a->source.type == EXCHANGE_DIR);
	json_t *o = request_new(j);

	field_set_number(o, "mode", a->source.mode);
	return ask(j, "mkdir", o);
}

static json_t *set_attributes(const struct job *j)
{
	const struct exchange_action *a = j->action;
	json_t *o = request_for(j->to, a->path, &a->target);

	if (a->source.mode != a->target.mode)
		field_set_number(o, "mode", a->source.mode);
	if (a->source.mtime_ns != a->target.mtime_ns)
		field_set_signed(o, "mtime_ns", a->source.mtime_ns);
	return ask(j, "set_attributes", o);
}

static json_t *move(const struct job *j, const struct exchange_entry *entry, struct bytes from,
		    struct bytes to)
{
	json_t *o = request_for(j->to, from, entry);

	exchange_folder_put_path(j->to, o, "to", to);
	return ask(j, "rename", o);
}

/* After a kill between the two requests, the file has its latest contents and its old name. */
static json_t *follow(const struct job *j)
{
	const struct exchange_action *a = j->action;
	json_auto_t *removal = ask(j, "delete", request_for(j->to, a->path, &a->target));

	return removal ? move(j, &a->source, a->from, a->path) : nullptr;
}

/* Return a conflict name for a path that neither side has.  The caller frees it. */
static char *find_conflict_path(const struct job *j, struct bytes original)
{
	struct map *const *trees = j->to->queue->trees.side;
	uint8_t name[NAME_BYTES_MAX];

	for (int64_t ms = clock_wall_ms();; ms += 1000) {
		const size_t len = names_conflict(exchange_tree_name(original), hlc_from_ms(ms),
						  j->guest, name);
		char *path = exchange_tree_join(exchange_tree_parent(original),
						(struct bytes){name, len});

		if (!exchange_tree_get(trees[EXCHANGE_OURS], bytes_text(path)).type &&
		    !exchange_tree_get(trees[EXCHANGE_THEIRS], bytes_text(path)).type)
			return path;
		free(path);
	}
}

static json_t *move_aside(const struct job *j)
{
	const struct exchange_action *a = j->action;
	auto_free char *path = find_conflict_path(j, a->path);
	json_t *answer = move(j, &a->target, a->path, bytes_text(path));

	/* The rename has shown that the file is saved.  After a kill between the two requests, the
	 * name still says what the file is. */
	if (answer && a->target.type == EXCHANGE_FILE)
		json_decref(mark_conflict(j, bytes_text(path)));
	return answer;
}

/* Compare an entry in the top directory of his folder with the text of a refusal. */
static enum exchange_answer is_refusal(const struct job *j, struct bytes name, struct bytes text)
{
	const struct exchange_entry e =
		exchange_tree_get(j->to->queue->trees.side[j->to->side], name);
	auto_wr contents = {};

	if (e.type != EXCHANGE_FILE)
		return EXCHANGE_NO;
	if (memchr(name.at, '/', name.len)) /* It is in a directory that has a similar name. */
		return EXCHANGE_NO;
	if (!names_is_dated(name))
		return EXCHANGE_NO;
	if (exchange_tree_is_unsaved(&e)) {
		(void)snprintf(j->why, EXCHANGE_WHY, "the file is still being written");
		return EXCHANGE_UNKNOWN;
	}
	if (e.size != text.len)
		return EXCHANGE_NO;
	if (!exchange_daemon_read(j->to->daemon, (struct exchange_file){j->to->name, &e}, &contents,
				  j->why))
		return EXCHANGE_NO; /* A second file is better than none. */
	return bytes_equal(wr_view(&contents), text) ? EXCHANGE_YES : EXCHANGE_NO;
}

/* Write the file that explains a refusal, unless an interrupted attempt has done so.  Returns its
 * path, which the caller frees, or NULL. */
static char *write_refusal(const struct job *j, struct bytes text)
{
	const struct map *tree = j->to->queue->trees.side[j->to->side];
	struct bytes name = bytes_text(REFUSAL_STEM), unused;

	while (map_next(tree, name, true, &name, &unused) &&
	       bytes_prefix(name, bytes_text(REFUSAL_STEM))) {
		const enum exchange_answer answer = is_refusal(j, name, text);

		if (answer == EXCHANGE_UNKNOWN)
			return nullptr;
		if (answer == EXCHANGE_YES)
			return exchange_tree_join(name, bytes_text(""));
	}
	char *path = find_conflict_path(j, bytes_text(REFUSAL_STEM ".txt"));
	json_t *o = exchange_folder_request(j->to, bytes_text(path));

	field_set_number(o, "mode", 0644);
	json_auto_t *answer = exchange_daemon_write(j->to->daemon, text, o, j->why);

	if (answer)
		return path;
	free(path);
	return nullptr;
}

/* Only a file can be listed as a conflict, so write one that explains the refusal.  It goes into
 * his folder, and crosses like any other copy.  The rename is undone only once it is listed. */
static json_t *explain_refusal(const struct job *j)
{
	static const char *const reasons[] = {
		[EXCHANGE_REFUSED_BY_MEMBER] = "a member's rename at the same time contradicts it",
		[EXCHANGE_REFUSED_BY_RULES] =
			"the members' ignore rules or repository need it there",
		[EXCHANGE_REFUSED_BY_RELEASE] =
			"a path that the members have released needs it there",
		[EXCHANGE_REFUSED_TO_SPLIT] =
			"it has files that stay with the members, and cannot move along",
		[EXCHANGE_REFUSED_AS_READER] = "the guest may only read",
	};
	const struct exchange_action *a = j->action;
	auto_free char *text = nullptr;

	if (asprintf(&text,
		     "%s has renamed \"%.*s\" to \"%.*s\".\npeerfs has undone that, because %s.\n"
		     "Nothing is lost, and a member can rename it. Remove this file when you have "
		     "read it.\n",
		     j->guest, (int)a->was.len, (const char *)a->was.at, (int)a->from.len,
		     (const char *)a->from.at, reasons[a->refusal]) < 0)
		(void)exchange_tree_need(nullptr);
	auto_free char *path = write_refusal(j, bytes_text(text));

	return path ? mark_conflict(j, bytes_text(path)) : nullptr;
}

/* Return true if a removal was waiting when a member accepted the guest's mass deletion. */
static bool is_accepted(const struct job *j)
{
	struct bytes pending;

	if (j->action->to != EXCHANGE_OURS)
		return false;
	if (!map_get(j->from->queue->pending, j->action->path, &pending))
		return false;
	return exchange_queue_pending(pending).since_usec <= j->from->accepted_usec;
}

/* The stamp of a directory alone matches only if it is empty. */
static json_t *remove_entry(const struct job *j)
{
	json_t *o = request_for(j->to, j->action->path, &j->action->target);

	field_set_flag(o, "intended", is_accepted(j)); /* The members are not asked twice. */
	return ask(j, "delete", o);
}

static json_t *run(const struct job *j)
{
	const struct exchange_action *a = j->action;

	if (a->verb == EXCHANGE_RENAME)
		return move(j, &a->target, a->from, a->path);
	if (a->verb == EXCHANGE_FOLLOW)
		return follow(j);
	if (a->verb == EXCHANGE_REFUSE)
		return explain_refusal(j);
	if (a->verb == EXCHANGE_CLASH)
		return move_aside(j);
	if (a->verb == EXCHANGE_SET)
		return set_attributes(j);
	if (a->verb == EXCHANGE_MARK)
		return mark_conflict(j, a->path);
	if (a->verb == EXCHANGE_REMOVE)
		return remove_entry(j);
	assert(a->verb == EXCHANGE_CREATE || a->verb == EXCHANGE_REPLACE);
	return create(j);
}

static json_t *probe(const struct job *j, struct bytes path, enum exchange_type type)
{
	json_t *o = exchange_folder_request(j->to, path);
	char unused[EXCHANGE_WHY];

	field_set_flag(o, "directory", type == EXCHANGE_DIR);
	return exchange_daemon_ask(j->to->daemon, "edit_probe", o, unused);
}

/* The trees do not show ignored files.  If they are the cause of a failure, tell the plan. */
static void note_ignored(const struct job *j)
{
	const struct exchange_action *a = j->action;
	const struct bytes changed = a->verb == EXCHANGE_RENAME ? a->from : a->path;
	struct map *const *trees = j->to->queue->trees.side;
	struct exchange_entry source = exchange_tree_get(trees[j->from->side], a->path);
	struct exchange_entry target = exchange_tree_get(trees[a->to], changed);

	if (source.type) {
		json_auto_t *answer = probe(j, a->path, source.type);

		source.is_ignored_there = field_flag(answer, "ignored");
		exchange_tree_put(trees[j->from->side], a->path, &source);
	}
	if (target.type == EXCHANGE_DIR) {
		json_auto_t *answer = probe(j, changed, target.type);

		target.holds_ignored = field_flag(answer, "holds_ignored");
		exchange_tree_put(trees[a->to], changed, &target);
	}
}

/* Return true if an entry that an action changes is being written. */
static bool lacks_stamp(const struct exchange_action *a)
{
	if (a->verb == EXCHANGE_FOLLOW && !a->source.stamp[0])
		return true;
	return a->target.type && !a->target.stamp[0];
}

bool exchange_write_action(struct exchange_folder folders[EXCHANGE_SIDES], const char *guest,
			   struct exchange_action *action, struct inode_id *ret_created,
			   char why[EXCHANGE_WHY])
{
	const struct job job = {&folders[exchange_tree_other(action->to)], &folders[action->to],
				guest, action, why};

	if (lacks_stamp(action)) {
		(void)snprintf(why, EXCHANGE_WHY, "a program has the file open for writing");
		return false;
	}
	json_auto_t *answer = run(&job);

	*ret_created = exchange_daemon_parse_id(field_text(answer, "id"));
	if (!answer)
		note_ignored(&job);
	return answer != nullptr;
}

bool exchange_write_notice(struct exchange_folder *theirs, struct bytes text)
{
	const struct bytes path = bytes_text(EXCHANGE_HELD_NOTICE);
	const struct exchange_entry old =
		exchange_tree_get(theirs->queue->trees.side[theirs->side], path);
	const struct exchange_file file = {theirs->name, &old};
	json_auto_t *answer = nullptr;
	char why[EXCHANGE_WHY];
	auto_wr present = {};

	if (old.type ? old.type != EXCHANGE_FILE : !text.len)
		return true;
	if (old.type && (!old.stamp[0] || exchange_tree_is_unsaved(&old)))
		return false;
	if (old.type && old.size == text.len &&
	    exchange_daemon_read(theirs->daemon, file, &present, why) &&
	    bytes_equal(wr_view(&present), text))
		return true;
	json_t *o =
		old.type ? request_for(theirs, path, &old) : exchange_folder_request(theirs, path);

	field_set_flag(o, "replace", true);
	field_set_number(o, "mode", 0444);
	answer = text.len ? exchange_daemon_write(theirs->daemon, text, o, why)
			  : exchange_daemon_ask(theirs->daemon, "delete", o, why);
	return answer != nullptr;
}
