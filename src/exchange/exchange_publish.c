// SPDX-License-Identifier: MIT
/* exchange_publish.c - see exchange_publish.h */
#include "exchange/exchange_publish.h"
#include "base/cleanup.h"
#include "exchange/exchange_report.h"
#include "os/clock.h"
#include "os/path_field.h"
#include "replica/special/builddir.h"
#include "replica/special/toolfile.h"

constexpr size_t LISTED_MAX = 100;

void exchange_publish_fini(struct exchange_publisher *p)
{
	for (size_t side = 0; side < EXCHANGE_SIDES; side++) {
		json_decref(p->sides[side].reached);
		json_decref(p->sides[side].next);
		json_decref(p->sides[side].sent);
	}
}

void exchange_publish_review(struct exchange_publisher *p, const json_t *record)
{
	static const char *const name_keys[EXCHANGE_SIDES] = {"folder", "guest_folder"};

	if (record)
		p->is_unused = json_is_false(json_object_get(record, "joined"));
	/* Without a record, the original has closed, and the guest must hear of the pause. */
	for (size_t side = 0; side < EXCHANGE_SIDES; side++)
		if (record || side == EXCHANGE_OURS)
			(void)snprintf(p->sides[side].name, sizeof(p->sides[side].name), "%s",
				       field_text(record, name_keys[side]));
}

/* ---- positions ---- */

static void reach_next(struct exchange_published *side, const struct exchange_queue *q)
{
	if (!side->next || !exchange_queue_has_caught_up(q, side->next_usec)) /* I1 */
		return;
	json_decref(side->reached);
	side->reached = side->next;
	side->next = nullptr;
}

/* A position is kept until it is reached, so that a busy share also makes progress. */
static void advance(struct exchange_published *side, const struct exchange_folder *f)
{
	reach_next(side, f->queue);
	if (side->next || side->news == f->news)
		return;
	side->news = f->news;
	side->next = json_incref(f->clocks);
	side->next_usec = clock_usec();
	reach_next(side, f->queue);
}

/* ---- lists ---- */

/* Append an item, and return it.  Returns NULL if the list is full. */
static json_t *add_path(json_t *list, struct bytes path)
{
	json_t *item = json_array_size(list) < LISTED_MAX ? json_object() : nullptr;

	if (!item)
		return nullptr;
	exchange_report_put_text(item, "path", path);
	return json_array_append_new(list, item) ? nullptr : item;
}

/* A file that waits for its first version is ordinary work, such as a download. */
static bool is_being_written(const struct exchange_trees *t, struct bytes path)
{
	for (size_t side = 0; side < EXCHANGE_SIDES; side++) {
		const struct exchange_entry entry = exchange_tree_get(t->side[side], path);

		if (exchange_tree_is_unsaved(&entry))
			return true;
	}
	return false;
}

static bool is_known_to_guest(const struct exchange_trees *t, struct bytes path)
{
	return exchange_tree_get(t->side[EXCHANGE_THEIRS], path).type ||
	       exchange_base_get(&t->base, path).side[EXCHANGE_THEIRS].type;
}

static void put_stuck(json_t *report, const struct exchange_queue *q, enum exchange_side reader)
{
	struct bytes path = bytes_text(""), value;
	json_t *list = json_array();
	uint64_t count = 0;

	while (map_next(q->pending, path, true, &path, &value)) {
		const struct exchange_pending p = exchange_queue_pending(value);

		if (!exchange_queue_is_stuck(&p) || is_being_written(&q->trees, path))
			continue;
		count++;
		if (reader == EXCHANGE_OURS)
			field_set(add_path(list, path), "text", path_field_escape(p.why));
		else if (is_known_to_guest(&q->trees, path)) /* I2 */
			(void)add_path(list, path);
	}
	field_set_number(report, "stuck_count", count);
	field_set(report, "stuck", list);
}

/* Return true if the guest may take a held-back path for delivered work. */
static bool may_be_work(struct bytes path, enum exchange_privacy why)
{
	constexpr unsigned made_by_tools =
		TOOLFILE_SCRATCH | TOOLFILE_OFFICE_LOCK | TOOLFILE_BACKUP | TOOLFILE_CACHE_DIR |
		TOOLFILE_OUTPUT_FILE | TOOLFILE_CLUTTER | TOOLFILE_LISTING;
	const struct bytes name = exchange_tree_name(path);

	if (why == EXCHANGE_IS_TRASH || why == EXCHANGE_IS_REPOSITORY ||
	    why == EXCHANGE_IS_SETTINGS)
		return false;
	if (builddir_name_of(name) != BUILDDIR_NAME_NONE)
		return false;
	return !toolfile_is(name, made_by_tools);
}

/* List the guest's held-back paths.  Only those that may be work are counted, and come first. */
static void put_held(json_t *report, const struct exchange_queue *q)
{
	struct bytes path = bytes_text(""), why;
	json_auto_t *others = json_array();
	json_t *list = json_array();
	uint64_t count = 0;

	while (map_next(q->held[EXCHANGE_THEIRS], path, true, &path, &why)) {
		const bool is_work = may_be_work(path, why.at[0]);

		count += is_work;
		(void)add_path(is_work ? list : others, path);
	}
	(void)json_array_extend(list, others);
	field_set_number(report, "held_count", count);
	field_set(report, "held", list);
}

static void put_earlier(json_t *report, const json_t *state)
{
	field_set_number(report, "earlier_count", field_number(state, "earlier_count"));
	field_set(report, "earlier", json_deep_copy(json_object_get(state, "earlier")));
}

/* ---- reports ---- */

static json_t *compose_for_members(const json_t *state, bool is_unused)
{
	return json_pack("{s:s, s:s, s:s, s:b}", "pause", field_text(state, "pause"), "branch",
			 field_text(state, "branch"), "author", field_text(state, "author"),
			 "unused", is_unused);
}

static json_t *compose_for_guest(const json_t *state)
{
	const bool concerns_him = field_is(state, "pause", "") ||
				  field_is(state, "pause", "stopped") ||
				  field_is(state, "pause", "mass_change");

	return json_pack("{s:s}", "pause", concerns_him ? field_text(state, "pause") : "other");
}

static bool send_report(struct exchange_published *side, const struct exchange_folder *f,
			const char *id, json_t *report)
{
	char why[EXCHANGE_WHY];

	if (!side->name[0] || json_equal(report, side->sent))
		return true;
	json_t *request = json_pack("{s:s, s:s, s:s, s:O}", "name", side->name, "folder_id", f->id,
				    "id", id, "report", report);

	if (side->reached && !side->has_sent_position)
		(void)path_field_put(request, "unless_current", f->top);
	json_auto_t *answer = exchange_daemon_ask(f->daemon, "guest_publish", request, why);

	if (!answer)
		return false;
	json_decref(side->sent);
	side->sent = json_incref(report);
	side->has_sent_position = side->reached;
	return true;
}

bool exchange_publish_turn(struct exchange_publisher *p,
			   const struct exchange_folder folders[EXCHANGE_SIDES],
			   const json_t *state)
{
	bool has_sent = true;

	for (enum exchange_side s = 0; s < EXCHANGE_SIDES; s++) {
		struct exchange_published *side = &p->sides[s];
		json_auto_t *report = exchange_tree_need(
			s == EXCHANGE_OURS ? compose_for_members(state, p->is_unused)
					   : compose_for_guest(state));

		if (!json_object_get(state, "pause"))
			advance(side, &folders[s]);
		/* Before the first round has ended, the lists are incomplete. */
		if (side->reached) {
			(void)json_object_set(report, "position", side->reached);
			put_stuck(report, folders[s].queue, s);
		}
		if (side->reached && s == EXCHANGE_THEIRS)
			put_held(report, folders[s].queue);
		if (side->reached && s == EXCHANGE_OURS)
			put_earlier(report, state);
		/* The guest's private paths concern the members only when they stop a retirement.
		 */
		if (s == EXCHANGE_OURS && folders[s].queue->trees.is_closed[EXCHANGE_THEIRS])
			field_set_number(report, "his_held_count",
					 field_number(state, "his_held_count"));
		has_sent &= send_report(side, &folders[s], folders[EXCHANGE_THEIRS].id, report);
	}
	return has_sent;
}
