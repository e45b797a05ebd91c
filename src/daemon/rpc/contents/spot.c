// SPDX-License-Identifier: MIT
/* spot.c - see spot.h */
#include "daemon/rpc/contents/spot.h"
#include "base/cleanup.h"
#include "daemon/rpc/databases.h"
#include "daemon/rpc/health/health.h"
#include "daemon/rpc/tell.h"
#include "folder/hostrebuild.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/gc/node_thin_early.h"
#include "replica/parts/load/node_backfill.h"

void spot_refresh(struct spot_of *p)
{
	struct backfill_status history;

	p->paused = host_policy(p->f->host).paused;
	host_lock(p->f->host);
	struct node *n = host_node(p->f->host);

	node_keeping(n, &p->keeping);
	p->keeping.no_room &= !node_thin_early_expects_space(n);
	node_counts(n, &p->counts);
	p->count = node_members(n, p->members, MEMBERS_MAX);
	p->idle = node_idle(n);
	p->loading = node_checkpoint_is_behind(n);
	p->settled = hostrebuild_is_over(p->f->host);
	node_backfill_status(n, &history);
	p->keeping.fetching |= p->keeping.keeps && history.is_fetching;
	host_unlock(p->f->host);
	p->others = p->connected = p->heard = p->served = 0;
	for (const struct node_member *m = p->members; m < p->members + p->count; m++) {
		if (m->self || m->sheet || m->role == ROLE_NONE)
			continue;
		p->others++;
		p->connected += m->connected;
		p->heard += m->heard;
		p->served += m->connected && !m->lacks;
	}
}

enum exits spot_in(struct daemon *d, struct folder *f, const char *rest, struct spot_of **ret,
		   struct folders_say *say)
{
	auto_free struct spot_of *p = calloc(1, sizeof(*p));

	if (!p)
		return folders_failed(say, EXIT_FAILED, "out of memory");
	p->f = f;
	host_lock(f->host);
	const enum err e = tell_walk(node_view(host_node(f->host)), rest, &p->s);

	host_unlock(f->host);
	if (databases_is_journal(f->host, rest))
		return folders_failed(
			say, EXIT_FALSE,
			"%s is a SQLite journal file, so it stays on this computer. Its commits "
			"are shared with the database. Run the command on that.",
			rest + (rest[0] == '/'));
	struct mount_why why;
	if (e && !folders_why(d, f, rest, &why) && why.entry.private)
		return folders_failed(say, EXIT_FALSE,
				      "%s is ignored, so it stays on this computer only. To see "
				      "the rule, run peerfs why on it.",
				      rest + (rest[0] == '/'));
	if (e) {
		const bool is_missing = e == ERR_NOENT || e == ERR_NOTDIR;

		if (!is_missing && health_require(f, say)) /* That message has the cause. */
			return EXIT_FAILED;
		return folders_failed(say, is_missing ? EXIT_NO_SUCH : EXIT_FAILED,
				      "cannot find %s in folder \"%s\": %s",
				      rest + (rest[0] == '/'), f->name, err_text(e));
	}
	spot_refresh(p);
	*ret = p;
	p = NULL;
	return EXIT_DONE;
}

struct inode_id spot_inode(const struct spot_of *p)
{
	return p->s.type == TYPE_DIR ? p->s.id : p->s.file;
}
