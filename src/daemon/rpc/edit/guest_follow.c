// SPDX-License-Identifier: MIT
/*
 * guest_follow.c - see guest_follow.h
 *
 * A restored directory is a new inode, and so is one that is made for the next client under the
 * same name.  The shared directory therefore gets a mark, a hidden attribute that only a restore
 * copies.  Its key ends with the guest folder's id.
 */
#include "daemon/rpc/edit/guest_follow.h"
#include "base/cleanup.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/tell.h"
#include "replica/guests.h"
#include "replica/tree/write/recreate.h"

struct following {
	struct asked *asked;
	struct folder_id guest_folder;
	struct event event;
	char mark[sizeof(RECREATE_MARK_PREFIX) + 2 * sizeof(struct folder_id)], key[GUESTS_KEY_MAX];
	struct wr terms;
	struct shown dir; /* at the path */
};

static enum err find_own_share(const struct following *f, struct node *n, struct guest_share *ret)
{
	auto_guests list = {};
	const enum err e = guests_load(n, &list);

	for (uint32_t i = 0; !e && i < list.count; i++) {
		*ret = list.at[i];
		if (memcmp(ret->folder.b, f->guest_folder.b, sizeof(ret->folder.b)) == 0 &&
		    device_equal(&ret->computer, &f->asked->d->device.pub))
			return ERR_OK;
	}
	return e ? e : ERR_NOENT;
}

/* Fill in the event.  Returns ERR_EXIST if there is nothing to do. */
static enum err prepare(void *following, struct node *n)
{
	struct following *f = following;
	struct view *v = node_view(n);
	struct guest_share share;
	struct bytes unused;
	struct shown shared;
	enum err e = find_own_share(f, n, &share);

	if (e || (e = tell_walk(v, f->asked->rest, &f->dir)))
		return e;
	const bool is_marked = view_xattr(v, f->dir.id, bytes_text(f->mark), &unused) == ERR_OK;

	if (view_find(v, share.dir, &shared) == ERR_OK) {
		if (!inode_equal(shared.id, f->dir.id))
			return ERR_NOENT;
		f->event.xattr.inode = f->dir.id;
		f->event.xattr.key = bytes_text(f->mark);
		f->event.xattr.value = bytes_text("1");
		return is_marked ? ERR_EXIST : ERR_OK;
	}
	if (!is_marked || f->dir.type != TYPE_DIR)
		return ERR_NOENT;
	share.dir = f->dir.id;
	guests_encode(&share, &f->terms);
	guests_key(&share.folder, GUEST_KEY_TERMS, f->key);
	f->event.xattr.inode = INODE_ROOT;
	f->event.xattr.key = bytes_text(f->key);
	f->event.xattr.value = wr_view(&f->terms);
	return f->terms.bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum exits guest_follow_answer(struct asked *a)
{
	struct following f = {a, .event = {.kind = EV_XATTR, .by_daemon = true},
			      .mark = RECREATE_MARK_PREFIX};

	if (!ids_unhex(field_text(a->parameters, "id"), f.guest_folder.b, sizeof(f.guest_folder.b)))
		return method_lacks(a, "id");
	ids_hex(BYTES_OF(f.guest_folder.b), f.mark + strlen(RECREATE_MARK_PREFIX));
	const enum err e = host_step_if(a->folder->host, &f.event, prepare, &f);

	wr_fini(&f.terms);
	if (e && e != ERR_EXIST)
		return folders_failed(&a->say, exits_of(e), "cannot follow the share to %s: %s",
				      a->path, err_text(e));
	a->result = json_pack("{s:o}", "directory", version_request_id(f.dir.id.inc, f.dir.id.op));
	return EXIT_DONE;
}
