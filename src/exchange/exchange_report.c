// SPDX-License-Identifier: MIT
/* exchange_report.c - see exchange_report.h */
#include "exchange/exchange_report.h"
#include "base/cleanup.h"
#include "exchange/exchange_place.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/path_field.h"
#include <fcntl.h>
#include <sys/file.h>

constexpr size_t LISTED_MAX = 100;
constexpr size_t NOTICE_PATHS_MAX = 1000;
constexpr size_t STATE_BYTES_MIN = 16 << 10; /* so that a full disk has room for the reason */

static const struct {
	const char *word, *text;
} reasons[EXCHANGE_PRIVACIES] = {
	[EXCHANGE_IS_TRASH] = {"trash", nullptr},
	[EXCHANGE_IS_REPOSITORY] = {"repository", "a repository"},
	[EXCHANGE_IS_SETTINGS] = {"settings", "settings of peerfs"},
	[EXCHANGE_IS_ENV] = {"env", "an environment file"},
	[EXCHANGE_IS_IGNORED] = {"ignored", "an ignored name"},
	[EXCHANGE_IS_IGNORED_THERE] = {"ignored", "an ignored name"},
	[EXCHANGE_WAS_HELD] = {"earlier", "an ignored name"},
	[EXCHANGE_IS_OUTWARD_LINK] =
		{"link", "a link to a file that does not cross, or out of this folder"},
	[EXCHANGE_IS_SPECIAL] = {"special", "a special file, or a path that is too long"},
};

void exchange_report_put_text(json_t *o, const char *key, struct bytes text)
{
	auto_free char *copy = exchange_tree_join(text, bytes_text(""));

	(void)path_field_put(o, key, copy);
	if (!json_object_get(o, key))
		field_set(o, key, path_field_escape(copy));
}

/* Append an item to a list, and return it.  Returns NULL if the list is full. */
static json_t *add_item(json_t *list, struct bytes path)
{
	if (json_array_size(list) >= LISTED_MAX)
		return nullptr;
	json_t *item = json_object();

	exchange_report_put_text(item, "path", path);
	return json_array_append_new(list, item) ? nullptr : item;
}

static json_t *list_held(const struct map *held)
{
	struct bytes path = bytes_text(""), why;
	json_t *list = json_array();

	while (json_array_size(list) < LISTED_MAX && map_next(held, path, true, &path, &why))
		field_set_text(add_item(list, path), "why", reasons[why.at[0]].word);
	return list;
}

/* Add our paths that only their past holds back.  The list "held" may be full of others. */
static void describe_earlier(const struct map *held, json_t *state)
{
	struct bytes path = bytes_text(""), why;
	json_t *list = json_array();
	uint64_t count = 0;

	while (map_next(held, path, true, &path, &why)) {
		if (why.at[0] != EXCHANGE_WAS_HELD)
			continue;
		count++;
		(void)add_item(list, path);
	}
	field_set_number(state, "earlier_count", count);
	field_set(state, "earlier", list);
}

static void describe_pending(const struct exchange_queue *q, json_t *state)
{
	uint64_t waiting = 0, stuck = 0, since_usec = UINT64_MAX;
	struct bytes path = bytes_text(""), value;
	json_t *list = json_array();

	while (map_next(q->pending, path, true, &path, &value)) {
		const struct exchange_pending p = exchange_queue_pending(value);

		if (!p.is_change && !p.failures)
			continue;
		waiting++;
		since_usec = MIN(since_usec, p.since_usec);
		if (!exchange_queue_is_stuck(&p))
			continue;
		json_t *item = add_item(list, path);

		stuck++;
		field_set(item, "text", path_field_escape(p.why));
		field_set_flag(item, "inward", p.to == EXCHANGE_OURS);
	}
	field_set_number(state, "waiting", waiting);
	if (waiting) { /* It is rounded, so that it does not change with each reading of the clocks.
			*/
		const int64_t since_ms =
			clock_wall_ms() - (int64_t)((clock_usec() - since_usec) / 1000);

		field_set_signed(state, "waiting_since_ms", since_ms / 1000 * 1000);
	}
	field_set_number(state, "stuck_count", stuck);
	field_set(state, "stuck", list);
}

void exchange_report_describe(const struct exchange_queue *q, json_t *state)
{
	field_set_number(state, "files", q->trees.base.files);
	field_set_number(state, "bytes", q->trees.base.bytes);
	describe_pending(q, state);
	field_set_number(state, "held_count", map_count(q->held[EXCHANGE_OURS]));
	field_set(state, "held", list_held(q->held[EXCHANGE_OURS]));
	describe_earlier(q->held[EXCHANGE_OURS], state);
	field_set_number(state, "his_held_count", map_count(q->held[EXCHANGE_THEIRS]));
	field_set(state, "his_held", list_held(q->held[EXCHANGE_THEIRS]));
}

/* The reader stops at the end of the object, so the file never has to shrink. */
static bool write_state(int fd, const json_t *state)
{
	auto_free char *text = json_dumps(state, JSON_COMPACT);

	(void)!fdio_ahead(fd, 0, STATE_BYTES_MIN);
	return text && !fdio_write(fd, &(struct iovec){text, strlen(text)}, 1, 0);
}

bool exchange_report_save(int dir, json_t *state)
{
	static const char *const lists[] = {"stuck", "held", "earlier", "his_held"};
	auto_fd fd = openat(dir, EXCHANGE_STATE_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || flock(fd, LOCK_EX) < 0)
		return false;
	if (write_state(fd, state))
		return true;
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		field_set(state, lists[i], json_array());
	(void)write_state(fd, state);
	return false;
}

void exchange_report_notice(const struct exchange_queue *q, bool has_personal, struct wr *to)
{
	static const char heading[] =
		"peerfs does not pass these files on to the people who invited "
		"you.\nIf they need one, copy it to another name.\n\n";
	struct bytes path = bytes_text(""), why;
	size_t count = has_personal;

	if (has_personal) {
		wr_bytes(to, bytes_text(heading));
		wr_bytes(to, bytes_text(".env*: environment files, which stay on your computer\n"));
	}
	while (map_next(q->held[EXCHANGE_THEIRS], path, true, &path, &why)) {
		if (!reasons[why.at[0]].text)
			continue;
		if (!count)
			wr_bytes(to, bytes_text(heading));
		if (count++ == NOTICE_PATHS_MAX) {
			wr_bytes(to, bytes_text("and more\n"));
			return;
		}
		wr_bytes(to, path);
		wr_bytes(to, bytes_text(": "));
		wr_bytes(to, bytes_text(reasons[why.at[0]].text));
		wr_u8(to, '\n');
	}
}
