// SPDX-License-Identifier: MIT
/* owner_status.c - a folder's owner key, as JSON */
#include "daemon/rpc/owner_status.h"
#include "os/field.h"
#include "replica/members/roster_owner.h"
#include "replica/members/roster_recovery.h"
#include "replica/parts/peers/node_people.h"

#define NEW_MS (INT64_C(3) * 24 * 3600 * 1000) /* for so long, a new owner key is announced */

static json_t *key_json(const struct owner_key *owner)
{
	char id[2 * HASH_LEN + 1];
	json_t *o = json_object();

	ids_hex(BYTES_OF(owner->record.b), id);
	field_set_text(o, "id", id);
	field_set_text(o, "name", owner->key ? owner->key->name : "unknown");
	field_set_text(o, "by", owner->author ? owner->author->name : "an unknown device");
	return o;
}

static json_t *rivals_json(const struct roster *r)
{
	const struct roster_member *member;
	json_t *list = json_array();
	struct owner_key theirs;

	for (uint32_t cursor = 0; (member = roster_owner_next_rival(r, &cursor, &theirs));) {
		json_t *o = key_json(&theirs);

		field_set_text(o, "trusted_by", member->name);
		field_set_flag(o, "replaced", roster_owner_has_replaced(r, &theirs));
		(void)json_array_append_new(list, o);
	}
	return list;
}

/* Call it under the lock. */
static bool find_doubt(const struct folder *f, struct owner_doubt *ret)
{
	struct node *n = host_node(f->host);
	const struct people *people = node_people_get(n);

	return people && roster_recovery_find_doubt(node_people_roster(n), people, ret);
}

static json_t *doubt_json(const struct owner_doubt *doubt)
{
	char id[2 * sizeof(doubt->key->device.b) + 1];
	json_t *o = json_object();

	ids_hex(BYTES_OF(doubt->key->device.b), id);
	field_set_text(o, "name", doubt->key->name);
	field_set_text(o, "device", id);
	field_set_text(o, "by", doubt->maker->name);
	return o;
}

void owner_status_add_doubt(const struct folder *f, json_t *folder)
{
	struct owner_doubt doubt;

	host_lock(f->host);
	field_set(folder, "doubtful_owner_key",
		  find_doubt(f, &doubt) ? doubt_json(&doubt) : json_null());
	host_unlock(f->host);
}

bool owner_status_find_doubt(const struct folder *f, const struct device_id *key,
			     struct hash *ret_approval)
{
	struct owner_doubt doubt;

	host_lock(f->host);
	const bool is_found = find_doubt(f, &doubt) && device_equal(&doubt.key->device, key);

	host_unlock(f->host);
	if (is_found)
		*ret_approval = doubt.approval;
	return is_found;
}

void owner_status_add(const struct folder *f, json_t *folder)
{
	const int64_t now_ms = host_wall_ms(f->host);
	const struct roster_member *unused;
	struct owner_key owner;

	host_lock(f->host);
	const struct roster *r = node_people_roster(host_node(f->host));

	if (roster_owner_key(r, &owner)) {
		const int64_t since_ms = roster_owner_since_ms(r);
		json_t *o = key_json(&owner);

		field_set_flag(o, "new", since_ms > now_ms - NEW_MS);
		field_set(folder, "owner_key", o);
	}
	field_set_flag(folder, "owner_key_possible",
		       roster_owner_obstacle(r, OWNER_FIRST, &unused) == OBSTACLE_NONE);
	field_set(folder, "other_owner_keys", rivals_json(r));
	field_set_flag(folder, "recovery_key_revocable",
		       roster_recovery_cover(r) == RECOVERY_REVOCABLE);
	field_set_flag(folder, "lacks_second_admin", roster_recovery_lacks_second_admin(r));
	host_unlock(f->host);
	owner_status_add_doubt(f, folder);
}

bool owner_status_is_key(const struct folder *f, const struct device_id *device)
{
	host_lock(f->host);
	const bool is_key = roster_owner_is(node_people_roster(host_node(f->host)), device);

	host_unlock(f->host);
	return is_key;
}
