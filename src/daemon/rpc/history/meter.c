// SPDX-License-Identifier: MIT
/* meter.c - report the progress of a restore to the command that asked for it */
#include "daemon/rpc/history/meter.h"
#include "base/treewalk.h"
#include "codec/manifest.h"
#include "folder/hosthistory.h"
#include "os/clock.h"
#include "os/ctl.h"
#include <fcntl.h>

#define SEND_USEC 50000

struct totals_walk {
	struct meter *meter;
	struct host *host;
	uint64_t moment;
};

static void add_size(uint64_t *sum, struct bytes manifest)
{
	const uint64_t size = manifest_size(manifest);

	*sum += MIN(size, INT64_MAX - *sum);
}

static void send_figures(struct meter *m)
{
	struct ctl socket = {.fd = m->fd, .passed = -1};
	json_t *figures =
		json_pack("{s:I, s:I, s:I, s:I}", "files", (json_int_t)m->files, "total_files",
			  (json_int_t)m->total_files, "bytes", (json_int_t)m->bytes, "total_bytes",
			  (json_int_t)m->total_bytes);

	if (figures)
		(void)!ctl_send(&socket, figures, -1);
	json_decref(figures);
	m->sent_usec = clock_usec();
}

/* Count the next entry if it is a file.  A directory that cannot be read counts as finished. */
static enum err count_next(void *arg, struct treewalk *walk, void *dir)
{
	const struct totals_walk *t = arg;
	struct past_version version = {0};
	struct past_entry entry;

	hosthistory_lock(t->host);
	struct view *v = node_view(host_node(t->host));
	const bool found = !past_next(v, dir, treewalk_position(walk), t->moment, &entry, NULL);

	if (found && entry.type == TYPE_FILE && !past_version(v, entry.inode, t->moment, &version))
		add_size(&t->meter->total_bytes, past_bytes(&version));
	hosthistory_unlock(t->host);
	past_version_fini(&version);
	if (!found)
		return ERR_NOENT;
	t->meter->total_files += entry.type == TYPE_FILE;
	treewalk_advance(walk, (struct bytes){entry.name, entry.name_len});
	if (entry.type == TYPE_DIR)
		(void)treewalk_enter(walk, &entry.dir);
	return ERR_OK;
}

static void count_tree(struct meter *m, struct host *h, const struct version_choice *choice,
		       uint64_t moment)
{
	struct totals_walk t = {m, h, moment};
	struct treewalk walk;

	if (treewalk_init(&walk, sizeof(struct past_dir), PLAN_DEPTH_MAX))
		return;
	(void)treewalk_enter(&walk, &choice->entry.dir);
	(void)!treewalk_run(&walk, &(struct treewalk_visitor){.arg = &t, .next = count_next});
	treewalk_free(&walk);
}

struct meter meter_start(struct host *h, int fd, const struct version_choice *choice,
			 uint64_t moment)
{
	struct meter m = {.fd = fd};

	if (fd < 0 || fcntl(fd, F_SETFL, O_NONBLOCK) < 0)
		return (struct meter){.fd = -1};
	if (choice->entry.type == TYPE_DIR) {
		count_tree(&m, h, choice, moment);
	} else if (choice->entry.type == TYPE_FILE) {
		m.total_files = 1;
		add_size(&m.total_bytes, past_bytes(&choice->version));
	}
	send_figures(&m);
	return m;
}

void meter_add_file(struct meter *m, struct bytes manifest)
{
	if (m->fd < 0)
		return;
	m->files++;
	add_size(&m->bytes, manifest);
	if (m->files == m->total_files || clock_usec() - m->sent_usec >= SEND_USEC)
		send_figures(m);
}
