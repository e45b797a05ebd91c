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
#include "daemon/rpc/history/personal_list.h"
#include "daemon/rpc/history/personal_unlock.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "folder/jobs/sealed_attrs.h"
#include "fuse/union/unionfs_rules.h"
#include "person/colleagues.h"
#include "replica/plans/past_path.h"

constexpr size_t ANSWER_BYTES_MAX = CTL_BYTES_MAX / 4; /* of the files in one answer */
constexpr size_t FILE_BYTES_MIN = 4096; /* that each is charged, for its path */
constexpr size_t PAPERS_MAX = 64;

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

static json_t *item_json(struct asked *a, const struct personal_item *item)
{
	char name[MEMBER_NAME_MAX + 1];
	json_t *o = json_object();

	host_lock(a->folder->host);
	node_display_name(host_node(a->folder->host), &item->version.writer, name);
	host_unlock(a->folder->host);
	tell_put(o, "device", name);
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
	if (item[-1].version.time_ms != item->version.time_ms)
		return false;
	if (!bytes_equal(BYTES_OF(item[-1].contents.b), BYTES_OF(item->contents.b)))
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
		json_t *o = item_json(a, item);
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
static enum exits read_from(struct reading *r)
{
	struct asked *a = r->a;
	const char *argument = method_text(a, "from");

	if (!argument)
		return EXIT_DONE;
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
	r->from = chosen->member.device;
	r->list.from = r->wish.from = &r->from;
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
	json_t *o = item_json(r->a, item);

	field_set(o, "contents", ctl_bytes(copy.contents));
	field_set_flag(o, "unchanged", is_present(entry, item));
	field_set_flag(o, "may_replace", entry->is_sealed || entry->is_empty);
	r->bytes += copy.contents.len;
	return o;
}

/* Choose among the items of one path.  Returns NULL if the path means a shared file. */
static json_t *choose(struct reading *r, const struct personal_item *items, size_t count)
{
	const struct personal_entry entry = personal_methods_examine(r->a, items->path);
	auto_free struct personal_version *versions = calloc(count, sizeof(*versions));
	const struct personal_item *former = nullptr;
	size_t index = 0;

	if (!versions)
		return json_pack("{s:s}", "refusal", "changed");
	for (size_t k = 0; k < count; k++) {
		versions[k] = items[k].version;
		versions[k].is_present = is_present(&entry, &items[k]);
		if (!former && versions[k].standing == PERSONAL_FORMER)
			former = &items[k];
	}
	r->wish.has_file = entry.is_ignored_file && !entry.is_empty;
	r->wish.shared_until_ms = shared_until_ms(r->a->folder->host, items->path);
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
	const enum personal_choice choice =
		personal_history_choose(versions, count, &r->wish, &index);

	if (choice == PERSONAL_NO_COPY)
		return nullptr;
	if (choice == PERSONAL_NO_VERSION)
		return json_pack("{s:s}", "refusal", "no_version");
	if (choice == PERSONAL_WAS_REMOVED)
		return json_pack("{s:s}", "refusal", "removed");
	if (choice == PERSONAL_NEEDS_FROM) {
		assert(former);
		json_t *o = item_json(r->a, former);

		field_set_text(o, "refusal", "needs_from");
		return o;
	}
	json_t *o = chosen_json(r, &items[index], &entry);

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

struct opened {
	const struct membership *members;
	struct map *keys;
	int64_t *newest_ms; /* for each seat: the time of its last copy that a paper has opened, or
			       0 */
};

static enum err note_opened(void *opened, const char *, struct bytes value)
{
	const struct opened *o = opened;
	struct personal_copy copy;

	if (!personal_copy_peek(value, &copy) || !personal_unlock_find(o->keys, value))
		return ERR_OK;
	const struct membership_seat *seat = membership_seat(o->members, &copy.writer);

	if (!seat)
		return ERR_OK;
	int64_t *newest_ms = &o->newest_ms[seat - o->members->seats];

	*newest_ms = MAX(*newest_ms, copy.time_ms);
	return ERR_OK;
}

/* Remove and return the seat with the newest copy.  Returns NULL if none is left. */
static const struct membership_seat *take_newest(const struct opened *o)
{
	size_t best = 0;

	for (size_t k = 1; k < o->members->seats_count; k++)
		if (o->newest_ms[k] > o->newest_ms[best])
			best = k;
	if (!o->newest_ms[best])
		return nullptr;
	o->newest_ms[best] = 0;
	return &o->members->seats[best];
}

static json_t *writers_json(const struct mine *m, const struct opened *o)
{
	json_t *writers = json_array();

	for (const struct membership_seat *seat; (seat = take_newest(o));) {
		char id[2 * sizeof(seat->device.b) + 1];

		if (colleagues_is_labelled_foreign(&m->facts, &seat->device)) /* R28 */
			continue;
		ids_hex(BYTES_OF(seat->device.b), id);
		(void)json_array_append_new(
			writers,
			json_pack("{s:o, s:s}", "name", tell_text(seat->name), "device", id));
	}
	return writers;
}

/* List the computers whose copies a paper has opened here, and that may have been the user's. */
static enum exits on_personal_writers(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	struct opened o = {.members = view ? person_view_folder(view, a->folder->name) : nullptr};

	if (!o.members)
		return folders_failed(&a->say, EXIT_FAILED, "cannot read the members of \"%s\"",
				      a->folder->name);
	o.keys = personal_unlock_load(a->folder->host, (struct bytes){});
	o.newest_ms = calloc(o.members->seats_count + 1, sizeof(*o.newest_ms));
	const enum err e = o.keys && o.newest_ms
				   ? sealed_attrs_each_copy(a->folder->host, PERSONAL_COPY_PREFIX,
							    note_opened, &o)
				   : fail(ERR_NOMEM);

	if (!e)
		a->result = json_pack("{s:o}", "writers", writers_json(view->mine, &o));
	map_free(o.keys);
	free(o.newest_ms);
	if (e)
		return folders_failed(&a->say, exits_of(e),
				      "cannot read the sealed copies of \"%s\": %s",
				      a->folder->name, err_text(e));
	return EXIT_DONE;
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
	{"personal_writers", BY_NAME | AT_ONCE, on_personal_writers, KEEPS_DATA},
	{"personal_target", BY_PATH | AT_ONCE, on_personal_target, KEEPS_DATA},
	{"personal_last_reader", BY_NAME | AT_ONCE, on_personal_last_reader, KEEPS_DATA},
	{},
};
