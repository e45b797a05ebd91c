// SPDX-License-Identifier: MIT
/* meter.c - report the progress of a restore to the command that asked for it */
#include "daemon/rpc/meter.h"
#include "codec/manifest.h"
#include "os/clock.h"
#include "os/ctl.h"
#include <fcntl.h>
#include <stdlib.h>

#define SEND_USEC 50000
#define DEPTH_MAX 2048

struct cursor { /* a directory, and the last name that was counted in it */
	struct past_dir dir;
	uint16_t name_len;
	uint8_t name[NAME_BYTES_MAX];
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

/* Advance the cursor, and count the entry if it is a file.  Returns false at the end. */
static bool count_next(struct meter *m, struct host *h, struct cursor *c, uint64_t moment,
		       struct past_entry *ret)
{
	struct past_version version = {0};

	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool found =
		!past_next(v, &c->dir, (struct bytes){c->name, c->name_len}, moment, ret, NULL);

	if (found && ret->type == TYPE_FILE && !past_version(v, ret->inode, moment, &version))
		add_size(&m->total_bytes, past_bytes(&version));
	host_unlock(h);
	past_version_fini(&version);
	if (!found)
		return false;
	m->total_files += ret->type == TYPE_FILE;
	c->name_len = ret->name_len;
	memcpy(c->name, ret->name, ret->name_len);
	return true;
}

static void count_tree(struct meter *m, const struct recall_choice *choice, uint64_t moment)
{
	struct cursor *stack = calloc(DEPTH_MAX, sizeof(*stack));
	struct past_entry entry;

	if (!stack)
		return;
	stack[0].dir = choice->entry.dir;
	for (size_t depth = 1; depth > 0;) {
		if (!count_next(m, choice->folder->host, &stack[depth - 1], moment, &entry))
			depth--;
		else if (entry.type == TYPE_DIR && depth < DEPTH_MAX)
			stack[depth++] = (struct cursor){.dir = entry.dir};
	}
	free(stack);
}

struct meter meter_start(int fd, const struct recall_choice *choice, uint64_t moment)
{
	struct meter m = {.fd = fd};

	if (fd < 0 || fcntl(fd, F_SETFL, O_NONBLOCK) < 0)
		return (struct meter){.fd = -1};
	if (choice->entry.type == TYPE_DIR) {
		count_tree(&m, choice, moment);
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
