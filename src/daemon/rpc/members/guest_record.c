// SPDX-License-Identifier: MIT
/* guest_record.c - see guest_record.h */
#include "daemon/rpc/members/guest_record.h"
#include "base/hash.h"
#include "replica/tree/view/root_keys.h"

enum err guest_record_put(struct host *h, const char *name, struct bytes value)
{
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = INODE_ROOT, .key = bytes_text(name), .value = value}};
	const enum err e = host_step(h, &ev);

	return e == ERR_NODATA ? ERR_OK : e;
}

enum err guest_record_put_hashed(struct host *h, const struct guest_share *share, const char *kind,
				 struct bytes value, const char *suffix)
{
	char prefix[GUESTS_KEY_MAX], digits[2 * GUEST_RECORD_HASH_BYTES + 1];
	char key[XATTR_NAME_MAX_BYTES + 1];
	struct hash hash;

	guests_prefix(&share->folder, kind, prefix);
	hash_blake(value, &hash);
	ids_hex((struct bytes){hash.b, GUEST_RECORD_HASH_BYTES}, digits);
	(void)snprintf(key, sizeof(key), "%s%s%s%.40s", prefix, digits, suffix[0] ? "." : "",
		       suffix);
	return guest_record_put(h, key, value);
}

enum err guest_record_remove_hashed(struct host *h, const struct guest_share *share,
				    const char *kind)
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
		const enum err e = guest_record_put(h, keys.key, (struct bytes){});

		if (e)
			return e;
	}
}

enum exits guest_record_conclude(struct asked *a, enum err e)
{
	if (!e)
		e = host_fsync(a->folder->host);
	if (!e)
		return EXIT_DONE;
	return folders_failed(&a->say, exits_of(e), "cannot record the guest in \"%s\": %s",
			      a->folder->name, err_text(e));
}

enum exits guest_record_find(struct asked *a, struct guest_share *ret)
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
		return guest_record_conclude(a, e);
	for (uint32_t i = 0; i < list.count; i++) {
		*ret = list.at[i];
		if (memcmp(ret->folder.b, id.b, sizeof(id.b)) == 0)
			return EXIT_DONE;
	}
	return folders_failed(&a->say, EXIT_NO_SUCH, "\"%s\" has no such guest", a->folder->name);
}
