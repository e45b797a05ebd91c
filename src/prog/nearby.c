// SPDX-License-Identifier: MIT
/*
 * nearby.c - see nearby.h
 *
 * What takes long is the daemon's work, and is asked after again and again: so a command may be
 * interrupted, and a daemon stopped, at any time.
 */
#include "prog/nearby.h"
#include "prog/client.h"
#include "prog/show.h"
#include "sys/clock.h"
#include <inttypes.h>
#include <stdlib.h>

#define NUMBER_MAX 1000000000

static json_int_t number(const json_t *o, const char *key)
{
	return json_integer_value(json_object_get(o, key));
}

static json_int_t files(const json_t *o, const char *key)
{
	return number(json_object_get(o, key), "files");
}

static bool yes(const json_t *o, const char *key)
{
	return json_is_true(json_object_get(o, key));
}

static bool parse(const char *text, unsigned long most, unsigned long *ret)
{
	char *end;

	*ret = strtoul(text, &end, 10);
	return text[0] >= '0' && text[0] <= '9' && !*end && *ret <= most;
}

static json_t *with_path(const char *path, json_t *o)
{
	return path ? client_path(o, "path", path) : o;
}

/* until_usec: monotonic; EXIT_TIME is not said. */
static enum exits await(const char *path, const char *what, unsigned long copies,
			uint64_t until_usec)
{
	for (;;) {
		json_t *answer;
		enum exits x = client_once(false, "wait",
					   with_path(path, json_pack("{s:s, s:i}", "what", what,
								     "copies", (int)copies)),
					   &answer);

		if (x)
			return x;
		const bool done = yes(answer, "done");

		json_decref(answer);
		if (done || clock_usec() >= until_usec)
			return done ? EXIT_DONE : EXIT_TIME;
	}
}

static enum exits hold(const char *path, const char *what, unsigned long value)
{
	return client_once(
		false, "hold",
		with_path(path, json_pack("{s:s, s:i}", "what", what, "value", (int)value)), NULL);
}

/* What is to be done before the files are looked at. */
static enum exits act(const char *command, const char *path)
{
	const bool fetches = strcmp(command, "fetch") == 0;

	if (strcmp(command, "pin") == 0 || strcmp(command, "unpin") == 0)
		return hold(path, "pin", command[0] == 'p');
	if (!fetches && strcmp(command, "evict") != 0)
		return EXIT_DONE;
	const enum exits x = hold(path, command, 0);

	return x ? x : await(path, fetches ? "fetched" : "evicted", 0, UINT64_MAX);
}

static enum exits outcome(const char *command, const char *path, const json_t *o)
{
	if (strcmp(command, "fetch") == 0 && files(o, "absent"))
		return client_fail(EXIT_NOT_HERE,
				   "%s: %" JSON_INTEGER_FORMAT
				   " files are not all here: peerfs why tells who has them; if "
				   "they are more than cache_size, pin them",
				   path, files(o, "absent"));
	if (strcmp(command, "evict") != 0)
		return EXIT_DONE;
	return files(o, "held")                                           ? EXIT_LAST_COPY
	       : files(o, "pinned") + files(o, "kept") + files(o, "open") ? EXIT_PARTLY
									  : EXIT_DONE;
}

static enum exits one(const char *command, const char *path, const struct nearby *a)
{
	const bool why = strcmp(command, "why") == 0 || strcmp(command, "holders") == 0;
	json_t *o;
	enum exits x = act(command, path);

	if (!x)
		x = client_once(false, why ? "why" : "survey", with_path(path, json_object()), &o);
	if (x)
		return x;
	if (a->json)
		show_json(o);
	else
		show_nearby(o, command, a->local);
	x = outcome(command, path, o);
	json_decref(o);
	return x;
}

enum exits nearby_each(const char *command, const struct nearby *a)
{
	enum exits worst = EXIT_DONE;

	for (int k = 0; k < MAX(a->count, 1); k++) {
		enum exits x;
		char *path = client_entry(a->count ? a->paths[k] : ".", &x);

		if (path)
			x = one(command, path, a);
		free(path);
		worst = worst ? worst : x;
	}
	return worst;
}

static enum exits say(const struct nearby *a, const char *command, unsigned long value)
{
	enum exits x;
	char *path = client_entry(a->paths[0], &x);

	if (path)
		x = hold(path, command, value);
	if (path && !x)
		x = one(command, path, a);
	free(path);
	return x;
}

enum exits nearby_keep(const struct nearby *a)
{
	const bool all = strcmp(a->paths[1], "all") == 0;

	if (!all && strcmp(a->paths[1], "none") != 0)
		return client_fail(EXIT_USAGE, "usage: peerfs keep PATH all|none");
	return say(a, "keep", all);
}

enum exits nearby_copies(const struct nearby *a)
{
	unsigned long copies;

	if (!parse(a->paths[1], UINT8_MAX, &copies) || !copies)
		return client_fail(EXIT_USAGE, "copies are 1 to %d, not \"%s\"", UINT8_MAX,
				   a->paths[1]);
	return say(a, "copies", copies);
}

enum exits nearby_wait(const struct nearby *a)
{
	const char *const asked[] = {a->pushed || (!a->pulled && !a->copies) ? "pushed" : NULL,
				     a->pulled ? "pulled" : NULL, a->copies ? "copies" : NULL};
	unsigned long copies = 0, seconds = 0;
	enum exits x = EXIT_DONE;

	if (a->copies && (!parse(a->copies, UINT8_MAX, &copies) || !copies))
		return client_fail(EXIT_USAGE, "copies are 1 to %d, not \"%s\"", UINT8_MAX,
				   a->copies);
	if (a->timeout && !parse(a->timeout, NUMBER_MAX, &seconds))
		return client_fail(EXIT_USAGE, "a timeout is a number of seconds, not \"%s\"",
				   a->timeout);
	const uint64_t until = a->timeout ? clock_usec() + seconds * UINT64_C(1000000) : UINT64_MAX;
	char *path = a->count ? client_entry(a->paths[0], &x) : NULL;

	x = path ? EXIT_DONE : x;
	for (size_t k = 0; k < ARRAY_LEN(asked) && !x; k++)
		x = asked[k] ? await(path, asked[k], copies, until) : EXIT_DONE;
	if (a->json && (!x || x == EXIT_TIME || x == EXIT_FALSE)) {
		json_t *o = json_pack("{s:b, s:b}", "done", !x, "pointless", x == EXIT_FALSE);

		show_json(o);
		json_decref(o);
	}
	free(path);
	return x == EXIT_TIME ? client_fail(x,
					    "not within %lu s: peerfs status and peerfs why PATH "
					    "tell what stands in the way",
					    seconds)
			      : x;
}

/* ---- scrub ---- */

/* Asking again at the end finds nothing more, and tells how the healing goes. */
static enum exits scrub(const char *name, json_t *sum)
{
	static const char *const counts[] = {"pieces", "bytes", "found"};
	json_t *o = NULL;

	for (bool more = true; more;) {
		json_t *ask = json_pack("{s:s, s:O*}", "name", name, "after",
					json_object_get(o, "after"));

		json_decref(o);
		const enum exits x = client_once(false, "scrub", ask, &o);

		if (x)
			return x;
		for (size_t k = 0; k < ARRAY_LEN(counts); k++)
			(void)json_object_set_new(
				sum, counts[k],
				json_integer(number(sum, counts[k]) + number(o, counts[k])));
		if (yes(o, "healing"))
			(void)nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
		more = !yes(o, "done") || yes(o, "healing");
	}
	(void)json_object_set(sum, "left", json_object_get(o, "left"));
	(void)json_object_set(sum, "damaged",
			      json_object_get(json_object_get(o, "files"), "damaged"));
	(void)json_object_set(sum, "damaged_paths",
			      json_object_get(json_object_get(o, "files"), "damaged_paths"));
	json_decref(o);
	return EXIT_DONE;
}

enum exits nearby_scrub(const struct nearby *a)
{
	json_t *names, *name, *all = json_pack("{s:[]}", "folders");
	enum exits x = client_folders(a->count ? a->paths[0] : NULL, &names);
	bool left = false;
	size_t k;

	json_array_foreach(x ? NULL : names, k, name)
	{
		json_t *sum = json_pack("{s:O}", "name", name);

		x = scrub(json_string_value(name), sum);
		left |= number(sum, "left") > 0;
		(void)json_array_append_new(json_object_get(all, "folders"), sum);
	}
	if (!x)
		(a->json ? show_json : show_scrubbed)(all);
	json_decref(all);
	json_decref(names);
	return x ? x : left ? EXIT_PARTLY : EXIT_DONE;
}
