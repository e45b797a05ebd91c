// SPDX-License-Identifier: MIT
/* guest_methods.c - the methods of peerfs-control(5) that read and change the records of shares */
#include "daemon/rpc/members/guest_methods.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "daemon/rpc/guest_list.h"
#include "daemon/rpc/guest_report.h"
#include "daemon/rpc/members/dependents.h"
#include "daemon/rpc/members/guest_access.h"
#include "daemon/rpc/person_view.h"
#include "daemon/rpc/tell.h"
#include "person/team.h"
#include "replica/guests.h"
#include "replica/members/access_date.h"
#include "replica/tree/view/root_keys.h"

/* The key of replaced rules has the prefix, the guest folder's id, a hash and a directory's id. */
constexpr size_t RULES_ID_BYTES = 8;
constexpr size_t RULES_HASH_BYTES = 16;
constexpr size_t RULES_HASH_AT = sizeof(GUESTS_RULES_PREFIX) + 2 * RULES_ID_BYTES;
constexpr size_t RULES_DIRECTORY_AT = RULES_HASH_AT + 2 * RULES_HASH_BYTES + 1;

static enum exits on_guests(struct asked *a)
{
	a->result = json_pack("{s:o}", "guests",
			      a->folder ? guest_list_at(a->d, a->folder, a->rest, true)
					: guest_list_all(a->d));
	return EXIT_DONE;
}

/* Set an attribute of the root, or remove it if value.at is NULL. */
static enum err put_attribute(struct host *h, const char *name, struct bytes value)
{
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = INODE_ROOT, .key = bytes_text(name), .value = value}};
	const enum err e = host_step(h, &ev);

	return e == ERR_NODATA ? ERR_OK : e;
}

/* Do that for one key of a share. */
static enum err put(struct host *h, const struct guest_share *share, enum guest_key key,
		    struct bytes value)
{
	char name[GUESTS_KEY_MAX];

	guests_key(&share->folder, key, name);
	return put_attribute(h, name, value);
}

static enum err put_terms(struct host *h, const struct guest_share *share)
{
	auto_wr value = {};

	guests_encode(share, &value);
	return value.bad ? fail(ERR_NOMEM) : put(h, share, GUEST_KEY_TERMS, wr_view(&value));
}

static enum err put_until(struct host *h, const struct guest_share *share)
{
	auto_wr value = {};

	wr_u64(&value, (uint64_t)share->until_ms);
	return value.bad ? fail(ERR_NOMEM) : put(h, share, GUEST_KEY_UNTIL, wr_view(&value));
}

/* Store a value under a key of a share that ends with the value's hash and a suffix. */
static enum err put_hashed(struct host *h, const struct guest_share *share, const char *kind,
			   struct bytes value, const char *suffix)
{
	char prefix[GUESTS_KEY_MAX], digits[2 * RULES_HASH_BYTES + 1];
	char key[XATTR_NAME_MAX_BYTES + 1];
	struct hash hash;

	guests_prefix(&share->folder, kind, prefix);
	hash_blake(value, &hash);
	ids_hex((struct bytes){hash.b, RULES_HASH_BYTES}, digits);
	(void)snprintf(key, sizeof(key), "%s%s%s%.40s", prefix, digits, suffix[0] ? "." : "",
		       suffix);
	return put_attribute(h, key, value);
}

static enum err remove_hashed(struct host *h, const struct guest_share *share, const char *kind)
{
	char prefix[GUESTS_KEY_MAX];
	struct root_keys keys = {.prefix = prefix};

	guests_prefix(&share->folder, kind, prefix);
	for (;;) {
		host_lock(h);
		keys.view = node_view(host_node(h));
		const bool is_found = root_keys_next(&keys);

		host_unlock(h);
		if (!is_found)
			return keys.error;
		const enum err e = put_attribute(h, keys.key, (struct bytes){});

		if (e)
			return e;
	}
}

/* The terms go first, so that an interruption never leaves a share without its revocation. */
static enum err remove_share(struct host *h, const struct guest_share *share)
{
	char report[GUESTS_KEY_MAX];

	for (enum guest_key key = GUEST_KEY_TERMS; key < GUEST_KEYS; key++) {
		const enum err e = put(h, share, key, (struct bytes){});

		if (e)
			return e;
	}
	guest_report_key(&share->folder, report);
	enum err e = put_attribute(h, report, (struct bytes){});

	if (!e)
		e = remove_hashed(h, share, GUESTS_RELEASE_PREFIX);
	return e ? e : remove_hashed(h, share, GUESTS_RULES_PREFIX);
}

static enum exits conclude(struct asked *a, enum err e)
{
	if (!e)
		e = host_fsync(a->folder->host);
	if (!e)
		return EXIT_DONE;
	return folders_failed(&a->say, exits_of(e), "cannot record the guest in \"%s\": %s",
			      a->folder->name, err_text(e));
}

static bool is_admin(const struct asked *a)
{
	host_lock(a->folder->host);
	const enum role role = node_role(host_node(a->folder->host), &a->d->device.pub);

	host_unlock(a->folder->host);
	return role == ROLE_ADMIN;
}

static enum exits refuse(struct asked *a)
{
	return folders_failed(&a->say, EXIT_REFUSED,
			      "cannot change the guests of \"%s\": only an admin may do that. To "
			      "see who is one, run: peerfs devices",
			      a->folder->name);
}

/* Apply the optional parameters "guest", "role" and "until_ms" to a share. */
static enum exits read_terms(struct asked *a, struct guest_share *share)
{
	const char *guest = method_text(a, "guest"), *role_name = method_text(a, "role");
	enum role role = share->is_reader ? ROLE_READER : ROLE_WRITER;

	if (guest && !member_name_ok(bytes_text(guest)))
		return method_lacks(a, "guest");
	if (role_name &&
	    (!role_parse(role_name, &role) || role < ROLE_READER || role > ROLE_WRITER))
		return method_lacks(a, "role");
	if (guest)
		(void)snprintf(share->guest, sizeof(share->guest), "%s", guest);
	share->is_reader = role == ROLE_READER;
	if (!json_object_get(a->parameters, "until_ms"))
		return EXIT_DONE;
	share->until_ms = method_integer(a, "until_ms");
	if (share->until_ms < 0)
		return method_lacks(a, "until_ms");
	const struct access_facts access = {role, share->until_ms, host_wall_ms(a->folder->host)};

	if (access_date_check(access) == ACCESS_DATE_OK)
		return EXIT_DONE;
	return folders_failed(&a->say, EXIT_USAGE,
			      "cannot set that date in \"%s\": it has passed, by the members' "
			      "clocks. Give a later one.",
			      a->folder->name);
}

static enum exits find_guest_folder(struct asked *a, struct guest_share *share)
{
	const char *name = method_text(a, "guest_folder");

	if (!name || !member_name_ok(bytes_text(name)) || strcmp(name, a->folder->name) == 0)
		return method_lacks(a, "guest_folder");
	struct folder *f = loop_get(a->d->loop, name);

	if (!f)
		return folders_none(a->d, name, &a->say);
	share->folder = f->id;
	loop_put(a->d->loop, f);
	(void)snprintf(share->folder_name, sizeof(share->folder_name), "%s", name);
	return EXIT_DONE;
}

static enum err write_note(struct folder *f, struct hash value)
{
	const struct people_record note = {
		.action = PEOPLE_TEAM, .stage = PEOPLE_STAGE_OFFERED, .id = value};

	return host_step(f->host, &(struct event){.kind = EV_INVITE, .invite.record = &note});
}

static enum err write_notes(struct folder *his, const struct membership *original)
{
	for (size_t k = 0; k < original->removals_count; k++) {
		const struct membership_removal *r = &original->removals[k];
		const enum err e =
			r->is_in_force ? write_note(his, team_receipt(&his->id, r)) : ERR_OK;

		if (e)
			return e;
	}
	const enum err e = write_note(his, membership_guest_link(&his->id, &original->id));

	return e ? e : host_fsync(his->host);
}

/* Record in the guest's folder whose later revocations it follows (R29 in src/person). */
static enum err name_original(struct asked *a, const struct guest_share *share)
{
	auto_view view = person_view_take(a->d);

	if (!view)
		return fail(ERR_NOMEM);
	const struct membership *original = person_view_folder(view, a->folder->name);
	struct folder *his = original ? loop_get(a->d->loop, share->folder_name) : nullptr;

	if (!his) /* One of the two has closed just now. */
		return fail(ERR_NOENT);
	const enum err e = write_notes(his, original);

	loop_put(a->d->loop, his);
	return e;
}

static enum exits on_guest_add(struct asked *a)
{
	struct guest_share share = {.computer = a->d->device.pub};
	struct host *h = a->folder->host;
	struct shown dir;

	if (!is_admin(a))
		return refuse(a);
	enum exits x = find_guest_folder(a, &share);

	if (!x)
		x = read_terms(a, &share);
	if (x)
		return x;
	host_lock(h);
	enum err e = tell_walk(node_view(host_node(h)), a->rest, &dir);

	host_unlock(h);
	if (e || dir.type != TYPE_DIR)
		return folders_failed(&a->say, EXIT_USAGE,
				      "cannot share %s: it is no synchronized directory. To see "
				      "why, run: peerfs why PATH",
				      a->path);
	share.dir = dir.id;
	e = name_original(a, &share);
	if (!e && share.until_ms)
		e = put_until(h, &share);
	return conclude(a, e ? e : put_terms(h, &share));
}

static enum exits find_share(struct asked *a, struct guest_share *ret)
{
	const char *text = method_text(a, "id");
	struct folder_id id;
	auto_guests list = {};

	if (!text || !ids_unhex(text, id.b, sizeof(id.b)))
		return method_lacks(a, "id");
	host_lock(a->folder->host);
	const enum err e = guests_load(host_node(a->folder->host), &list);

	host_unlock(a->folder->host);
	if (e)
		return conclude(a, e);
	for (uint32_t i = 0; i < list.count; i++) {
		*ret = list.at[i];
		if (memcmp(ret->folder.b, id.b, sizeof(id.b)) == 0)
			return EXIT_DONE;
	}
	return folders_failed(&a->say, EXIT_NO_SUCH, "\"%s\" has no such guest", a->folder->name);
}

static enum err put_changes(struct asked *a, const struct guest_share *share)
{
	struct host *h = a->folder->host;

	if (field_flag(a->parameters, "remove")) {
		const enum err e = remove_share(h, share);

		/* R31 in src/person.  Without the note, a keeper only keeps a copy too many. */
		if (!e && field_flag(a->parameters, "drained"))
			(void)!write_note(a->folder, team_guest_end(&share->folder));
		return e;
	}
	const char *release = method_path(a, "release");

	if (release)
		return release[0] ? put_hashed(h, share, GUESTS_RELEASE_PREFIX, bytes_text(release),
					       "")
				  : ERR_INVAL;
	if (field_flag(a->parameters, "revoked"))
		return put(h, share, GUEST_KEY_REVOKED, bytes_text("1"));
	if (field_flag(a->parameters, "retiring"))
		return put(h, share, GUEST_KEY_RETIRING,
			   bytes_text(field_flag(a->parameters, "gives_up_unsent")
					      ? GUESTS_GIVE_UP_UNSENT
					      : "1"));
	if (json_is_false(json_object_get(a->parameters, "retiring")))
		return put(h, share, GUEST_KEY_RETIRING, (struct bytes){});
	if (json_object_get(a->parameters, "until_ms"))
		return put_until(h, share);
	return put_terms(h, share);
}

/* Return true if a share is lost, and this computer has its guest's folder. */
static bool keeps_lost_share(const struct asked *a, const struct guest_share *share)
{
	struct host *h = a->folder->host;
	bool is_here = false;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++)
		is_here |= memcmp(&f->id, &share->folder, sizeof(f->id)) == 0;
	host_lock(h);
	const enum role role = node_role(host_node(h), &share->computer);

	host_unlock(h);
	return is_here && guests_judge(share, role, host_wall_ms(h)) == GUEST_LOST;
}

static bool may_change(const struct asked *a, const struct guest_share *share)
{
	if (is_admin(a))
		return true;
	if (!field_flag(a->parameters, "remove"))
		return false;
	if (device_equal(&share->computer, &a->d->device.pub)) /* It ends its own exchange. */
		return true;
	return keeps_lost_share(a, share); /* Only a keeper can end the guest's access then. */
}

static enum exits on_guest_set(struct asked *a)
{
	struct guest_share share = {};
	enum exits x = find_share(a, &share);

	if (x)
		return x;
	if (!may_change(a, &share))
		return refuse(a);
	x = read_terms(a, &share);
	return x ? x : conclude(a, put_changes(a, &share));
}

static enum exits on_guest_apply(struct asked *a)
{
	auto_view view = person_view_take(a->d);

	if (!view)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	const bool is_revoked =
		guest_access_is_revoked(a->d, view->mine, person_view_folder(view, a->name));
	const enum exits x = is_revoked ? dependents_follow(a->d, a->name, &a->say) : EXIT_DONE;

	return x ? x : guest_access_apply(a->d, a->name, &a->say);
}

static enum exits on_guest_keep_rules(struct asked *a)
{
	struct guest_share share = {};
	auto_wr text = {};
	const enum exits x = find_share(a, &share);

	if (x)
		return x;
	if (!method_text(a, "directory"))
		return method_lacks(a, "directory");
	if (!ctl_get_bytes(json_object_get(a->parameters, "text"), &text) || !text.len)
		return method_lacks(a, "text");
	text.len = MIN(text.len, (size_t)XATTR_VALUE_MAX_BYTES); /* The parser reads no more. */
	return conclude(a, put_hashed(a->folder->host, &share, GUESTS_RULES_PREFIX, wr_view(&text),
				      method_text(a, "directory")));
}

/* The caller holds the lock. */
static enum err describe_next_rules(struct root_keys *keys, json_t *o)
{
	struct bytes text;

	if (!root_keys_next(keys))
		return keys->error;
	const enum err e = view_xattr(keys->view, INODE_ROOT, bytes_text(keys->key), &text);

	if (e)
		return e;
	field_set(o, "next", ctl_bytes(bytes_text(keys->key)));
	field_set(o, "text", ctl_bytes(text));
	if (strlen(keys->key) > RULES_DIRECTORY_AT)
		field_set(o, "directory", tell_text(keys->key + RULES_DIRECTORY_AT));
	return ERR_OK;
}

static enum exits on_guest_rules(struct asked *a)
{
	struct root_keys keys = {.prefix = GUESTS_RULES_PREFIX};
	auto_wr after = {};

	if (ctl_get_bytes(json_object_get(a->parameters, "after"), &after) && after.len)
		memcpy(keys.key, after.at, MIN(after.len, sizeof(keys.key) - 1));
	a->result = json_object();
	host_lock(a->folder->host);
	keys.view = node_view(host_node(a->folder->host));
	const enum err e = describe_next_rules(&keys, a->result);

	host_unlock(a->folder->host);
	if (e)
		return folders_failed(&a->say, exits_of(e), "cannot read \"%s\": %s",
				      a->folder->name, err_text(e));
	return EXIT_DONE;
}

const struct method guest_methods[] = {
	{"guests", BY_PATH | OR_ALL | AT_ONCE, on_guests, KEEPS_DATA},
	{"guest_add", BY_PATH | AT_ONCE, on_guest_add, KEEPS_DATA},
	{"guest_set", BY_NAME | AT_ONCE, on_guest_set, KEEPS_DATA},
	{"guest_apply", BY_NAME | AT_ONCE, on_guest_apply, KEEPS_DATA},
	{"guest_keep_rules", BY_NAME | AT_ONCE, on_guest_keep_rules, KEEPS_DATA},
	{"guest_rules", BY_NAME | AT_ONCE, on_guest_rules, KEEPS_DATA},
	{0},
};
