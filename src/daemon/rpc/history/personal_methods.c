// SPDX-License-Identifier: MIT
/*
 * personal_methods.c - the control methods that list and open sealed copies
 *
 * The daemon chooses and decrypts a version, and the client writes it through the mount, like any
 * other program.  person/personal_history.c decides.
 */
#include "daemon/rpc/history/personal_methods.h"
#include "base/cleanup.h"
#include "daemon/rpc/candidates.h"
#include "daemon/rpc/contents/personal_check.h"
#include "daemon/rpc/history/personal_pending.h"
#include "daemon/rpc/history/personal_unlock.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "folder/jobs/sealed_attrs.h"
#include "fuse/union/unionfs_rules.h"
#include "replica/plans/past_path.h"

constexpr size_t ANSWER_BYTES_MAX = CTL_BYTES_MAX / 4; /* of the files in one answer */
constexpr size_t FILE_BYTES_MIN = 4096; /* that each is charged, for its path */
constexpr size_t PAPERS_MAX = 64;
constexpr size_t REMOVED_MAX = ANSWER_BYTES_MAX / FILE_BYTES_MIN; /* files in one answer */

#define auto_list __attribute__((cleanup(personal_list_fini))) struct personal_list

struct personal_entry personal_methods_examine(struct asked *a, const char *path)
{
	struct unionfs *files = folders_hold_files(a->d, loop_get(a->d->loop, a->folder->name));

	if (!files)
		return (struct personal_entry){};
	const struct personal_entry entry = unionfs_personal_examine(files, path);

	unionfs_rules_end(files);
	return entry;
}

static enum exits gather(struct asked *a, struct personal_list *l)
{
	const enum err e = personal_list_gather(l);

	return e ? folders_failed(&a->say, exits_of(e), "cannot read the sealed copies of %s: %s",
				  a->path, err_text(e))
		 : EXIT_DONE;
}

static bool is_present(const struct personal_entry *entry, const struct personal_item *item)
{
	return entry->is_ignored_file &&
	       bytes_equal(BYTES_OF(entry->contents.b), BYTES_OF(item->contents.b));
}

static bool is_same_save(const struct personal_item *a, const struct personal_item *b)
{
	if (a->version.time_ms != b->version.time_ms)
		return false;
	if (strcmp(a->path, b->path) != 0)
		return false;
	return bytes_equal(BYTES_OF(a->contents.b), BYTES_OF(b->contents.b));
}

/* Return the computer on which an item was saved.  A copy that was taken over has another writer,
 * and its original follows it in the list. */
static const struct device_id *author_of(const struct personal_list *l,
					 const struct personal_item *item)
{
	const struct personal_item *original = item;

	while (original + 1 < l->items + l->count && is_same_save(original + 1, item))
		original++;
	return original->version.standing >= PERSONAL_FORMER ? &original->version.writer
							     : &item->version.writer;
}

static void put_name(struct host *h, json_t *o, const char *key, const struct device_id *device)
{
	char name[MEMBER_NAME_MAX + 1];

	host_lock(h);
	node_display_name(host_node(h), device, name);
	host_unlock(h);
	tell_put(o, key, name);
}

static json_t *item_json(const struct personal_list *l, const struct personal_item *item)
{
	char id[2 * sizeof(item->version.writer.b) + 1];
	json_t *o = json_object();

	put_name(l->folder->host, o, "device", author_of(l, item));
	ids_hex(BYTES_OF(item->version.writer.b), id);
	field_set_text(o, "sealed_by", id);
	field_set_signed(o, "time_ms", item->version.time_ms);
	field_set_number(o, "size", item->size);
	field_set_flag(o, "former", item->version.standing >= PERSONAL_FORMER);
	return o;
}

/* ---- listing ---- */

/* Return true if an item repeats the previous one, because this computer has taken it over, or its
 * writer has sealed it again in another slot. */
static bool is_repeated(const struct personal_item *item)
{
	if (!is_same_save(item - 1, item))
		return false;
	return item->version.standing >= PERSONAL_FORMER ||
	       device_equal(&item[-1].version.writer, &item->version.writer);
}

static enum exits on_personal_versions(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	const struct personal_entry entry = personal_methods_examine(a, a->rest);
	auto_list l = {.folder = a->folder, .view = view, .path = a->rest};
	const enum exits x = gather(a, &l);

	if (x)
		return x;
	json_t *versions = json_array();
	bool has_current = false;

	for (size_t k = 0; k < l.count; k++) {
		const struct personal_item *item = &l.items[k];

		if (k && is_repeated(item))
			continue;
		json_t *o = item_json(&l, item);
		const bool is_current = !has_current && item->version.standing == PERSONAL_HERE &&
					is_present(&entry, item);

		field_set_flag(o, "current", is_current);
		has_current |= is_current;
		(void)json_array_append_new(versions, o);
	}
	a->result = json_pack("{s:o, s:b}", "versions", versions, "needs_paper", l.closed.len > 0);
	return EXIT_DONE;
}

/* Count the files whose copies nobody of the user's can open after this computer has left. */
static enum exits on_personal_last_reader(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	json_auto_t *readers = personal_check_readers(a->folder);
	auto_list l = {.folder = a->folder, .view = view, .path = "", .includes_below = true};
	const enum exits x = json_array_size(readers) ? EXIT_DONE : gather(a, &l);
	uint64_t count = 0;

	a->result = json_object();
	for (size_t k = 0; !x && k < l.count; k += personal_list_count_versions(&l, k))
		if (!l.items[k].version.has_moved && !count++)
			tell_put(a->result, "path", l.items[k].path);
	field_set_number(a->result, "count", count);
	return x;
}

/* ---- restoring ---- */

struct reading {
	struct asked *a;
	struct personal_list list;
	struct personal_wish wish;
	struct device_id from;
	struct sign_pair papers[PAPERS_MAX];
	size_t bytes; /* in the answer so far */
};

static enum exits read_papers(struct reading *r)
{
	const json_t *seeds = json_object_get(r->a->parameters, "papers");
	const size_t count = json_array_size(seeds);
	uint8_t seed[KEY_LEN];

	for (size_t k = 0; k < count; k++) {
		const char *text = json_string_value(json_array_get(seeds, k));

		if (k == PAPERS_MAX || !text || !ids_unhex(text, seed, sizeof(seed)))
			return method_lacks(r->a, "papers");
		sign_pair_init(&r->papers[k], seed);
		explicit_bzero(seed, sizeof(seed));
	}
	r->list.papers = (struct bytes){(const uint8_t *)r->papers, count * sizeof(r->papers[0])};
	r->wish.has_paper = count > 0;
	return EXIT_DONE;
}

struct signers {
	const struct node_member *members;
	uint32_t count;
	bool has_signed[MEMBERS_MAX];
};

static enum err note_signer(void *signers, const char *, struct bytes value)
{
	struct signers *s = signers;
	struct personal_copy copy;

	if (!personal_copy_peek(value, &copy))
		return ERR_OK;
	for (uint32_t k = 0; k < s->count; k++)
		s->has_signed[k] |= device_equal(&s->members[k].device, &copy.writer);
	return ERR_OK;
}

/* A new computer often has the name of the lost one, so only those with copies are considered. */
enum exits personal_methods_find_writer(struct asked *a, struct device_id *ret)
{
	const char *argument = method_text(a, "from");

	if (!argument)
		return method_lacks(a, "from");
	auto_free struct node_member *members = calloc(MEMBERS_MAX, sizeof(*members));
	auto_free struct candidates *candidates = calloc(1, sizeof(*candidates));
	struct signers signers = {.members = members};
	const struct candidate *chosen = nullptr;

	if (!members || !candidates)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	host_lock(a->folder->host);
	signers.count = node_members(host_node(a->folder->host), members, MEMBERS_MAX);
	host_unlock(a->folder->host);
	(void)!sealed_attrs_each_copy(a->folder->host, PERSONAL_COPY_PREFIX, note_signer, &signers);
	candidates->argument = argument;
	for (uint32_t k = 0; k < signers.count; k++)
		if (signers.has_signed[k])
			candidates_add(candidates, a->folder, &members[k], true);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	const enum exits x = candidates_choose(candidates, &chosen, &a->say);

	if (x)
		return x;
	if (!chosen)
		return folders_failed(&a->say, EXIT_NO_SUCH,
				      "cannot restore %s: no computer named \"%s\" has sealed a "
				      "personal file in \"%s\"",
				      a->path, argument, a->folder->name);
	*ret = chosen->member.device;
	return EXIT_DONE;
}

static enum exits read_from(struct reading *r)
{
	if (!method_text(r->a, "from"))
		return EXIT_DONE;
	const enum exits x = personal_methods_find_writer(r->a, &r->from);

	if (x)
		return x;
	r->list.from = r->wish.from = &r->from;
	/* R18: the user has given the paper in the recovery that asks about this computer. */
	r->wish.has_paper |= personal_pending_has(r->a->folder->host, &r->from);
	return EXIT_DONE;
}

static int64_t shared_until_ms(struct host *h, const char *path)
{
	struct past_entry entry;
	struct past_dir dir;
	struct bytes name;

	hosthistory_lock(h);
	struct view *v = node_view(host_node(h));
	const bool is_known = !past_path_parent(v, path, &dir, &name) &&
			      !past_lookup(v, &dir, name, PAST_NOW, &entry);

	hosthistory_unlock(h);
	if (!is_known)
		return 0;
	return entry.ended ? entry.until_ms : INT64_MAX;
}

/* Make a former computer's versions this one's, so that they need neither its name nor the paper
 * again.  After a failure, they can still be restored in the same way. */
static void take_over(struct reading *r, const struct personal_item *items, size_t count)
{
	struct personal_copy copy;
	auto_wr plain = {};

	for (const struct personal_item *item = items; item < items + count; item++) {
		const struct personal_version *v = &item->version;

		if (v->standing < PERSONAL_FORMER || v->has_moved)
			continue;
		if (personal_history_trusts(&r->wish, &v->writer, v->standing) &&
		    personal_list_open(&r->list, item, &plain, &copy))
			(void)!hostpersonal_take_over(r->a->folder->host, &copy);
	}
}

static json_t *chosen_json(struct reading *r, const struct personal_item *item,
			   const struct personal_entry *entry)
{
	struct personal_copy copy;
	auto_wr plain = {};

	if (!personal_list_open(&r->list, item, &plain, &copy))
		return json_pack("{s:s}", "refusal", "changed");
	json_t *o = item_json(&r->list, item);

	field_set(o, "contents", ctl_bytes(copy.contents));
	field_set_flag(o, "unchanged", is_present(entry, item));
	field_set_flag(o, "may_replace", entry->is_sealed || entry->is_empty);
	r->bytes += copy.contents.len;
	return o;
}

enum err personal_methods_choose(struct asked *a, const struct personal_item *items, size_t count,
				 struct personal_wish wish, struct personal_pick *ret)
{
	struct personal_version *versions = calloc(count, sizeof(*versions));
	size_t index = 0;

	if (!versions)
		return fail(ERR_NOMEM);
	ret->entry = personal_methods_examine(a, items->path);
	for (size_t k = 0; k < count; k++) {
		versions[k] = items[k].version;
		versions[k].is_present = is_present(&ret->entry, &items[k]);
	}
	wish.has_file = ret->entry.is_ignored_file && !ret->entry.is_empty;
	wish.shared_until_ms = shared_until_ms(a->folder->host, items->path);
	ret->choice = personal_history_choose(versions, count, &wish, &index);
	ret->item = ret->choice == PERSONAL_CHOSEN ? &items[index] : nullptr;
	free(versions);
	return ERR_OK;
}

static json_t *needs_from_json(const struct reading *r, const struct personal_item *items,
			       size_t count)
{
	size_t former = 0;

	while (former < count && items[former].version.standing != PERSONAL_FORMER)
		former++;
	assert(former < count);
	json_t *o = item_json(&r->list, &items[former]);

	field_set_text(o, "refusal", "needs_from");
	return o;
}

/* Choose among the items of one path.  Returns NULL if the path means a shared file. */
static json_t *choose(struct reading *r, const struct personal_item *items, size_t count)
{
	struct personal_pick pick;

	if (personal_methods_choose(r->a, items, count, r->wish, &pick))
		return json_pack("{s:s}", "refusal", "changed");
	if (pick.choice == PERSONAL_NO_COPY)
		return nullptr;
	if (pick.choice == PERSONAL_NO_VERSION)
		return json_pack("{s:s}", "refusal", "no_version");
	if (pick.choice == PERSONAL_WAS_REMOVED)
		return json_pack("{s:s}", "refusal", "removed");
	if (pick.choice == PERSONAL_NEEDS_FROM)
		return needs_from_json(r, items, count);
	assert(pick.item);
	json_t *o = chosen_json(r, pick.item, &pick.entry);

	if (field_flag(r->a->parameters, "take_over"))
		take_over(r, items, count);
	return o;
}

static enum exits read_files(struct reading *r)
{
	struct asked *a = r->a;
	const struct personal_list *l = &r->list;
	const char *after = method_path(a, "after");
	json_t *files = json_array();
	size_t k = 0;

	for (size_t count; k < l->count && r->bytes < ANSWER_BYTES_MAX; k += count) {
		count = personal_list_count_versions(l, k);
		if (after && strcmp(l->items[k].path, after) <= 0)
			continue;
		json_t *file = choose(r, &l->items[k], count);

		if (!file)
			continue;
		tell_put(file, "path", l->items[k].path);
		(void)json_array_append_new(files, file);
		r->bytes += FILE_BYTES_MIN;
	}
	a->result = json_pack("{s:o, s:b, s:b}", "files", files, "more", k < l->count,
			      "needs_paper", l->closed.len > 0);
	tell_put(a->result, "top", a->rest + strspn(a->rest, "/"));
	return EXIT_DONE;
}

static enum exits on_personal_read(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	auto_free struct reading *r = calloc(1, sizeof(*r));

	if (!r)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	r->a = a;
	r->wish.at_ms = (int64_t)field_number(a->parameters, "at_ms");
	r->wish.dir_removed_ms = (int64_t)field_number(a->parameters, "removed_ms");
	r->wish.is_part_of_dir = field_flag(a->parameters, "below");
	r->list = (struct personal_list){.folder = a->folder,
					 .view = view,
					 .path = a->rest,
					 .includes_below = r->wish.is_part_of_dir};
	(void)personal_methods_examine(a, a->rest); /* The last save may lack its copy. */
	enum exits x = read_papers(r);

	if (!x)
		x = read_from(r);
	if (!x)
		x = gather(a, &r->list);
	if (!x)
		x = read_files(r);
	personal_list_fini(&r->list);
	explicit_bzero(r->papers, sizeof(r->papers));
	return x;
}

/* List the removed files below a directory, each with the copy that "restore" would choose. */
static enum exits on_personal_removed(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	auto_list l = {.folder = a->folder, .view = view, .path = a->rest, .includes_below = true};
	const size_t top_len = strlen(a->rest + strspn(a->rest, "/"));
	const enum exits x = gather(a, &l);

	if (x)
		return x;
	json_t *files = json_array();
	size_t k = 0;

	for (size_t count; k < l.count && json_array_size(files) < REMOVED_MAX; k += count) {
		struct personal_pick pick;

		count = personal_list_count_versions(&l, k);
		if (personal_methods_choose(a, &l.items[k], count, (struct personal_wish){}, &pick))
			break;
		if (!pick.item || pick.entry.is_ignored_file)
			continue;
		if (!pick.item->version.removed_ms || pick.item->version.has_moved)
			continue;
		const char *below = pick.item->path + MIN(top_len, strlen(pick.item->path));
		json_t *file = item_json(&l, pick.item);

		tell_put(file, "name", below + strspn(below, "/"));
		put_name(a->folder->host, file, "by", &pick.item->version.writer);
		field_set_signed(file, "until_ms", pick.item->version.removed_ms);
		(void)json_array_append_new(files, file);
	}
	a->result = json_pack("{s:o, s:b}", "files", files, "more", k < l.count);
	return EXIT_DONE;
}

static enum err note_copy(void *has_copies, const char *, struct bytes)
{
	*(bool *)has_copies = true;
	return ERR_CANCELED;
}

/* Let papers open their copies in all folders.  Without papers, only say whether there are copies,
 * so that a client hands no secret over in vain. */
static enum exits on_personal_unlock(struct asked *a)
{
	struct reading *r = calloc(1, sizeof(*r));
	bool has_copies = false;
	struct folder *f;

	if (!r)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	r->a = a;
	const enum exits x = read_papers(r);

	for (uint32_t i = 0; !x && (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++) {
		(void)!sealed_attrs_each_copy(f->host, PERSONAL_COPY_PREFIX, note_copy,
					      &has_copies);
		map_free(personal_unlock_load(f->host, r->list.papers));
	}
	explicit_bzero(r->papers, sizeof(r->papers));
	free(r);
	if (!x)
		a->result = json_pack("{s:b}", "has_copies", has_copies);
	return x;
}

static enum exits on_personal_target(struct asked *a)
{
	a->result =
		json_pack("{s:b}", "ignored", personal_methods_examine(a, a->rest).is_ignored_name);
	return EXIT_DONE;
}

const struct method personal_methods[] = {
	{"personal_versions", BY_PATH | AT_ONCE, on_personal_versions, KEEPS_DATA},
	{"personal_read", BY_PATH | AT_ONCE, on_personal_read, KEEPS_DATA},
	{"personal_unlock", AT_ONCE, on_personal_unlock, KEEPS_DATA},
	{"personal_removed", BY_PATH | AT_ONCE, on_personal_removed, KEEPS_DATA},
	{"personal_target", BY_PATH | AT_ONCE, on_personal_target, KEEPS_DATA},
	{"personal_last_reader", BY_NAME | AT_ONCE, on_personal_last_reader, KEEPS_DATA},
	{},
};
