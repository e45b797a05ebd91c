// SPDX-License-Identifier: MIT
/*
 * web_stale.c - refuse an action whose subject has changed since the page showed it
 *
 * The commands act on the present state, but the user decides on what the page shows.  A conflict
 * or an alert therefore comes with a fingerprint, which the page sends back with the action.  The
 * server computes it again from a new answer of the daemon, and runs the command only if the two
 * are equal.  The check and the command are not atomic: a change can still arrive between them.
 */
#include "cli/web/web_stale.h"
#include "base/hash.h"
#include "cli/web/web_text.h"
#include "os/clock.h"
#include "os/field.h"

json_t *web_stale_fingerprint(json_t *take_value)
{
	char *text = json_dumps(take_value, JSON_COMPACT | JSON_SORT_KEYS);
	struct hash hash;
	char hex[2 * sizeof(hash.b) + 1];

	json_decref(take_value);
	if (!text)
		return NULL;
	hash_blake(bytes_text(text), &hash);
	free(text);
	ids_hex(BYTES_OF(hash.b), hex);
	return json_string(hex);
}

static json_t *no_fingerprint(void)
{
	return web_backend_error(EXIT_USAGE, "the request has no fingerprint. Reload the page.");
}

/* ---- conflicts ---- */

/* Return the exact bytes of the "path" in an object of the daemon, to be freed, or NULL. */
static char *exact_path(const json_t *object)
{
	const json_t *hex = json_object_get(object, "path_hex");

	return hex ? web_text_from_hex(hex) : strdup(field_text(object, "path"));
}

static bool is_same_path(const json_t *a, const json_t *b)
{
	return field_text(a, "path")[0] && field_is(b, "path", field_text(a, "path")) &&
	       field_is(b, "path_hex", field_text(a, "path_hex"));
}

static bool has_side(const json_t *conflict, const json_t *side)
{
	return is_same_path(conflict, side) ||
	       is_same_path(json_object_get(conflict, "with"), side);
}

json_t *web_stale_conflict_group(const json_t *list, const json_t *conflict)
{
	const json_t *with = json_object_get(conflict, "with");
	json_t *group = json_array(), *other;
	size_t i;

	json_array_foreach(list, i, other)
	{
		if (other == conflict ||
		    (field_is(other, "folder", field_text(conflict, "folder")) &&
		     (has_side(other, conflict) || has_side(other, with))))
			(void)json_array_append(group, other);
	}
	return group;
}

json_t *web_stale_conflict_fingerprint(const json_t *list, const json_t *conflict)
{
	return web_stale_fingerprint(web_stale_conflict_group(list, conflict));
}

/* Find the conflict that has a fingerprint and is at an absolute path.  The length of the mount
 * point in that path is returned in *ret_mount_len. */
static const json_t *find_conflict(const json_t *list, const char *path, const json_t *fingerprint,
				   size_t *ret_mount_len)
{
	const json_t *conflict;
	size_t i;

	json_array_foreach(list, i, conflict)
	{
		char *own = exact_path(conflict);
		const size_t mount_len = own ? strlen(path) - MIN(strlen(own), strlen(path)) : 0;
		json_auto_t *present = own && strcmp(path + mount_len, own) == 0
					       ? web_stale_conflict_fingerprint(list, conflict)
					       : NULL;

		free(own);
		if (json_equal(present, fingerprint)) {
			*ret_mount_len = mount_len;
			return conflict;
		}
	}
	return NULL;
}

/* Return true if a side has writes on this device that are not a version yet. */
static bool is_being_written(const struct web_backend *backend, struct bytes mount,
			     const json_t *side)
{
	char *path = exact_path(side);
	char *hex = path && path[0] ? malloc(2 * (mount.len + strlen(path)) + 1) : NULL;
	json_t *answer = NULL, *block;
	bool found = false;
	size_t i;

	if (hex) {
		ids_hex(mount, hex);
		ids_hex(bytes_text(path), hex + 2 * mount.len);
		answer = web_backend_ask(backend, "why", json_pack("{s:s}", "path_hex", hex));
	}
	json_array_foreach(json_object_get(answer, "blocks"), i, block)
	{
		found |= field_is(block, "what", "unsealed");
	}
	json_decref(answer);
	free(hex);
	free(path);
	return found;
}

static json_t *check_conflict(const struct web_backend *backend, const json_t *list,
			      const char *path, const json_t *fingerprint)
{
	struct bytes mount = {(const uint8_t *)path, 0};
	const json_t *conflict = find_conflict(list, path, fingerprint, &mount.len);
	bool is_open = false;
	size_t i;

	if (!conflict)
		return web_backend_error(
			EXIT_CONFLICT, "Nothing was changed, because this conflict has changed "
				       "since the page showed it. Look at it again, then choose.");
	json_auto_t *group = web_stale_conflict_group(list, conflict);

	json_array_foreach(group, i, conflict)
	{
		is_open = is_open || is_being_written(backend, mount, conflict) ||
			  is_being_written(backend, mount, json_object_get(conflict, "with"));
	}
	if (!is_open)
		return NULL;
	return web_backend_error(EXIT_CONFLICT,
				 "Nothing was changed, because a side of this conflict is being "
				 "written on this computer. Close the file, then choose again.");
}

json_t *web_stale_check_resolve(const struct web_backend *backend, const json_t *request)
{
	const json_t *fingerprint = json_object_get(request, "fingerprint");

	if (!json_is_string(fingerprint))
		return no_fingerprint();
	json_auto_t *answer = web_backend_ask(backend, "conflicts", NULL);

	if (json_object_get(answer, "error"))
		return json_incref(answer);
	char *path = web_text_from_hex(json_object_get(request, "path"));
	json_t *failure = check_conflict(backend, json_object_get(answer, "conflicts"),
					 path ? path : "", fingerprint);

	free(path);
	return failure;
}

/* ---- alerts and held changes ---- */

/* A mass change may still grow.  That must not prevent its rejection, so only the fingerprint for
 * accepting it covers the number of files. */
static json_t *decision_fingerprint(const json_t *folder, const char *device, int64_t asked_ms,
				    bool accepts)
{
	json_t *facts = json_array(), *entry;
	size_t i;

	json_array_foreach(json_object_get(folder, "alerts"), i, entry)
	{
		const json_int_t began_ms = (json_int_t)field_number(entry, "time_ms");
		const uint64_t files = accepts ? field_number(entry, "total_files") : 0;

		/* For a time in the future, the daemon reports the present, which never repeats. */
		if (field_is(entry, "device", device))
			(void)json_array_append_new(
				facts, json_pack("[I, I, I]", began_ms < asked_ms ? began_ms : 0,
						 (json_int_t)field_number(entry, "changes"),
						 (json_int_t)files));
	}
	json_array_foreach(json_object_get(folder, "set_aside"), i, entry)
	{
		if (field_is(entry, "device", device) && !field_flag(entry, "decided"))
			(void)json_array_append_new(
				facts, json_pack("[s, s, I]", field_text(entry, "why"),
						 field_text(entry, "what"),
						 (json_int_t)field_number(entry, "since_ms")));
	}
	return web_stale_fingerprint(facts);
}

json_t *web_stale_decision_fingerprints(const json_t *folder, const char *device, int64_t asked_ms)
{
	return json_pack("{s:o, s:o}", "accept",
			 decision_fingerprint(folder, device, asked_ms, true), "reject",
			 decision_fingerprint(folder, device, asked_ms, false));
}

static json_t *check_decision(const struct web_backend *backend, const json_t *request,
			      bool accepts)
{
	const json_t *fingerprint = json_object_get(request, "fingerprint");
	const int64_t asked_ms = clock_wall_ms();
	json_t *present = NULL, *folder;
	size_t i;

	if (!json_is_string(fingerprint))
		return no_fingerprint();
	json_auto_t *status = web_backend_ask(backend, "status", json_pack("{s:b}", "quick", true));

	if (json_object_get(status, "error"))
		return json_incref(status);
	char *name = web_text_from_hex(json_object_get(request, "folder"));
	char *device = web_text_from_hex(json_object_get(request, "device"));

	json_array_foreach(json_object_get(status, "folders"), i, folder)
	{
		if (!present && name && device && field_is(folder, "name", name))
			present = decision_fingerprint(folder, device, asked_ms, accepts);
	}
	const bool matches = json_equal(present, fingerprint);

	free(device);
	free(name);
	json_decref(present);
	if (matches)
		return NULL;
	return web_backend_error(
		EXIT_CONFLICT, "Nothing was decided, because that computer's changes have grown or "
			       "been decided since the page showed them. Look at them again.");
}

json_t *web_stale_check_accept(const struct web_backend *backend, const json_t *request)
{
	return check_decision(backend, request, true);
}

json_t *web_stale_check_reject(const struct web_backend *backend, const json_t *request)
{
	return check_decision(backend, request, false);
}
