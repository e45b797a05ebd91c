// SPDX-License-Identifier: MIT
/* missing_path.c - say who removed or moved a path that does not exist */
#include "daemon/rpc/contents/missing_path.h"
#include "base/cleanup.h"
#include "folder/hosthistory.h"
#include "replica/parts/peers/node_people.h"
#include "replica/plans/past_path.h"
#include "replica/special/trash_path.h"
#include "replica/stored_for.h"
#include <time.h>

struct ending {
	struct past_entry entry; /* the path's own, or that of a directory above it */
	int path_len; /* of that entry, within the request's path */
	char author[2 * MEMBER_NAME_MAX + 16];
	char now[PATHS_ENTRY_MAX]; /* where the entry is now, below the mount point; or "" */
};

/* Find the last component of the path that has ended.  Returns false unless the path has existed.
 */
static bool find_ending(struct view *v, const struct asked *a, struct ending *ret)
{
	struct past_dir dir;
	struct past_entry entry;

	past_root(&dir);
	for (const char *rest = a->rest;;) {
		const struct bytes name = past_path_component(&rest);
		const bool is_last = !rest[strspn(rest, "/")];

		if (!name.len)
			return ret->entry.ended;
		if (is_last ? past_lookup(v, &dir, name, PAST_NOW, &entry)
			    : past_enter(v, &dir, name, &entry))
			return false;
		if (entry.ended) {
			ret->entry = entry;
			ret->path_len = (int)((const char *)name.at + name.len - a->path);
		}
		dir = entry.dir;
	}
}

static void name_author(struct node *n, struct ending *e)
{
	const struct device_id device = node_author_device(n, e->entry.until.inc);
	const struct people *people = node_people_get(n);
	const struct people_label label =
		people ? roster_people_label_of(people, &device) : (struct people_label){};
	const struct stored_for stored_for = stored_for_end(n, &e->entry);
	char name[MEMBER_NAME_MAX + 1];

	(void)node_author(n, e->entry.until.inc, name);
	if (stored_for.is_set && strcmp(stored_for.person, name) != 0)
		(void)snprintf(e->author, sizeof(e->author), "%s through %s",
			       stored_for.person[0] ? stored_for.person : "somebody", name);
	else if (label.person[0] && !label.is_default && strcmp(label.person, name) != 0)
		(void)snprintf(e->author, sizeof(e->author), "%s, on %s,", label.person, name);
	else
		(void)snprintf(e->author, sizeof(e->author), "%s",
			       name[0] ? name : "an unknown computer");
}

static void describe(struct asked *a, const struct ending *e)
{
	const time_t seconds = (time_t)(e->entry.until_ms / 1000);
	const char *below = a->path + e->path_len;
	const bool is_above = below[strspn(below, "/")] != '\0';
	const bool is_trashed = trash_path_level(bytes_text(e->now)) != TRASH_OUTSIDE;
	const int mount_len = (int)(a->rest - a->path);
	const int object_len = is_above ? e->path_len : (int)strlen("it");
	const char *object = is_above ? a->path : "it";
	char when[32] = "at an unknown time";
	struct tm local;

	if (localtime_r(&seconds, &local))
		(void)strftime(when, sizeof(when), "on %F at %R", &local);
	if (e->now[0] && !is_trashed)
		(void)folders_failed(&a->say, EXIT_NO_SUCH,
				     "%s does not exist: %s moved %.*s %s. That is now %.*s%s",
				     a->path, e->author, object_len, object, when, mount_len,
				     a->path, e->now);
	else
		(void)folders_failed(&a->say, EXIT_NO_SUCH,
				     "%s does not exist: %s %s %.*s%s %s. To get it back, run "
				     "peerfs restore on it.",
				     a->path, e->author, e->entry.moved ? "moved" : "removed",
				     object_len, object,
				     is_trashed       ? " to the trash"
				     : e->entry.moved ? " away"
						      : "",
				     when);
}

void missing_path_explain(struct asked *a)
{
	auto_free struct ending *e = calloc(1, sizeof(*e));
	struct host *h = a->folder->host;

	if (!e)
		return;
	hosthistory_lock(h);
	const bool is_known = find_ending(node_view(host_node(h)), a, e);

	if (is_known) {
		name_author(host_node(h), e);
		if (!e->entry.moved ||
		    view_path(node_view(host_node(h)), e->entry.inode, e->now, sizeof(e->now)))
			e->now[0] = '\0';
	}
	hosthistory_unlock(h);
	if (is_known)
		describe(a, e);
}
