// SPDX-License-Identifier: MIT
/* edit_mark.c - see edit_mark.h */
#include "daemon/rpc/edit/edit_mark.h"
#include "base/cleanup.h"
#include "codec/hlc.h"
#include "replica/stored_for.h"

/* A removed entry takes no attribute, so its mark covers this time in advance. */
constexpr int64_t REMOVAL_MS = 60'000;

uint64_t edit_mark_begin(const struct edit *edit)
{
	if (!method_text(edit->a, "via"))
		return 0;
	host_lock(edit->host);
	const uint64_t t = stored_for_now(host_node(edit->host));

	host_unlock(edit->host);
	return t;
}

struct marking {
	struct place at;
	struct event event;
};

static enum err find_entry(void *marking, struct node *n)
{
	struct marking *m = marking;
	struct shown entry;
	const enum err e = view_lookup(node_view(n), m->at.parent, m->at.name, &entry);

	if (e)
		return e;
	if (entry.kind == SHOWN_COPY) /* A conflict copy has no attributes of its own. */
		return ERR_NOENT;
	m->event.xattr.inode = entry.id;
	return ERR_OK;
}

/* Write a mark, or remove it if until_t is 0. */
static void put_mark(const struct edit *edit, uint64_t after_t, uint64_t until_t)
{
	const char *person = method_text(edit->a, "via");
	struct stored_for_mark mark = {edit->a->d->device.pub, after_t, until_t, ""};
	struct marking m = {edit->at, {.kind = EV_XATTR, .by_daemon = true}};
	char key[STORED_FOR_KEY_MAX];
	auto_wr value = {};

	if (!person)
		return;
	if (member_name_ok(bytes_text(person)))
		(void)snprintf(mark.person, sizeof(mark.person), "%s", person);
	stored_for_key(&mark, key);
	stored_for_encode(&mark, &value);
	m.event.xattr.key = bytes_text(key);
	m.event.xattr.value = until_t ? wr_view(&value) : (struct bytes){};
	if (!value.bad)
		(void)!host_step_if(edit->host, &m.event, find_entry, &m);
}

void edit_mark_changed(const struct edit *edit, uint64_t began_t)
{
	put_mark(edit, began_t, edit_mark_begin(edit));
}

void edit_mark_removal(const struct edit *edit, uint64_t began_t, bool stays)
{
	const uint64_t now_t = MAX(began_t, hlc_from_ms(host_wall_ms(edit->host)));

	put_mark(edit, began_t, stays ? 0 : now_t + hlc_from_ms(REMOVAL_MS));
}
