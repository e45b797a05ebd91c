// SPDX-License-Identifier: MIT
/* guests.c - see guests.h */
#include "replica/guests.h"
#include "base/cleanup.h"
#include "base/room.h"
#include "replica/members/access_date.h"
#include "replica/parts/core/core.h"
#include "replica/root_attrs.h"
#include "replica/tree/view/root_keys.h"
#include <stdio.h>
#include <stdlib.h>

#define PREFIX "peerfs.guest."

static constexpr size_t KEY_ID_BYTES = 8;

void guests_key(const struct folder_id *folder, enum guest_key key, char ret[GUESTS_KEY_MAX])
{
	static const char *const suffixes[GUEST_KEYS] = {"", ".until", ".revoked", ".retiring"};
	char id[2 * KEY_ID_BYTES + 1];

	ids_hex((struct bytes){folder->b, KEY_ID_BYTES}, id);
	(void)snprintf(ret, GUESTS_KEY_MAX, PREFIX "%s%s", id, suffixes[key]);
}

void guests_prefix(const struct folder_id *folder, const char *kind, char ret[GUESTS_KEY_MAX])
{
	char id[2 * KEY_ID_BYTES + 1];

	ids_hex((struct bytes){folder->b, KEY_ID_BYTES}, id);
	(void)snprintf(ret, GUESTS_KEY_MAX, "%s%s.", kind, id);
}

static void put_name(struct wr *to, const char *name)
{
	wr_u8(to, (uint8_t)strlen(name));
	wr_bytes(to, bytes_text(name));
}

void guests_encode(const struct guest_share *share, struct wr *to)
{
	wr_raw(to, &share->folder, sizeof(share->folder));
	wr_raw(to, &share->computer, sizeof(share->computer));
	ids_key_inode(to, share->dir);
	wr_u8(to, share->is_reader);
	put_name(to, share->guest);
	put_name(to, share->folder_name);
}

/* Read a name, which may be empty, into a zeroed buffer. */
static bool read_name(struct rd *r, char ret[MEMBER_NAME_MAX + 1])
{
	const struct bytes name = rd_bytes(r, rd_u8(r));

	if (!name.len)
		return true;
	if (!member_name_ok(name))
		return false;
	memcpy(ret, name.at, name.len);
	return true;
}

bool guests_decode(struct bytes value, struct guest_share *ret)
{
	struct rd r = rd_of(value);

	*ret = (struct guest_share){};
	rd_copy(&r, &ret->folder, sizeof(ret->folder));
	rd_copy(&r, &ret->computer, sizeof(ret->computer));
	ret->dir = ids_rd_key_inode(&r);
	const uint8_t flags = rd_u8(&r);

	ret->is_reader = flags;
	return flags <= 1 && read_name(&r, ret->guest) && read_name(&r, ret->folder_name) &&
	       ret->folder_name[0] && rd_done(&r);
}

/* Read the decisions about a share.  An unreadable one must not count as absent. */
static enum err load_decisions(struct node *n, struct guest_share *share)
{
	for (enum guest_key k = GUEST_KEY_UNTIL; k < GUEST_KEYS; k++) {
		char key[GUESTS_KEY_MAX];
		struct bytes value;

		guests_key(&share->folder, k, key);
		const enum err e = view_xattr(n->view, INODE_ROOT, bytes_text(key), &value);

		if (e == ERR_NODATA)
			continue;
		if (e)
			return e;
		struct rd r = rd_of(value);

		if (k == GUEST_KEY_UNTIL)
			share->until_ms = (int64_t)(rd_u64(&r) & INT64_MAX);
		share->is_revoked |= k == GUEST_KEY_REVOKED;
		share->is_retiring |= k == GUEST_KEY_RETIRING;
		if (k == GUEST_KEY_RETIRING)
			share->gives_up_unsent =
				bytes_equal(value, bytes_text(GUESTS_GIVE_UP_UNSENT));
	}
	return ERR_OK;
}

/* Append the share under a key, unless the key holds a decision or an invalid record. */
static enum err load_one(struct node *n, const char *key, struct guests *list)
{
	char expected[GUESTS_KEY_MAX];
	struct guest_share share;
	struct bytes value;
	enum err e = view_xattr(n->view, INODE_ROOT, bytes_text(key), &value);

	if (e || !guests_decode(value, &share) || !node_knows(n, &share.computer))
		return e;
	guests_key(&share.folder, GUEST_KEY_TERMS, expected);
	if (strcmp(key, expected) != 0)
		return ERR_OK;
	e = load_decisions(n, &share);
	if (e)
		return e;
	struct guest_share *at = room_for_one(list->at, list->count, &list->room, sizeof(share));

	if (!at)
		return fail(ERR_NOMEM);
	list->at = at;
	at[list->count++] = share;
	return ERR_OK;
}

enum err guests_load(struct node *n, struct guests *list)
{
	struct root_keys keys = {.view = n->view, .prefix = PREFIX};

	list->count = 0;
	while (root_keys_next(&keys)) {
		const enum err e = load_one(n, keys.key, list);

		if (e)
			return e;
	}
	return keys.error;
}

void guests_fini(struct guests *list)
{
	free(list->at);
}

enum err guests_load_releases(struct node *n, const struct folder_id *folder, struct wr *to)
{
	char prefix[GUESTS_KEY_MAX];
	struct root_keys keys = {.view = n->view, .prefix = prefix};
	auto_wr path = {};

	guests_prefix(folder, GUESTS_RELEASE_PREFIX, prefix);
	while (root_keys_next(&keys)) {
		struct root_attr attr;
		const enum err e = root_attrs_get(n, keys.key, &attr, &path);

		if (e)
			return e;
		if (node_role(n, &attr.author) != ROLE_ADMIN)
			continue;
		if (!path.len || memchr(path.at, 0, path.len))
			continue;
		wr_bytes(to, wr_view(&path));
		wr_u8(to, 0);
	}
	return to->bad ? fail(ERR_NOMEM) : keys.error;
}

static int64_t due_date(const struct guest_share *share, int64_t present_ms, int64_t now_ms)
{
	if (!share->until_ms || share->until_ms > now_ms)
		return share->until_ms;
	if (present_ms && present_ms <= now_ms + GUESTS_SOON_MS)
		return present_ms;
	return now_ms + GUESTS_SOON_MS;
}

struct guest_access guests_due_access(const struct guest_share *share,
				      const struct guest_seat *seat, int64_t now_ms)
{
	assert(!seat->is_guest || !seat->is_own_writer);

	/* It must be able to revoke the inviting computer (R29 in src/person).  No admin has a
	 * date. */
	if (seat->is_own_writer && seat->access.role == ROLE_WRITER && !seat->access.until_ms)
		return (struct guest_access){ROLE_ADMIN, 0};
	if (!seat->is_guest)
		return seat->access;
	if (share->is_revoked || share->is_retiring)
		return seat->access;
	return (struct guest_access){share->is_reader ? ROLE_READER : ROLE_WRITER,
				     due_date(share, seat->access.until_ms, now_ms)};
}

enum guest_state guests_judge(const struct guest_share *share, enum role computer_role,
			      int64_t now_ms)
{
	const struct access_facts access = {ROLE_WRITER, share->until_ms, now_ms};

	if (computer_role < ROLE_WRITER) /* No other computer has the base. */
		return GUEST_LOST;
	if (share->is_retiring) /* This brings in what he wrote before a revocation, too. */
		return GUEST_RETIRING;
	if (share->is_revoked)
		return GUEST_REVOKED;
	if (access_date_judge(access) == ACCESS_ENDED)
		return GUEST_ENDED;
	return GUEST_ACTIVE;
}

static bool has_heard_guest(const struct guest_member *all, size_t count)
{
	bool has_joined = false; /* He may have joined through another member. */

	for (const struct guest_member *m = all; m < all + count; m++) {
		if (m->is_guest && m->contact != GUEST_HEARD)
			return false;
		has_joined |= m->is_guest;
	}
	return has_joined;
}

bool guests_is_awaited(const struct guest_share *share, const struct guest_member *all,
		       size_t count, const struct guest_member *member)
{
	if (member->role == ROLE_NONE)
		return false;
	if (member->contact == GUEST_HEARD || member->contact == GUEST_RELAYED)
		return false;
	if (!member->is_guest) /* It can only have what the guest's computers have too. */
		return !has_heard_guest(all, count);
	if (member->contact == GUEST_SENDING)
		return true;
	return member->role >= ROLE_WRITER && !share->gives_up_unsent;
}
