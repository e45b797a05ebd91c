// SPDX-License-Identifier: MIT
/* personal_losses.c - see personal_losses.h; person/personal_circle.c decides */
#include "daemon/rpc/contents/personal_losses.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/hostpersonal.h"
#include "folder/jobs/sealed_attrs.h"

struct losses { /* by the first member that is found; the next is named once that one is out */
	struct host *host;
	const struct mine *mine;
	const struct membership *members;
	struct device_id author;
	uint64_t count;
};

static void count_loss(void *losses, const struct device_id *author)
{
	struct losses *l = losses;

	if (l->count) {
		l->count += device_equal(author, &l->author);
		return;
	}
	if (!personal_circle_blames(l->mine, l->members, author,
				    hostpersonal_doubts(l->host, author)))
		return;
	l->author = *author;
	l->count = 1;
}

static void count_losses_of(struct losses *l, const struct device_id *device)
{
	struct device_id key;

	if (hostpersonal_find_key(l->host, device, &key))
		(void)!sealed_attrs_each_spoiled(l->host, device, &key, count_loss, l);
}

void personal_losses_add_status(struct folder *f, const struct person_view *view, json_t *folder)
{
	struct losses l = {f->host, view->mine, .members = person_view_folder(view, f->name)};
	char name[MEMBER_NAME_MAX + 1], id[2 * sizeof(l.author.b) + 1];

	if (!l.members || l.members->own_role < ROLE_READER)
		return;
	count_losses_of(&l, &l.mine->facts.self);
	for (size_t k = 0; k < l.mine->own.count; k++)
		count_losses_of(&l, &l.mine->own.at[k].device);
	if (!l.count)
		return;
	host_lock(f->host);
	node_display_name(host_node(f->host), &l.author, name);
	host_unlock(f->host);
	ids_hex(BYTES_OF(l.author.b), id);
	json_t *o = json_pack("{s:s}", "by_device", id);

	tell_put(o, "by", name);
	field_set_number(o, "count", l.count);
	field_set(folder, "personal_copies_removed", o);
}
