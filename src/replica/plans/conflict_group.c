// SPDX-License-Identifier: MIT
/* conflict_group.c - see conflict_group.h */
#include "replica/plans/conflict_group.h"
#include "replica/claims.h"
#include "replica/parts/peers/node_people.h"
#include "replica/parts/query/node_parties.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/query/past.h"

static void find_person(struct node *n, uint64_t writer, char ret[MEMBER_NAME_MAX + 1])
{
	const struct device_id device = node_author_device(n, writer);
	const struct people *people = node_people_get(n);
	const struct roster *r = node_people_roster(n);

	ret[0] = '\0';
	if (!people)
		return;
	const struct people_label label = roster_people_label_of(people, &device);

	if (label.is_default)
		return;
	for (uint32_t k = 0; k < roster_count(r); k++)
		if (roster_at(r, k)->role != ROLE_NONE &&
		    strcmp(roster_at(r, k)->name, label.person) == 0)
			return;
	memcpy(ret, label.person, sizeof(label.person));
}

static struct conflict_author author_of(struct node *n, uint64_t writer)
{
	struct conflict_author author = {};

	author.is_own = node_author(n, writer, author.name);
	find_person(n, writer, author.person);
	return author;
}

/* Set the author, device and timestamp of a member. */
static void find_author(struct node *n, struct conflict_member *member)
{
	const struct dot seen = member->seen.version;
	struct side_source source = {.writer = seen.inc ? seen.inc : member->entry.id.inc};
	struct conflict_author *author = &member->author;
	struct past_version version = {0};

	if (!past_content(node_view(n), member->entry.file, seen, &version) && version.content_len)
		source = node_parties_find_source(n, &member->entry, &version);
	member->t = version.t;
	past_version_fini(&version);
	member->device = node_author_device(n, source.writer);
	author->is_via = source.is_via;
	author->is_own = git_conflict_author(n, plan_name_bytes(&member->seen.name), source.writer,
					     author->name) &&
			 !source.is_via;
	if (source.is_via)
		memcpy(author->person, source.via, sizeof(author->person));
	else
		find_person(n, source.writer, author->person);
}

static void add_member(struct conflict_group *g, struct node *n, const struct shown *entry)
{
	const struct bytes name = {entry->name, entry->name_len};
	struct shown rival;

	/* The view lists an entry once for each reason. */
	for (uint32_t k = 0; k < g->count; k++)
		if (bytes_equal(plan_name_bytes(&g->members[k].seen.name), name))
			return;
	if (g->count == CONFLICT_GROUP_MAX)
		return;
	if (bytes_equal(name, plan_name_bytes(&g->listed.name)))
		g->holder = (int32_t)g->count;
	struct conflict_member *member = &g->members[g->count++];

	member->entry = *entry;
	member->seen = plan_actions_observe(n, entry);
	find_author(n, member);
	member->is_adopted = doubled_is_conflict(node_view(n), entry, &rival);
}

static void add_listed(struct conflict_group *g, struct node *n, const struct listed_conflict *c)
{
	struct shown now;

	assert(inode_equal(c->entry.at, g->listed.entry.at));
	if (view_lookup(node_view(n), c->entry.at, (struct bytes){c->entry.name, c->entry.name_len},
			&now) ||
	    !inode_equal(now.id, c->entry.id))
		return;
	g->has_survived |= c->kind == CONFLICT_SURVIVORS;
	g->is_location |= c->kind == CONFLICT_SURVIVORS || c->kind == CONFLICT_RENAMED_TWICE ||
			  c->kind == CONFLICT_EMPTIED || c->kind == CONFLICT_MOVE_SKIPPED ||
			  c->kind == CONFLICT_JOINED;
	add_member(g, n, &now);
}

static void add_holder(struct conflict_group *g, struct node *n)
{
	struct shown holder;

	if (view_lookup(node_view(n), g->listed.entry.at, plan_name_bytes(&g->listed.name),
			&holder))
		return;
	if (holder.type == TYPE_DIR)
		g->is_beside_dir = true;
	else
		add_member(g, n, &holder);
}

static void find_removal(struct conflict_group *g, struct node *n)
{
	const struct shown *entry = &g->members[0].entry;
	struct past_conflict sides;
	struct origin pinned;

	if (past_conflict(node_view(n), entry, &sides))
		return;
	/* Only this device's history has a removal that an open file has outlasted.  "conflicts"
	 * does not list it, because all devices must show the same. */
	if (ancestor_pinned_removal(node_view(n), entry, &pinned))
		sides.removed = (struct stamp){pinned.t, pinned.dot.inc};
	g->has_removal = sides.removed.t > 0;
	g->remover = author_of(n, sides.removed.inc);
	past_conflict_fini(&sides);
}

static void find_emptied(struct conflict_group *g, struct node *n)
{
	g->is_emptied = emptied_find(node_view(n), g->listed.entry.id, &g->emptied);
	if (!g->is_emptied)
		return;
	g->mover = author_of(n, g->emptied.move.dot.inc);
	g->emptier = author_of(n, g->emptied.removal.dot.inc);
}

static void examine_indexes(struct conflict_group *g, struct node *n)
{
	const struct shown *holder = &g->members[g->holder].entry;

	g->is_refreshed_index = git_conflict_is_refreshed_index(n, holder);
	for (int32_t k = 0; k < (int32_t)g->count; k++)
		g->members[k].is_index_of_head =
			k != g->holder && git_conflict_is_index_of_head(
						  g->listed.repo, n, &g->members[k].entry, holder);
}

void conflict_group_gather(struct conflict_group *g, struct node *n,
			   const struct listed_conflict *listed, uint32_t count)
{
	assert(count > 0);

	memset(g, 0, offsetof(struct conflict_group, members));
	g->listed = listed[0];
	g->holder = -1;
	for (uint32_t k = 0; k < count; k++)
		add_listed(g, n, &listed[k]);
	if (!g->count)
		return;
	if (listed->entry.type == TYPE_DIR)
		find_emptied(g, n);
	else
		add_holder(g, n);
	if (g->count == 1)
		find_removal(g, n);
	if (listed->repo && g->holder >= 0 && g->count > 1)
		examine_indexes(g, n);
	g->is_claimed =
		claims_protect(n, (struct place){listed->entry.at, plan_name_bytes(&listed->name)});
}

void conflict_group_plan_accept(const struct conflict_group *g, struct plan_actions *list)
{
	assert(g->count > 0);

	plan_actions_reset(list);
	list->dir = g->listed.entry.at;
	list->name = g->listed.name;
	for (uint32_t k = 0; k < g->count; k++)
		plan_actions_expect(list, (struct plan_entry){.name = g->members[k].seen.name,
							      .match = PLAN_MATCH_ANYTHING});
	plan_actions_add(list, (struct plan_action){.kind = PLAN_ACCEPT});
}
