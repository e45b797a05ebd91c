// SPDX-License-Identifier: MIT
/*
 * birthtime.c - answer STATX, which is GETATTR with a creation time
 *
 * An inode was created at the time of its first record.  An adopted one is older, and has that time
 * in a hidden extended attribute.
 */
#include "fuse/birthtime.h"
#include "base/rd.h"
#include "fuse/cache/context.h"
#include <linux/fuse.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define STORED_KEY "peerfs.created" /* It has no namespace, so no release shows it. */
#define MARK 1 /* in the padding of the request, which the kernel sets to 0 */
#define NS_PER_SECOND 1000000000

/* struct fuse_statx_out of protocol 7.39 (Linux 6.6), which older headers lack. */
struct reply_time {
	int64_t seconds;
	uint32_t ns, reserved;
};

struct reply {
	uint64_t valid_seconds;
	uint32_t valid_ns, flags;
	uint64_t spare[2];
	uint32_t mask, blksize;
	uint64_t attributes;
	uint32_t nlink, uid, gid;
	uint16_t mode, padding;
	uint64_t ino, size, blocks, attributes_mask;
	struct reply_time atime, btime, ctime, mtime;
	uint32_t rdev_major, rdev_minor, dev_major, dev_minor;
	uint64_t more_spare[14];
};
static_assert(sizeof(struct reply) == 288, "the kernel refuses any other size");

void birthtime_translate(struct fuse_buf *request)
{
	struct fuse_in_header *header = request->mem;
	struct fuse_getattr_in *in = (void *)(header + 1); /* STATX starts with the same fields. */

	assert(request->size >= sizeof(*header) + sizeof(*in));
	header->opcode = FUSE_GETATTR;
	in->dummy = MARK;
}

static bool is_asked(void)
{
	const struct fuse_in_header *header = context_request();
	const struct fuse_getattr_in *in = (const void *)(header + 1);

	assert(header->opcode == FUSE_GETATTR);
	return in->dummy == MARK;
}

/* Return the time in a stored value, or 0.  Any writer can send one. */
static int64_t decode(struct bytes value)
{
	struct rd r = rd_of(value);
	const uint64_t ns = rd_u64(&r);

	return r.bad || rd_left(&r) || ns > INT64_MAX ? 0 : (int64_t)ns;
}

int64_t birthtime_of(struct mount *m, struct inode_id inode)
{
	struct view_attr attr;
	struct bytes value;

	if (!is_asked())
		return 0;
	if (!unionfs_xattr(m->fs, inode, bytes_text(STORED_KEY), &value) && decode(value))
		return decode(value);
	return unionfs_attr(m->fs, inode, &attr) ? 0 : attr.made_ns;
}

enum err birthtime_store(struct event *ev)
{
	assert(ev->kind == EV_XATTR);
	ev->xattr.key = bytes_text(STORED_KEY);
	return decode(ev->xattr.value) ? ERR_OK : fail(ERR_INVAL);
}

struct attr_value birthtime_attribute(int64_t birth_ns, uint8_t value[BIRTHTIME_VALUE_BYTES])
{
	bytes_put_u64(value, (uint64_t)birth_ns);
	return (struct attr_value){
		.field = ATTR_XATTR,
		.xattr = {bytes_text(STORED_KEY), {value, BIRTHTIME_VALUE_BYTES}}};
}

static struct reply_time time_of(struct timespec t)
{
	return (struct reply_time){.seconds = t.tv_sec, .ns = (uint32_t)t.tv_nsec};
}

void birthtime_reply(fuse_req_t req, const struct stat *st, int64_t birth_ns, double timeout)
{
	if (!is_asked()) {
		(void)fuse_reply_attr(req, st, timeout);
		return;
	}
	const struct timespec birth = {birth_ns / NS_PER_SECOND, birth_ns % NS_PER_SECOND};
	const uint64_t seconds = (uint64_t)timeout;
	const struct reply reply = {
		.valid_seconds = seconds,
		.valid_ns = (uint32_t)((timeout - (double)seconds) * NS_PER_SECOND),
		.mask = STATX_BASIC_STATS | STATX_BTIME,
		.blksize = (uint32_t)st->st_blksize,
		.nlink = (uint32_t)st->st_nlink,
		.uid = st->st_uid,
		.gid = st->st_gid,
		.mode = (uint16_t)st->st_mode,
		.ino = st->st_ino,
		.size = (uint64_t)st->st_size,
		.blocks = (uint64_t)st->st_blocks,
		.atime = time_of(st->st_atim),
		.btime = time_of(birth_ns > 0 ? birth : st->st_mtim),
		.ctime = time_of(st->st_ctim),
		.mtime = time_of(st->st_mtim),
		.rdev_major = major(st->st_rdev),
		.rdev_minor = minor(st->st_rdev),
	};

	(void)fuse_reply_buf(req, (const char *)&reply, sizeof(reply));
}
