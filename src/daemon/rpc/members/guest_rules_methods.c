// SPDX-License-Identifier: MIT
/* guest_rules_methods.c - see guest_rules_methods.h */
#include "daemon/rpc/members/guest_rules_methods.h"
#include "base/cleanup.h"
#include "daemon/rpc/members/guest_record.h"
#include "daemon/rpc/tell.h"
#include "replica/tree/view/root_keys.h"

/* The key of replaced rules has the prefix, the guest folder's id, a hash and a directory's id. */
constexpr size_t RULES_ID_BYTES = 8;
constexpr size_t RULES_HASH_AT = sizeof(GUESTS_RULES_PREFIX) + 2 * RULES_ID_BYTES;
constexpr size_t RULES_DIRECTORY_AT = RULES_HASH_AT + 2 * GUEST_RECORD_HASH_BYTES + 1;

static enum exits on_guest_keep_rules(struct asked *a)
{
	struct guest_share share = {};
	auto_wr text = {};
	const enum exits x = guest_record_find(a, &share);

	if (x)
		return x;
	if (!method_text(a, "directory"))
		return method_lacks(a, "directory");
	if (!ctl_get_bytes(json_object_get(a->parameters, "text"), &text) || !text.len)
		return method_lacks(a, "text");
	text.len = MIN(text.len, (size_t)XATTR_VALUE_MAX_BYTES); /* The parser reads no more. */
	return guest_record_conclude(a, guest_record_put_hashed(a->folder->host, &share,
								GUESTS_RULES_PREFIX, wr_view(&text),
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

const struct method guest_rules_methods[] = {
	{"guest_keep_rules", BY_NAME | AT_ONCE, on_guest_keep_rules, KEEPS_DATA},
	{"guest_rules", BY_NAME | AT_ONCE, on_guest_rules, KEEPS_DATA},
	{0},
};
