// SPDX-License-Identifier: MIT
/*
 * conflict_count.c - the conflicts of a folder in its status, and whom each of them concerns
 *
 * Conflicts that one decision resolves count as one, which concerns this device if any of them
 * does. These are all conflicts inside a git repository, and all conflict copies of one file.
 */
#include "daemon/rpc/conflict_count.h"
#include "os/field.h"
#include "replica/parts/query/node_parties.h"
#include "replica/tree/names.h"
#include "replica/tree/query/gitdir.h"

#define GROUPS_MAX 16 /* of authors, that are listed */
#define SUBJECT_MAX (2 * (sizeof(struct inode_id) + NAME_BYTES_MAX) + 1)

struct counting {
	uint64_t all, others;
	json_t *groups; /* the authors of the others' conflicts */
	json_t *subjects; /* by name_subject(): the authors, or null if it concerns this device */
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

/* Name the repository or the file of a conflict.  Returns false if no other conflict can share it.
 */
static bool name_subject(struct view *v, const struct conflict *conflict, char ret[SUBJECT_MAX])
{
	const struct shown *entry = &conflict->s;
	uint8_t original[NAME_BYTES_MAX];
	struct gitdir_place place;
	size_t len;

	if (gitdir_locate(v, entry->at, &place)) {
		ids_hex((struct bytes){(const uint8_t *)&place.repo, sizeof(place.repo)}, ret);
		return true;
	}
	if (conflict->kind != CONFLICT_CONTENT && conflict->kind != CONFLICT_NAME &&
	    conflict->kind != CONFLICT_COPY)
		return false;
	if (!names_original((struct bytes){entry->name, entry->name_len}, original, &len))
		return false;
	ids_hex((struct bytes){(const uint8_t *)&entry->at, sizeof(entry->at)}, ret);
	ids_hex((struct bytes){original, len}, ret + 2 * sizeof(entry->at));
	return true;
}

static bool on_conflict(void *counting, struct node *n, const struct conflict *conflict)
{
	struct counting *c = counting;
	char id[SUBJECT_MAX];
	json_auto_t *others = conflict_count_others(n, conflict);

	if (!name_subject(node_view(n), conflict, id)) {
		count(c, others);
		return true;
	}
	if (others && json_object_get(c->subjects, id))
		return true;
	if (json_object_set(c->subjects, id, others ? others : json_null()) != 0)
		count(c, NULL);
	return true;
}

void conflict_count_add(struct host *h, json_t *folder)
{
	json_auto_t *groups = json_array(), *subjects = json_object();
	struct counting c = {.groups = groups, .subjects = subjects};
	json_t *others;
	const char *id;

	if (host_conflicts(h, on_conflict, &c))
		return;
	json_object_foreach(subjects, id, others)
	{
		count(&c, others);
	}
	field_set_number(folder, "conflicts", c.all);
	field_set_number(folder, "others_conflicts", c.others);
	field_set(folder, "others_conflicts_by", json_incref(groups));
}
