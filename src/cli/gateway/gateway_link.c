// SPDX-License-Identifier: MIT
/* gateway_link.c - see gateway_link.h */
#include "cli/gateway/gateway_link.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "cli/gateway/web_state.h"
#include "os/clock.h"
#include "os/dirlist.h"
#include "os/field.h"

#define RESUMED "resumed" /* its keys replace those of the link */
#define FOLLOWED "followed" /* the "entry" that the link gave last, and when it "arrived" */

/* For so long, an outsider is told that his link has expired, and not that it may be wrong. */
static constexpr int64_t EXPIRED_KEEP_MS = 90 * DAY_MS;

static const char *const further_kinds[] = {GATEWAY_LINK_RECEIVED, RESUMED, FOLLOWED};

static int64_t expiry_of(const json_t *link)
{
	return (int64_t)field_number(link, "expires_ms");
}

/* ---- records ---- */

enum err gateway_link_remove(const struct hash *key, const json_t *link)
{
	const enum err e = web_state_remove(key, GATEWAY_LINK_KIND, field_text(link, "id"));

	for (size_t i = 0; !e && i < ARRAY_LEN(further_kinds); i++)
		(void)web_state_remove(key, further_kinds[i], field_text(link, "id"));
	return e;
}

json_t *gateway_link_load(const struct hash *key, const char *id)
{
	json_auto_t *link = web_state_get_json(key, GATEWAY_LINK_KIND, id);

	if (!json_is_object(link))
		return nullptr;
	if (expiry_of(link) <= clock_wall_ms() - EXPIRED_KEEP_MS) {
		(void)gateway_link_remove(key, link);
		return nullptr;
	}
	json_auto_t *resumed = web_state_get_json(key, RESUMED, id);
	json_auto_t *followed = web_state_get_json(key, FOLLOWED, id);

	if (resumed && json_object_update(link, resumed) < 0)
		return nullptr;
	(void)json_object_set(link, FOLLOWED, followed);
	/* STORED(0.11.0): a link followed its "name_id", and the history of those saves may have
	 * expired.  So that id counts until a gateway has looked once. */
	if (resumed || followed)
		(void)json_object_del(link, "name_id");
	return json_incref(link);
}

bool gateway_link_is_expired(const json_t *link)
{
	return gateway_link_decide(link, nullptr, clock_wall_ms()) == GATEWAY_LINK_EXPIRED;
}

json_t *gateway_link_list(const struct hash *key)
{
	auto_dirlist list = dirlist_take(web_state_open(key, GATEWAY_LINK_KIND, false));
	json_t *links = json_array();

	while (dirlist_next(&list)) {
		if (strlen(list.name) != GATEWAY_LINK_ID_LEN) /* a temporary file */
			continue;
		json_auto_t *link = gateway_link_load(key, list.name);

		if (link && !gateway_link_is_expired(link))
			(void)json_array_append(links, link);
	}
	return links;
}

enum err gateway_link_put(const struct hash *key, const json_t *link, const char *kind,
			  const json_t *record)
{
	const char *id = field_text(link, "id");
	const enum err e = web_state_put_json(key, kind, id, record);

	if (web_state_find(key, GATEWAY_LINK_KIND, id) == ERR_NOENT) /* It has ended meanwhile. */
		(void)web_state_remove(key, kind, id);
	return e;
}

/* ---- the entry ---- */

static json_t *entry_of(const json_t *object)
{
	return json_pack("{s:s, s:I}", "entry", field_text(object, "entry"), "arrived",
			 (json_int_t)field_number(object, "arrived"));
}

json_t *gateway_link_question(const json_t *link)
{
	return json_pack("{s:s, s:o, s:O*, s:O*}", "path_hex", field_text(link, "path_hex"),
			 "first", entry_of(link), "later", json_object_get(link, FOLLOWED),
			 "name_id", json_object_get(link, "name_id"));
}

enum gateway_link_state gateway_link_decide(const json_t *link, const json_t *trace, int64_t now_ms)
{
	const char *folder = field_text(link, "folder_id"); /* STORED(0.10.0): it has none. */

	if (expiry_of(link) <= now_ms)
		return GATEWAY_LINK_EXPIRED;
	if (!json_object_get(trace, "succession"))
		return GATEWAY_LINK_UNKNOWN;
	if (field_is(trace, "succession", "absent"))
		return GATEWAY_LINK_ABSENT;
	/* The roots of all folders have the same id, and a new folder can take an old name. */
	if (folder[0] && !field_is(trace, "folder_id", folder))
		return GATEWAY_LINK_OTHER;
	if (field_is(trace, "succession", "unbroken"))
		return GATEWAY_LINK_WORKS;
	if (field_is(trace, "succession", "returned"))
		return GATEWAY_LINK_RETURNED;
	return GATEWAY_LINK_OTHER;
}

void gateway_link_remember(const struct hash *key, const json_t *link, const json_t *trace)
{
	const enum gateway_link_state state = gateway_link_decide(link, trace, clock_wall_ms());

	if (state == GATEWAY_LINK_UNKNOWN || state == GATEWAY_LINK_EXPIRED)
		return;
	const json_t *followed = json_object_get(link, FOLLOWED);
	json_auto_t *known = entry_of(followed ? followed : link);
	json_auto_t *now = state == GATEWAY_LINK_WORKS ? entry_of(trace) : json_incref(known);

	/* After a failure, the history still serves, and the next look tries again. */
	if (!json_equal(now, known) || field_text(link, "name_id")[0])
		(void)!gateway_link_put(key, link, FOLLOWED, now);
}

enum err gateway_link_resume(const struct hash *key, const json_t *link, const json_t *trace)
{
	json_auto_t *resumed = entry_of(trace);

	if (json_object_set(resumed, "folder_id", json_object_get(trace, "folder_id")) < 0)
		return fail(ERR_NOMEM);
	const enum err e = web_state_remove(key, FOLLOWED, field_text(link, "id"));

	return e ? e : gateway_link_put(key, link, RESUMED, resumed);
}

const struct gateway_link_suspension *gateway_link_suspension(enum gateway_link_state state)
{
	static const struct gateway_link_suspension table[] = {
		[GATEWAY_LINK_ABSENT] = {"absent", "it was moved or removed",
					 "When it is back, run"},
		[GATEWAY_LINK_RETURNED] = {"returned", "it was moved away and back",
					   "To resume the link, run"},
		[GATEWAY_LINK_OTHER] = {"other",
					"it was moved or removed, and a different one may have its "
					"name now",
					"Only if the link's recipient may have that one, run"},
	};

	return table[state].id ? &table[state] : nullptr;
}
