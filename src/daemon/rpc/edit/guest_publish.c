// SPDX-License-Identifier: MIT
/*
 * guest_publish.c - see guest_publish.h
 *
 * The request has only the keys that the exchange knows by now.  The others keep their values, so a
 * new process that is paused does not forget what has crossed.
 */
#include "daemon/rpc/edit/guest_publish.h"
#include "base/cleanup.h"
#include "daemon/rpc/guest_delay.h"
#include "daemon/rpc/guest_report.h"
#include "daemon/rpc/tell.h"

struct publishing {
	struct asked *asked;
	struct folder_id share; /* the guest's folder */
	bool is_for_guest;
	char key[GUESTS_KEY_MAX];
	json_t *changes;
	char *value;
	struct event event;
};

/* Return the report that this device has stored, or NULL.  The caller holds the lock. */
static json_t *load_own(const struct publishing *p, struct node *n)
{
	struct root_attr stored;
	json_auto_t *report = guest_report_load(n, p->key, &stored);

	return report && device_equal(&stored.author, &p->asked->d->device.pub)
		       ? json_incref(report)
		       : nullptr;
}

/* Fill in the event.  Returns ERR_EXIST if there is nothing to write. */
static enum err prepare(void *publishing, struct node *n)
{
	struct publishing *p = publishing;
	json_auto_t *report = load_own(p, n);
	auto_free char *old = report ? guest_report_encode(report) : nullptr;
	char terms[GUESTS_KEY_MAX];
	struct bytes unused;

	guests_key(&p->share, GUEST_KEY_TERMS, terms);
	if (!p->is_for_guest && view_xattr(node_view(n), INODE_ROOT, bytes_text(terms), &unused))
		return ERR_EXIST; /* The share has been removed, with its report. */
	if (!report)
		report = json_object();
	if (json_object_update(report, p->changes) < 0)
		return fail(ERR_NOMEM);
	p->value = guest_report_encode(report);
	if (!p->value)
		return fail(ERR_NOMEM);
	p->event.xattr.value = bytes_text(p->value);
	return old && strcmp(old, p->value) == 0 ? ERR_EXIST : ERR_OK;
}

/* Return true if the stored position covers all changes below a path.  The report itself is a later
 * change, so without this each new process would write a position. */
static bool is_up_to_date(const struct publishing *p, const char *path)
{
	struct folder *f = p->asked->folder;
	struct guest_delay delay = {};

	host_lock(f->host);
	json_auto_t *report = load_own(p, host_node(f->host));

	host_unlock(f->host);
	const struct guest_delay_query query = {f, path, json_object_get(report, "position"),
						nullptr};

	return json_object_size(query.position) && !guest_delay_measure(&query, &delay) &&
	       !delay.count;
}

enum exits guest_publish_answer(struct asked *a)
{
	struct publishing p = {a, .changes = json_object_get(a->parameters, "report"),
			       .event = {.kind = EV_XATTR, .by_daemon = true}};
	const char *path = method_path(a, "unless_current");
	char id[2 * sizeof(a->folder->id.b) + 1];

	ids_hex(BYTES_OF(a->folder->id.b), id);
	if (!field_is(a->parameters, "folder_id", id)) /* The name has gone to another folder. */
		return method_lacks(a, "folder_id");
	if (!ids_unhex(field_text(a->parameters, "id"), p.share.b, sizeof(p.share.b)))
		return method_lacks(a, "id");
	if (!json_is_object(p.changes))
		return method_lacks(a, "report");
	if (loop_own_removal(a->d->loop, a->folder) != REMOVAL_NONE) /* Nobody would take it. */
		return EXIT_DONE;
	p.is_for_guest = field_is(a->parameters, "id", id);
	guest_report_key(p.is_for_guest ? nullptr : &p.share, p.key);
	if (p.is_for_guest) /* This device's changes there have come from the original. */
		guest_delay_forget(json_object_get(p.changes, "position"), &a->d->device.pub);
	else if (path && is_up_to_date(&p, path))
		(void)json_object_del(p.changes, "position");
	p.event.xattr.inode = INODE_ROOT;
	p.event.xattr.key = bytes_text(p.key);
	const enum err e = host_step_if(a->folder->host, &p.event, prepare, &p);

	free(p.value);
	if (!e || e == ERR_EXIST || e == ERR_ROFS) /* The members see that the share is lost. */
		return EXIT_DONE;
	return folders_failed(&a->say, exits_of(e), "cannot record the share in \"%s\": %s",
			      a->name, err_text(e));
}
