// SPDX-License-Identifier: MIT
/* rule_status.c - a folder's merge rules and the devices to upgrade, as JSON */
#include "daemon/rpc/rule_status.h"
#include "os/clock.h"
#include "os/field.h"
#include "replica/parts/peers/node_rules.h"

/* The names are part of the JSON interface.  A rule of a later version is named by its bit. */
static json_t *rule_names(uint32_t rules)
{
	json_t *list = json_array();

	for (unsigned bit = 0; rules >> bit; bit++) {
		const uint32_t rule = rules & (1U << bit);

		if (rule == RULE_SEEN_REMOVAL)
			(void)json_array_append_new(list, json_string("seen_removal"));
		else if (rule & ~RULES_OF_HELPERS)
			(void)json_array_append_new(list, json_sprintf("rule_%u", bit));
	}
	return list;
}

static json_t *outdated_json(const struct node_outdated *member, uint32_t needed)
{
	char id[2 * sizeof(member->device.b) + 1];

	ids_hex(BYTES_OF(member->device.b), id);
	return json_pack("{s:s, s:s, s:o, s:b}", "name", member->name, "device", id, "lacks",
			 rule_names(member->lacks), "tree_may_differ",
			 (member->lacks & needed & ~RULE_LARGE_ROSTER) != 0);
}

void rule_status_add(struct folder *f, json_t *object)
{
	struct node_rules_report rules;
	struct node_outdated member;
	json_t *outdated = json_array();
	uint32_t cursor = 0;

	host_lock(f->host);
	struct node *n = host_node(f->host);

	node_rules_report(n, clock_usec(), &rules);
	while (node_rules_next_outdated(n, &cursor, &member))
		(void)json_array_append_new(outdated, outdated_json(&member, rules.needed));
	host_unlock(f->host);
	field_set(object, "rules", rule_names(rules.active));
	field_set(object, "rules_needed", rule_names(rules.needed));
	field_set(object, "needs_upgrade", outdated);
	field_set_signed(object, "refusals", rules.refusals);
	if (rules.refused[0])
		field_set_text(object, "refused_device", rules.refused);
}
