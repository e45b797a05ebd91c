// SPDX-License-Identifier: MIT
/*
 * paper_methods.c - the control methods for the user's paper, and the paper in "status"
 *
 * A paper that replaces one without its words has an OWNER record in each folder, and the user
 * trusts them all with one ID.  That ID is a hash of the key and of the records' author.  The key
 * alone would not do, because a stolen admin can name it in a record that keeps the thief a member.
 */
#include "daemon/rpc/offers/paper_methods.h"
#include "base/cleanup.h"
#include "daemon/rpc/history/personal_passing.h"
#include "daemon/rpc/members/owner_methods.h"
#include "daemon/rpc/offer_state.h"
#include "daemon/rpc/offers/offer_exchange.h"
#include "daemon/rpc/offers/own_paper.h"
#include "daemon/rpc/owner_status.h"
#include "daemon/rpc/paper_state.h"
#include "person/paper_need.h"
#include "replica/parts/peers/node_people.h"

#define TRUST_ID_BYTES 10

static void set_hex(json_t *object, const char *key, struct bytes id)
{
	char text[2 * HASH_LEN + 1];

	assert(id.len <= HASH_LEN);
	ids_hex(id, text);
	field_set_text(object, key, text);
}

static struct hash trust_id_of(const struct device_id *key, const struct device_id *author)
{
	struct hash id;

	hash_keyed(key->b, BYTES_OF(author->b), &id);
	return id;
}

static void set_trust_id(struct asked *a, const struct device_id *key)
{
	const struct hash id = trust_id_of(key, &a->d->device.pub);

	set_hex(a->result, "trust_id", (struct bytes){id.b, TRUST_ID_BYTES});
}

/* ---- describing ---- */

static json_t *paper_json(const struct own_paper_survey *s)
{
	char name[MEMBER_NAME_MAX + 1];
	json_t *o = json_object();

	member_sheet_name(&s->paper.key, name);
	field_set_text(o, "name", name);
	set_hex(o, "key", BYTES_OF(s->paper.key.b));
	if (s->paper.is_received) {
		field_set_text(o, "from", s->source_name[0] ? s->source_name : "a former computer");
		set_hex(o, "from_device", BYTES_OF(s->paper.source.b));
	}
	field_set_flag(o, "trusted", s->is_trusted);
	for (size_t k = 0; k < s->count; k++)
		if (s->folders[k].has_dropped_paper &&
		    paper_is_superseded(&s->paper, s->folders, s->count))
			field_set_text(o, "replaced_in", s->names[k]);
	return o;
}

/* Describe the key that would give personal files a reader.  Returns NULL if there is none. */
static json_t *key_to_confirm_json(const struct own_paper_survey *s)
{
	const struct device_id *key = paper_need_find_key(&s->paper, s->is_trusted, s->folders,
							  s->has_colleagues_key, s->count);
	char name[MEMBER_NAME_MAX + 1];

	if (!key)
		return nullptr;
	member_sheet_name(key, name);
	return json_pack("{s:s, s:b}", "name", name, "has_paper", s->paper.exists);
}

static void add_key_to_confirm(const struct own_paper_survey *s, const json_t *at_risk)
{
	for (size_t i = 0; i < json_array_size(at_risk); i++) {
		json_t *entry = json_array_get(at_risk, i);
		json_t *key =
			field_is(entry, "reason", "no_reader") ? key_to_confirm_json(s) : nullptr;

		if (key)
			field_set(entry, "key_to_confirm", key);
	}
}

static const char *verdict_of(const struct own_paper_survey *s, size_t index)
{
	return paper_verdict_name(paper_judge(&s->paper, &s->folders[index]));
}

static const char *need_of(const struct own_paper_survey *s, size_t index)
{
	return paper_need_name(paper_need_judge(&s->paper, s->folders, s->count, index));
}

static json_t *folder_json(const struct own_paper_survey *s, size_t index)
{
	const struct paper_folder *f = &s->folders[index];
	json_t *o = json_object();

	field_set_text(o, "name", s->names[index]);
	set_hex(o, "id", BYTES_OF(s->ids[index].b));
	field_set_text(o, "paper", verdict_of(s, index));
	field_set_text(o, "paper_need", need_of(s, index));
	field_set_flag(o, "admin", f->is_admin);
	field_set_flag(o, "has_paper", f->has_paper);
	field_set_flag(o, "other_people", f->has_other_people);
	if (f->has_owner_key)
		set_hex(o, "owner_key", BYTES_OF(f->owner_key.b));
	return o;
}

/* Give "paper_id" to the entries of "other_owner_keys" that describe this OWNER record. */
static void set_paper_id(const json_t *rivals, const struct owner_key *record)
{
	const struct hash id = trust_id_of(&record->key->device, &record->author->device);
	char text[2 * HASH_LEN + 1];

	ids_hex(BYTES_OF(record->record.b), text);
	for (size_t i = 0; i < json_array_size(rivals); i++)
		if (field_is(json_array_get(rivals, i), "id", text))
			set_hex(json_array_get(rivals, i), "paper_id",
				(struct bytes){id.b, TRUST_ID_BYTES});
}

static void set_paper_ids(struct daemon *d, const json_t *folder)
{
	const json_t *rivals = json_object_get(folder, "other_owner_keys");
	struct folder *f =
		json_array_size(rivals) ? loop_get(d->loop, field_text(folder, "name")) : NULL;
	struct owner_key each;

	if (!f)
		return;
	host_lock(f->host);
	const struct roster *r = node_people_roster(host_node(f->host));

	for (uint32_t cursor = 0; roster_owner_next_record(r, &cursor, &each);)
		if (each.key && each.author)
			set_paper_id(rivals, &each);
	host_unlock(f->host);
	loop_put(d->loop, f);
}

static bool has_paper_id(const json_t *folder, const char *id)
{
	const json_t *rivals = json_object_get(folder, "other_owner_keys");

	for (size_t i = 0; i < json_array_size(rivals); i++)
		if (field_is(json_array_get(rivals, i), "paper_id", id))
			return true;
	return false;
}

static size_t count_folders_with(const json_t *folders, const char *paper_id)
{
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(folders); i++)
		count += has_paper_id(json_array_get(folders, i), paper_id);
	return count;
}

/* A new owner key that one device has made in several folders is a paper.  Any other key keeps the
 * ID of its record, which is the one that its owner was shown. */
static void mark_new_papers(struct daemon *d, const json_t *folders)
{
	for (size_t i = 0; i < json_array_size(folders); i++)
		set_paper_ids(d, json_array_get(folders, i));
	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *rivals =
			json_object_get(json_array_get(folders, i), "other_owner_keys");

		for (size_t k = 0; k < json_array_size(rivals); k++) {
			json_t *rival = json_array_get(rivals, k);

			if (count_folders_with(folders, field_text(rival, "paper_id")) < 2)
				(void)json_object_del(rival, "paper_id");
		}
	}
}

void paper_methods_add_status(struct daemon *d, const struct person_view *view, json_t *status)
{
	auto_free struct own_paper_survey *s = own_paper_survey(d, view);
	json_t *folder;
	size_t i;

	mark_new_papers(d, json_object_get(status, "folders"));
	if (!s)
		return;
	if (s->paper.exists)
		field_set(status, "paper", paper_json(s));
	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		add_key_to_confirm(s, json_object_get(folder, "personal_at_risk"));
		for (size_t k = 0; k < s->count; k++) {
			if (!field_is(folder, "name", s->names[k]))
				continue;
			field_set_text(folder, "paper_need", need_of(s, k));
			if (s->paper.exists)
				field_set_text(folder, "paper", verdict_of(s, k));
		}
	}
}

/* Set-up asks while its first computer is joining.  A view that overlaps that admission shows the
 * computer as another person's, and leaves the pairing for the next view to complete. */
static struct person_view *take_view(struct daemon *d)
{
	for (;;) {
		struct person_view *view = person_view_take(d);
		const size_t pairings = offer_state_count(OFFERS_PAIRINGS);

		if (!view || !pairings)
			return view;
		person_view_refresh(d);
		if (offer_state_count(OFFERS_PAIRINGS) >= pairings)
			return view;
		person_view_free(&view);
	}
}

static enum exits on_paper(struct asked *a)
{
	auto_view view = take_view(a->d);
	auto_free struct own_paper_survey *s = own_paper_survey(a->d, view);

	if (!s)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	json_t *folders = json_array();

	for (size_t k = 0; k < s->count; k++) {
		struct folder *f = loop_get(a->d->loop, s->names[k]);
		json_t *o = folder_json(s, k);

		if (f) {
			owner_status_add_heir(view, f, o);
			loop_put(a->d->loop, f);
		}
		(void)json_array_append_new(folders, o);
	}
	a->result = json_pack("{s:o, s:o*, s:o*}", "folders", folders, "paper",
			      s->paper.exists ? paper_json(s) : NULL, "key_to_confirm",
			      key_to_confirm_json(s));
	if (s->paper.exists)
		set_trust_id(a, &s->paper.key);
	return EXIT_DONE;
}

/* ---- choosing ---- */

static enum exits choose(struct asked *a, const struct device_id *key)
{
	const enum err e = paper_state_choose(&a->d->paths, key);

	if (e)
		return folders_failed(&a->say, exits_of(e),
				      "cannot remember the recovery paper in %s: %s",
				      a->d->paths.data, err_text(e));
	auto_view view = person_view_take(a->d);

	personal_passing_review(a->d, view); /* The user may discard the old paper after this. */
	offer_exchange_wake();
	return EXIT_DONE;
}

static enum exits on_set_paper(struct asked *a)
{
	const char *text = method_text(a, "key");
	struct device_id key;

	if (!text || !ids_unhex(text, key.b, sizeof(key.b)))
		return method_lacks(a, "key");
	a->result = json_object();
	set_trust_id(a, &key);
	return choose(a, &key);
}

/* ---- trusting ---- */

struct replacement {
	struct hash record;
	struct device_id key;
	bool is_trusted; /* already */
	bool replaces_paper;
};

/* Find the latest OWNER record of a folder that has this ID. */
static bool find_replacement(const struct folder *f, const uint8_t id[TRUST_ID_BYTES],
			     const struct paper *paper, struct replacement *ret)
{
	struct owner_key each, present;
	bool is_found = false;

	host_lock(f->host);
	const struct roster *r = node_people_roster(host_node(f->host));

	for (uint32_t cursor = 0; !is_found && roster_owner_next_record(r, &cursor, &each);) {
		if (!each.key || !each.author)
			continue;
		const struct hash its = trust_id_of(&each.key->device, &each.author->device);

		is_found = memcmp(its.b, id, TRUST_ID_BYTES) == 0;
		*ret = (struct replacement){.record = each.record, .key = each.key->device};
	}
	if (is_found && roster_owner_key(r, &present)) {
		ret->is_trusted = memcmp(&present.record, &ret->record, sizeof(ret->record)) == 0;
		ret->replaces_paper = paper->exists && roster_owner_is(r, &paper->key);
	}
	host_unlock(f->host);
	return is_found;
}

/* Trust a replacement in a folder, and append the outcome to results. */
static enum exits trust(struct asked *a, struct folder *f, const struct replacement *found,
			json_t *results)
{
	struct owner_request request = {.action = OWNER_TRUST, .record.under = found->record};
	/* Choose first: once the record is trusted, nothing shows which key it has replaced. */
	const enum exits x =
		found->replaces_paper && !found->is_trusted ? choose(a, &found->key) : EXIT_DONE;

	if (x)
		return x;
	const enum err e = found->is_trusted ? ERR_OK : owner_methods_run(f, &request);
	const char *failure = e == ERR_EXIST ? "that key has appointed a successor" : err_text(e);

	(void)json_array_append_new(
		results, json_pack("{s:s, s:s*}", "name", f->name, "failed", e ? failure : NULL));
	return EXIT_DONE;
}

static enum exits on_trust_paper(struct asked *a)
{
	const struct paper paper = paper_state_get(&a->d->paths);
	const char *text = method_text(a, "id");
	json_auto_t *results = json_array();
	uint8_t id[TRUST_ID_BYTES];
	enum exits x = EXIT_DONE;
	struct replacement found;
	struct folder *f;

	if (!text || !ids_unhex(text, id, sizeof(id)))
		return folders_failed(
			&a->say, EXIT_USAGE,
			"the ID of a recovery paper has %d hexadecimal digits. To trust the "
			"owner key of one folder, add that folder",
			2 * TRUST_ID_BYTES);
	for (uint32_t i = 0; !x && (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++)
		if (find_replacement(f, id, &paper, &found))
			x = trust(a, f, &found, results);
	if (x)
		return x;
	if (!json_array_size(results))
		return folders_failed(
			&a->say, EXIT_NO_SUCH,
			"this computer has not heard of the recovery paper %s. Connect it to the "
			"computer that printed the recovery paper, and try again",
			text);
	a->result = json_pack("{s:O}", "folders", results);
	return EXIT_DONE;
}

const struct method paper_methods[] = {
	{"paper", AT_ONCE, on_paper, KEEPS_DATA},
	{"set_paper", AT_ONCE, on_set_paper, KEEPS_DATA},
	{"trust_paper", AT_ONCE, on_trust_paper, KEEPS_DATA},
	{0},
};
