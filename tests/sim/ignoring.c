// SPDX-License-Identifier: MIT
/* ignoring.c - the mount's part in withholding first versions: see ignoring.h */
#include "ignoring.h"
#include "base/ignore.h"
#include "replica/content/content_impl.h"
#include "replica/content/first_versions.h"
#include "replica/node_impl.h"
#include "replica/parts/fs/node_local.h"
#include "simfile.h"
#include "simnode.h"

#define IGNORED_NAME "key"
#define LONGEST_WAIT_USEC (FIRST_VERSIONS_FILL_USEC + FIRST_VERSIONS_MOUNT_USEC)

static bool is_up(const struct simnode *n)
{
	return n->node && !n->dying && !n->w->failed;
}

void ignoring_allow_wait(struct simnode *n, struct event *ev)
{
	if (!n->w->p->withholds)
		return;
	ev->make.may_wait = ev->make.has_rules = true;
	if (ev->make.what.type == TYPE_FILE && world_chance(n->w, 3))
		ev->make.what.mode = 0600;
}

static void copy_file(struct simnode *n, struct inode_id dir, const char *name)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {dir, bytes_text(name), {.type = TYPE_FILE, .mode = 0644}}};

	if (!is_up(n))
		return;
	ignoring_allow_wait(n, &ev);
	if (!simnode_step(n, &ev) && is_up(n))
		simfile_write(n, ev.make.inode);
}

void ignoring_copy(struct simnode *n, struct inode_id dir)
{
	if (!n->w->p->withholds || world_chance(n->w, 3))
		return;
	copy_file(n, dir, "a");
	copy_file(n, dir, IGNORED_NAME);
	if (!world_chance(n->w, 4))
		copy_file(n, dir, IGNORE_FILE_NAME);
}

void ignoring_asked(struct simnode *n, uint64_t question)
{
	const uint64_t usual = world_chance(n->w, 8) ? FIRST_VERSIONS_MOUNT_USEC : SIM_SECOND / 20;

	if (!world_chance(n->w, 20))
		world_timer_of(n, TIMER_JUDGE, world_about(n->w, usual))->a = question;
}

static void move_if_ignored(struct simnode *n, struct inode_id inode)
{
	const struct bytes name = bytes_text(IGNORED_NAME);
	const struct file *f = content_current(n->node->content, inode);
	struct shown s;

	if (view_find(node_view(n->node), inode, &s) || s.type != TYPE_FILE ||
	    !bytes_equal((struct bytes){s.name, s.name_len}, name))
		return;
	struct event ev = {.kind = EV_UNLINK,
			   .is_intended = true,
			   .name = {s.at, name, .has_ignored_copy = true}};
	const uint64_t draft = f && f->active ? f->active->no : 0;

	world_say(n->w, "node %u: moves a key to the ignored tree", n->no);
	simfile_removed(n);
	n->moved = (struct moved_draft){draft, n->life};
	if (simnode_step(n, &ev))
		n->moved.draft = 0;
}

void ignoring_judge(struct simnode *n, uint64_t question)
{
	struct event answer = {.kind = EV_IGNORING, .ignoring = {IGNORING_JUDGED, question}};
	struct inode_id inode;

	for (uint32_t k = 0; is_up(n) && node_local_get_fill_entry(n->node, k, &inode); k++)
		if (!inode_none(inode))
			move_if_ignored(n, inode);
	if (is_up(n))
		(void)!simnode_step(n, &answer);
}

static void check_moved(struct simnode *n, struct content *c)
{
	if (!n->moved.draft || n->moved.life != n->life) /* A power cut may undo the move. */
		return;
	const struct file *f = content_file_of_work(c, n->moved.draft);

	if (!f)
		n->moved.draft = 0;
	else if (f->sealing && f->sealing->no == n->moved.draft)
		world_fail(n->w, "node %u: publishes a file that has moved to the ignored tree",
			   n->no);
}

void ignoring_step(struct simnode *n)
{
	if (!n->w->p->withholds || !is_up(n))
		return;
	struct content *c = n->node->content;

	check_moved(n, c);
	for (const struct file *f = content_after(c, NULL); f; f = content_after(c, f)) {
		if (!content_is_withheld(f))
			continue;
		if (first_versions_deadline(c) > n->w->now + LONGEST_WAIT_USEC)
			world_fail(n->w, "node %u: withholds a file without a limit", n->no);
	}
}
