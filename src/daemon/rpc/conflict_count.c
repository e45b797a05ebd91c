// SPDX-License-Identifier: MIT
/*
 * conflict_count.c - the conflicts of a folder in its status, and whom each of them concerns
 *
 * All conflicts inside a git repository count as one, which concerns this device if any does.
 */
#include "daemon/rpc/conflict_count.h"
#include "os/field.h"
#include "replica/parts/query/node_parties.h"
#include "replica/tree/query/gitdir.h"

#define GROUPS_MAX 16 /* of authors, that are listed */

struct counting {
	uint64_t all, others;
	json_t *groups; /* the authors of the others' conflicts */
	json_t *repositories; /* by id in hex: the authors, or null if it concerns this device */
};

json_t *conflict_count_others(struct node *n, const struct conflict *c)
{
	char text[PARTIES_TEXT_MAX];
	struct parties parties;

	node_parties_find(n, c, &parties);
	if (node_parties_judge(&parties) != CONCERN_NONE)
		return NULL;
	node_parties_text(&parties, text);
	return json_string(text);
}

static void count(struct counting *c, json_t *others)
{
	c->all++;
	if (!json_is_string(others))
		return;
	c->others++;
	for (size_t i = 0; i < json_array_size(c->groups); i++)
		if (json_equal(json_array_get(c->groups, i), others))
			return;
	if (json_array_size(c->groups) < GROUPS_MAX)
		(void)json_array_append(c->groups, others);
}

static bool on_conflict(void *counting, struct node *n, const struct conflict *conflict)
{
	struct counting *c = counting;
	struct gitdir_place place;
	char id[2 * sizeof(place.repo) + 1];
	json_auto_t *others = conflict_count_others(n, conflict);

	if (!gitdir_locate(node_view(n), conflict->s.at, &place)) {
		count(c, others);
		return true;
	}
	ids_hex((struct bytes){(const uint8_t *)&place.repo, sizeof(place.repo)}, id);
	if (others && json_object_get(c->repositories, id))
		return true;
	if (json_object_set(c->repositories, id, others ? others : json_null()) != 0)
		count(c, NULL);
	return true;
}

void conflict_count_add(struct host *h, json_t *folder)
{
	json_auto_t *groups = json_array(), *repositories = json_object();
	struct counting c = {.groups = groups, .repositories = repositories};
	json_t *others;
	const char *id;

	if (host_conflicts(h, on_conflict, &c))
		return;
	json_object_foreach(repositories, id, others)
	{
		count(&c, others);
	}
	field_set_number(folder, "conflicts", c.all);
	field_set_number(folder, "others_conflicts", c.others);
	field_set(folder, "others_conflicts_by", json_incref(groups));
}
