// SPDX-License-Identifier: MIT
/* owner_methods.c - the control methods that make and trust an owner key */
#include "daemon/rpc/members/owner_methods.h"
#include "daemon/rpc/method.h"
#include "folder/bucket/hostbucket.h"
#include "replica/parts/peers/node_people.h"

#define ID_BYTES_MIN 8 /* too many for anybody to make another record that starts alike */

static json_t *hex_json(struct bytes id)
{
	char text[2 * HASH_LEN + 1];

	ids_hex(id, text);
	return json_string(text);
}

static bool parse_action(const struct asked *a, enum owner_action *ret)
{
	static const char *const names[] = {
		[OWNER_FIRST] = "first", [OWNER_SUCCEED] = "succeed", [OWNER_REPLACE] = "replace"};

	for (size_t k = 0; k < ARRAY_LEN(names); k++) {
		if (field_is(a->parameters, "action", names[k])) {
			*ret = (enum owner_action)k;
			return true;
		}
	}
	return false;
}

static enum exits refuse(struct asked *a, enum owner_obstacle obstacle, const char *member)
{
	static const struct {
		const char *before, *after; /* the member's name, if there is one */
	} reasons[OWNER_OBSTACLES] = {
		[OBSTACLE_NOT_ADMIN] = {"this computer is not an admin", ""},
		[OBSTACLE_HAS_OWNER] = {"the folder already has one", ""},
		[OBSTACLE_NO_OWNER] = {"the folder has none that could appoint it", ""},
		[OBSTACLE_COMPATIBLE] = {"the folder is in compatible mode until an admin runs "
					 "peerfs 0.10.0 or later",
					 ""},
		[OBSTACLE_OLD_MEMBER] =
			{"", " runs an older version of peerfs. Upgrade peerfs on that computer "
			     "and let it connect, or remove it with \"peerfs retire\""},
		[OBSTACLE_NOT_SENIOR] = {"the members accept it only from the longest-serving "
					 "admin. Run the command on ",
					 ""},
	};

	return folders_failed(&a->say, EXIT_REFUSED, "cannot make an owner key: %s%s%s",
			      reasons[obstacle].before, member, reasons[obstacle].after);
}

/* Check for obstacles, and answer with what an appointment must sign. */
static enum exits check(struct asked *a, enum owner_action action)
{
	char name[MEMBER_NAME_MAX + 1] = "";
	const struct roster_member *member;
	struct owner_key owner;

	host_lock(a->folder->host);
	const struct roster *r = node_people_roster(host_node(a->folder->host));
	const enum owner_obstacle obstacle = roster_owner_obstacle(r, action, &member);

	if (member)
		memcpy(name, member->name, sizeof(name));
	json_decref(a->result);
	a->result = json_pack("{s:o}", "device", hex_json(BYTES_OF(a->d->device.pub.b)));
	if (roster_owner_key(r, &owner)) {
		field_set(a->result, "id", hex_json(BYTES_OF(owner.record.b)));
		field_set(a->result, "key", hex_json(BYTES_OF(owner.key->device.b)));
		field_set_text(a->result, "name", owner.key->name);
	}
	host_unlock(a->folder->host);
	return obstacle == OBSTACLE_NONE ? EXIT_DONE : refuse(a, obstacle, name);
}

enum err owner_methods_run(struct folder *f, struct owner_request *request)
{
	enum err e = hostbucket_is_read_only(f->host) ? ERR_ROFS : ERR_OK;

	while (!e && !request->is_done)
		e = host_step(f->host, &(struct event){.kind = EV_OWNER, .owner = request});
	return e ? e : host_fsync(f->host);
}

/* Find a recovery key by its name or its whole ID. */
static bool find_key(struct asked *a, const char *text, struct device_id *ret)
{
	uint32_t matches = 0;

	if (ids_unhex(text, ret->b, sizeof(ret->b)))
		return true;
	host_lock(a->folder->host);
	const struct roster *r = node_people_roster(host_node(a->folder->host));

	for (uint32_t k = 0; k < roster_count(r); k++) {
		const struct roster_member *m = roster_at(r, k);

		if (!m->sheet || m->role != ROLE_ADMIN || strcmp(m->name, text) != 0)
			continue;
		*ret = m->device;
		matches++;
	}
	host_unlock(a->folder->host);
	return matches == 1;
}

static enum exits on_owner_key(struct asked *a)
{
	const char *key = method_text(a, "key"), *appointment = method_text(a, "appointment");
	struct owner_request request = {.is_done = false};
	struct owner_record *o = &request.record;

	if (!parse_action(a, &request.action))
		return method_lacks(a, "action");
	const enum exits x = check(a, request.action);

	if (x || !key)
		return x;
	if (appointment && !ids_unhex(appointment, o->appointment, sizeof(o->appointment)))
		return method_lacks(a, "appointment");
	const enum err e =
		find_key(a, key, &o->key) ? owner_methods_run(a->folder, &request) : ERR_INVAL;

	if (e == ERR_INVAL)
		return folders_failed(&a->say, EXIT_USAGE,
				      "cannot make an owner key: \"%s\" does not name one recovery "
				      "key. To list them, run: peerfs devices",
				      key);
	if (e == ERR_FORGED)
		return folders_failed(&a->say, EXIT_REFUSED,
				      "cannot make an owner key: the present one has not "
				      "appointed it");
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot make an owner key: %s",
				      err_text(e));
	return check(a, OWNER_REPLACE); /* to answer with the new key */
}

static enum exits on_trust_owner_key(struct asked *a)
{
	const char *id = method_text(a, "id");
	struct owner_request request = {.action = OWNER_TRUST};
	const size_t len = id ? strlen(id) / 2 : 0;
	struct hash prefix;

	if (len < ID_BYTES_MIN || len > HASH_LEN || !ids_unhex(id, prefix.b, len))
		return folders_failed(&a->say, EXIT_USAGE,
				      "the ID of an owner key has at least %d hexadecimal digits",
				      2 * ID_BYTES_MIN);
	host_lock(a->folder->host);
	const bool is_known =
		roster_owner_find(node_people_roster(host_node(a->folder->host)),
				  (struct bytes){prefix.b, len}, &request.record.under);

	host_unlock(a->folder->host);
	if (!is_known)
		return folders_failed(&a->say, EXIT_NO_SUCH,
				      "this computer has not heard of the owner key %s. Connect it "
				      "to the admin that made the key, and try again",
				      id);
	const enum err e = owner_methods_run(a->folder, &request);

	if (e == ERR_EXIST)
		return folders_failed(&a->say, EXIT_REFUSED,
				      "cannot trust the owner key %s: it has appointed a successor",
				      id);
	return e ? folders_failed(&a->say, exits_of(e), "cannot trust the owner key: %s",
				  err_text(e))
		 : EXIT_DONE;
}

const struct method owner_methods[] = {
	{"owner_key", BY_NAME | AT_ONCE, on_owner_key, KEEPS_DATA},
	{"trust_owner_key", BY_NAME | AT_ONCE, on_trust_owner_key, KEEPS_DATA},
	{0},
};
