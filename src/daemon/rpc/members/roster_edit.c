// SPDX-License-Identifier: MIT
/* roster_edit.c - see roster_edit.h */
#include "daemon/rpc/members/roster_edit.h"
#include "daemon/rpc/method.h"
#include "folder/bucket/hostbucket.h"

struct folder *roster_edit_open(struct daemon *d, const struct membership *folder)
{
	struct folder *f = loop_get(d->loop, folder->name);

	if (!f || memcmp(&f->id, &folder->id, sizeof(f->id)) == 0)
		return f;
	loop_put(d->loop, f);
	return nullptr;
}

enum exits roster_edit_conclude(const struct membership *folder, enum err e,
				struct folders_say *say)
{
	if (!e)
		return EXIT_DONE;
	return folders_failed(say, exits_of(e), "cannot change the members of \"%s\": %s",
			      folder->name, err_text(e));
}

enum exits roster_edit_step(struct daemon *d, const struct membership *folder, struct event *ev,
			    struct folders_say *say)
{
	struct folder *f = roster_edit_open(d, folder);

	if (!f)
		return folders_none(d, folder->name, say);
	const enum err e = hostbucket_is_read_only(f->host) ? ERR_ROFS : host_step(f->host, ev);

	loop_put(d->loop, f);
	return roster_edit_conclude(folder, e, say);
}

enum exits roster_edit_write(struct daemon *d, const struct membership *folder,
			     const struct people_record *record, struct folders_say *say)
{
	struct event ev = {.kind = EV_INVITE, .invite.record = record};

	return roster_edit_step(d, folder, &ev, say);
}
