// SPDX-License-Identifier: MIT
/*
 * offer_state.c - what this device remembers about offers and computers
 *
 * The file has an object for each table, with hexadecimal keys and base64url values.  Users of a
 * value check it.  Losing the file loses no data: senders repeat their offers, and the user can
 * confirm the computers again.
 */
#include "daemon/rpc/offer_state.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "os/ctl.h"
#include "os/fdio.h"
#include "os/field.h"
#include "os/report.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>

#define FILE_NAME "offers.json"
#define FILE_BYTES_MAX (16U << 20)

static const char *const names[OFFER_TABLES] = {[OFFERS_OWN] = "own",
						[OFFERS_ANSWERS] = "answers",
						[OFFERS_ENDINGS] = "endings",
						[OFFERS_KNOWN] = "known",
						[OFFERS_SHARING] = "sharing",
						[OFFERS_PAIRINGS] = "pairings",
						[OFFERS_STRANGERS] = "strangers",
						[OFFERS_PROMISES] = "promises",
						[OFFERS_DISREGARDED] = "disregarded",
						[OFFERS_MESSAGES] = "messages",
						[OFFERS_DECLINED] = "declined",
						[OFFERS_OBSTACLES] = "obstacles"};

/* The loop's thread takes mutex, so the disk is written under save_mutex, which comes first. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER, save_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct map *tables[OFFER_TABLES];
static uint64_t changes, saved_changes;
static const char *directory;

static struct bytes key_of(const uint8_t key[OFFER_STATE_KEY])
{
	return (struct bytes){key, OFFER_STATE_KEY};
}

/* ---- the file ---- */

static enum err load_table(struct map *table, json_t *entries)
{
	const char *hex;
	json_t *text;

	json_object_foreach(entries, hex, text)
	{
		uint8_t key[OFFER_STATE_KEY];
		auto_wr value = {0};

		if (!ids_unhex(hex, key, sizeof(key)) || !ctl_get_bytes(text, &value))
			continue;
		const enum err e = map_put(table, key_of(key), wr_view(&value));

		if (e)
			return e;
	}
	return ERR_OK;
}

/* Return the contents of the file, or NULL. */
static json_t *read_file(void)
{
	auto_fd dir = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_free char *text = NULL;
	size_t len = 0;
	const enum err e = fdio_slurp(dir, FILE_NAME, FILE_BYTES_MAX, &text, &len);
	json_t *file = e ? NULL : json_loadb(text, len, 0, NULL);

	if (!file && e != ERR_NOENT)
		report(REPORT_WARN,
		       "cannot read %s/" FILE_NAME
		       ", so this computer does not know which computers are yours. For each, run: "
		       "peerfs own DEVICE yes",
		       directory);
	return file;
}

enum err offer_state_open(const char *dir)
{
	directory = dir;
	json_auto_t *file = read_file();

	for (size_t k = 0; k < OFFER_TABLES; k++) {
		tables[k] = map_new();
		if (!tables[k] || load_table(tables[k], json_object_get(file, names[k])))
			return fail(ERR_NOMEM);
	}
	return ERR_OK;
}

void offer_state_close(void)
{
	for (size_t k = 0; k < OFFER_TABLES; k++) {
		map_free(tables[k]);
		tables[k] = NULL;
	}
}

/* Returns NULL if memory runs out. */
static json_t *table_json(const struct map *table)
{
	json_auto_t *entries = json_object();
	struct bytes key = bytes_text(""), value;
	char hex[2 * OFFER_STATE_KEY + 1];

	while (map_next(table, key, true, &key, &value)) {
		ids_hex(key, hex);
		if (json_object_set_new(entries, hex, ctl_bytes(value)) < 0)
			return NULL;
	}
	return json_incref(entries);
}

static char *print_tables(void)
{
	json_auto_t *file = json_object();

	for (size_t k = 0; k < OFFER_TABLES; k++)
		if (json_object_set_new(file, names[k], table_json(tables[k])) < 0)
			return NULL;
	return json_dumps(file, JSON_INDENT(1));
}

static enum err write_file(const char *text)
{
	auto_fd dir = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return fdio_errno(errno);
	return text ? fdio_replace(dir, FILE_NAME, bytes_text(text), 0600) : fail(ERR_NOMEM);
}

enum err offer_state_save(void)
{
	(void)pthread_mutex_lock(&save_mutex);
	(void)pthread_mutex_lock(&mutex);
	const uint64_t printed_changes = changes;
	const bool is_due = printed_changes != saved_changes;
	auto_free char *text = is_due ? print_tables() : NULL;

	(void)pthread_mutex_unlock(&mutex);
	const enum err e = is_due ? write_file(text) : ERR_OK;

	if (!e)
		saved_changes = printed_changes;
	(void)pthread_mutex_unlock(&save_mutex);
	return e;
}

/* ---- entries ---- */

static void copy_value(struct bytes value, struct wr *to)
{
	if (!to)
		return;
	wr_reset(to);
	wr_bytes(to, value);
}

bool offer_state_get(enum offer_table table, const uint8_t key[OFFER_STATE_KEY], struct wr *value)
{
	struct bytes found;

	(void)pthread_mutex_lock(&mutex);
	const bool is_there = map_get(tables[table], key_of(key), &found);

	if (is_there)
		copy_value(found, value);
	(void)pthread_mutex_unlock(&mutex);
	return is_there;
}

bool offer_state_next(enum offer_table table, struct offer_state_cursor *cursor, struct wr *value)
{
	struct bytes key, found;

	(void)pthread_mutex_lock(&mutex);
	cursor->has_key =
		map_next(tables[table], key_of(cursor->key), cursor->has_key, &key, &found);
	if (cursor->has_key) {
		memcpy(cursor->key, key.at, sizeof(cursor->key));
		copy_value(found, value);
	}
	(void)pthread_mutex_unlock(&mutex);
	return cursor->has_key;
}

size_t offer_state_count(enum offer_table table)
{
	(void)pthread_mutex_lock(&mutex);
	const size_t count = map_count(tables[table]);

	(void)pthread_mutex_unlock(&mutex);
	return count;
}

enum err offer_state_put(enum offer_table table, const uint8_t key[OFFER_STATE_KEY],
			 struct bytes value)
{
	struct bytes old;

	(void)pthread_mutex_lock(&mutex);
	const bool is_same = map_get(tables[table], key_of(key), &old) && bytes_equal(old, value);
	const enum err e = is_same ? ERR_OK : map_put(tables[table], key_of(key), value);

	changes += !is_same;
	(void)pthread_mutex_unlock(&mutex);
	return e;
}

void offer_state_remove(enum offer_table table, const uint8_t key[OFFER_STATE_KEY])
{
	(void)pthread_mutex_lock(&mutex);
	changes += map_del(tables[table], key_of(key));
	(void)pthread_mutex_unlock(&mutex);
}

void offer_state_keep_only(enum offer_table table, const struct map *keys)
{
	struct offer_state_cursor cursor = {0};

	while (offer_state_next(table, &cursor, NULL))
		if (!keys || !map_get(keys, BYTES_OF(cursor.key), &(struct bytes){0}))
			offer_state_remove(table, cursor.key);
}
