// SPDX-License-Identifier: MIT
/*
 * fuzz_fuse.c - a mount, and a kernel that asks it what the input says, over a pair of sockets
 *
 * The kernel keeps its own rules: it names only nodes and handles that it was given, and of the
 * right type.  Names, numbers, flags and values are anything.  The linker takes the crew's threads
 * out, so that each request is carried here.  Each is answered, once; what is written is read; and
 * when all is released the tree is sound and the mount holds no handle.
 */
#include "file_states.h"
#include "fuse/crew.h"
#include "fuse/mount.h"
#include "site.h"
#include <fcntl.h>
#include <linux/fuse.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define NODES 16
#define HANDLES 4

static struct kernel {
	struct rd in;
	int fd;
	struct crew_config crew;
	struct fuse_buf buf;
	uint64_t unique;
	uint32_t uid;
	struct fuse_entry_out nodes[NODES];
	uint32_t count;
	struct opened {
		uint64_t nodeid, fh; /* nodeid 0: closed */
		bool dir, write;
	} open[HANDLES];
	_Alignas(8) uint8_t answer[1 << 17];
} k;

enum err __wrap_crew_start(const struct crew_config *c, struct crew **ret);
enum err __wrap_crew_start(const struct crew_config *c, struct crew **ret)
{
	k.crew = *c;
	*ret = NULL;
	return ERR_OK;
}

/* Takes the request's body. */
static void send_request(uint32_t opcode, uint64_t nodeid, struct wr *body)
{
	struct fuse_in_header h = {.len = (uint32_t)(sizeof(h) + body->len),
				   .opcode = opcode,
				   .unique = k.unique += 2,
				   .nodeid = nodeid,
				   .uid = k.uid,
				   .gid = k.uid};
	const struct iovec parts[] = {{&h, sizeof(h)}, {body->at, body->len}};

	if (writev(k.fd, parts, 2) < 0)
		abort();
	wr_fini(body);
}

/* The body of the answer to the last request; NULL: an error. */
static const void *receive_answer(uint32_t opcode)
{
	const struct fuse_out_header *out = (const void *)k.answer;
	ssize_t n;

	do /* what has no number tells the kernel to forget */
		n = recv(k.fd, k.answer, sizeof(k.answer), MSG_DONTWAIT);
	while (n > 0 && out->unique == 0);
	assert((n < 0) == (opcode == FUSE_FORGET));
	assert(n < 0 || (out->unique == k.unique && out->len == (size_t)n));
	assert(n < 0 || (out->error != -EIO && out->error != -ENOMEM));
	return n < 0 || out->error ? NULL : out + 1;
}

static const void *ask(uint32_t opcode, uint64_t nodeid, struct wr *body)
{
	send_request(opcode, nodeid, body);
	if (fuse_session_receive_buf(k.crew.session, &k.buf) <= 0)
		abort();
	k.crew.carry(k.crew.arg, &k.buf);
	return receive_answer(opcode);
}

#define PUT(w, ...) wr_raw((w), &(__VA_ARGS__), sizeof(__VA_ARGS__))

static const struct fuse_entry_out *node(void)
{
	return &k.nodes[rd_u8(&k.in) % k.count];
}

static uint64_t dir(void)
{
	const struct fuse_entry_out *e = node();

	return S_ISDIR(e->attr.mode) ? e->nodeid : FUSE_ROOT_ID;
}

static uint64_t number(void)
{
	const uint8_t how = rd_u8(&k.in);

	return how & 0x80 ? (uint64_t)INT64_MAX >> (how & 63)
			  : (uint64_t)(how & 15) << (how >> 4) * 2;
}

static void put_name(struct wr *w, const char *begins)
{
	const uint8_t how = rd_u8(&k.in);

	wr_bytes(w, bytes_text(begins));
	for (int n = how & 0x80 ? 250 + (how >> 4 & 7) : 1; n > 0; n--)
		wr_u8(w, (uint8_t)"abcd\xff\n ~"[how & 7]);
	wr_u8(w, 0);
}

static void put_value(struct wr *w, size_t len)
{
	const size_t given = MIN(MIN(len, (size_t)64), rd_left(&k.in));

	wr_bytes(w, rd_bytes(&k.in, given));
	if (len > given)
		memset(wr_span(w, len - given), 'v', len - given);
}

static void learn(const struct fuse_entry_out *e)
{
	if (e && e->nodeid && k.count < NODES)
		k.nodes[k.count++] = *e;
}

static void release(struct opened *o)
{
	struct wr w = {0};

	if (!o->nodeid)
		return;
	PUT(&w, (struct fuse_release_in){.fh = o->fh});
	(void)ask(o->dir ? FUSE_RELEASEDIR : FUSE_RELEASE, o->nodeid, &w);
	o->nodeid = 0;
}

static void on_names(uint8_t op)
{
	static const uint32_t opcodes[] = {FUSE_LOOKUP, FUSE_UNLINK,  FUSE_RMDIR, FUSE_MKDIR,
					   FUSE_MKNOD,  FUSE_SYMLINK, FUSE_LINK,  FUSE_RENAME2};
	static const uint32_t types[] = {S_IFREG, S_IFIFO, S_IFSOCK, S_IFCHR};
	const uint32_t opcode = opcodes[op], mode = rd_u16(&k.in);
	const struct fuse_entry_out *other = node();
	struct wr w = {0};

	if (opcode == FUSE_LINK && S_ISDIR(other->attr.mode))
		return;
	if (opcode == FUSE_MKDIR)
		PUT(&w, (struct fuse_mkdir_in){mode & 07777, 022});
	if (opcode == FUSE_MKNOD)
		PUT(&w, (struct fuse_mknod_in){(mode & 07777) | types[mode >> 14], mode, 022, 0});
	if (opcode == FUSE_LINK)
		PUT(&w, (struct fuse_link_in){other->nodeid});
	if (opcode == FUSE_RENAME2)
		PUT(&w, (struct fuse_rename2_in){dir(), mode % 3, 0});
	put_name(&w, "");
	if (opcode == FUSE_RENAME2 || opcode == FUSE_SYMLINK)
		put_name(&w, "");
	const void *a = ask(opcode, dir(), &w);

	if (opcode != FUSE_UNLINK && opcode != FUSE_RMDIR && opcode != FUSE_RENAME2)
		learn(a);
}

static void on_node(uint8_t op)
{
	static const char *const keys[] = {"user.",
					   "trusted.",
					   "security.",
					   "system.posix_acl_access",
					   "system.posix_acl_default",
					   "security.capability"};
	static const uint32_t opcodes[] = {FUSE_SETATTR,   FUSE_SETXATTR,    FUSE_GETXATTR,
					   FUSE_LISTXATTR, FUSE_REMOVEXATTR, FUSE_GETATTR};
	const struct fuse_entry_out *e = node();
	const uint32_t opcode = opcodes[op], some = rd_u16(&k.in),
		       size = (uint32_t)(number() % 65537);
	const char *key = keys[some % ARRAY_LEN(keys)];
	struct wr w = {0};

	if (opcode == FUSE_SETATTR)
		PUT(&w, (struct fuse_setattr_in){.valid = some &
							  (S_ISREG(e->attr.mode) ? 0x1bf : 0x1b7),
						 .size = number(),
						 .mtime = number() - number(),
						 .mode = rd_u16(&k.in),
						 .uid = some >> 15});
	else if (opcode == FUSE_GETATTR)
		PUT(&w, (struct fuse_getattr_in){0});
	else if (opcode != FUSE_REMOVEXATTR) /* a setxattr begins alike: its size and flags */
		PUT(&w, (struct fuse_getxattr_in){size, some >> 14});
	if (strchr(key, '.')[1])
		wr_raw(&w, key, strlen(key) + 1);
	else
		put_name(&w, key);
	if (opcode == FUSE_SETXATTR)
		put_value(&w, size);
	(void)ask(opcode, e->nodeid, &w);
	if (S_ISLNK(e->attr.mode))
		(void)ask(FUSE_READLINK, e->nodeid, &w);
}

static void do_open(struct opened *o)
{
	const struct fuse_entry_out *e = node();
	const uint8_t how = rd_u8(&k.in);
	const uint32_t flags =
		(how & 1 ? O_RDWR : O_RDONLY) | (how & 2 ? O_TRUNC : 0) | (how & 4 ? O_EXCL : 0);
	const struct fuse_open_out *a = NULL;
	struct wr w = {0};

	release(o);
	if (how & 8) {
		PUT(&w, (struct fuse_create_in){flags | O_CREAT, S_IFREG | (rd_u16(&k.in) & 07777),
						022, 0});
		if (how & 16)
			wr_raw(&w, "/", 2); /* O_TMPFILE */
		else
			put_name(&w, "");
		e = ask(FUSE_CREATE, dir(), &w);
		learn(e);
		a = e ? (const void *)(e + 1) : NULL;
	} else if (S_ISDIR(e->attr.mode) || S_ISREG(e->attr.mode)) {
		PUT(&w, (struct fuse_open_in){S_ISDIR(e->attr.mode) ? 0 : flags, 0});
		a = ask(S_ISDIR(e->attr.mode) ? FUSE_OPENDIR : FUSE_OPEN, e->nodeid, &w);
	}
	if (a)
		*o = (struct opened){e->nodeid, a->fh, S_ISDIR(e->attr.mode), how & 1};
}

static void do_write(const struct opened *o, uint64_t off, uint32_t size)
{
	struct wr w = {0}, data = {0};

	put_value(&data, size);
	PUT(&w, (struct fuse_write_in){.fh = o->fh, .offset = off, .size = size});
	wr_bytes(&w, wr_view(&data));
	if (ask(FUSE_WRITE, o->nodeid, &w)) {
		PUT(&w, (struct fuse_read_in){.fh = o->fh, .offset = off, .size = size});
		const void *a = ask(FUSE_READ, o->nodeid, &w);
		assert(a && memcmp(a, data.at, size) == 0);
	}
	wr_fini(&data);
}

static void on_handle(uint8_t op, const struct opened *o)
{
	const struct opened *from = &k.open[rd_u8(&k.in) % HANDLES];
	const uint64_t off = number(), len = MIN(1 + number() % INT64_MAX, INT64_MAX - off);
	const uint32_t size = (uint32_t)MIN(len, (uint64_t)1 << 16), mode = rd_u8(&k.in);
	struct wr w = {0};

	if (!o->nodeid || !len)
		return;
	if (o->dir || op == 0) {
		PUT(&w,
		    (struct fuse_read_in){.fh = o->fh, .offset = off, .size = MAX(size, 4096u)});
		(void)ask(!o->dir  ? FUSE_READ
			  : op & 1 ? FUSE_READDIR
				   : FUSE_READDIRPLUS,
			  o->nodeid, &w);
	} else if (op == 1) {
		PUT(&w, (struct fuse_lseek_in){o->fh, off, mode & 1 ? SEEK_HOLE : SEEK_DATA, 0});
		(void)ask(FUSE_LSEEK, o->nodeid, &w);
	} else if (op == 2 && o->write) {
		PUT(&w, (struct fuse_fallocate_in){o->fh, off, len, mode & 2 ? 3 : mode & 0x11, 0});
		(void)ask(FUSE_FALLOCATE, o->nodeid, &w);
	} else if (op == 3 && o->write && from->nodeid && !from->dir && from->nodeid != o->nodeid) {
		PUT(&w,
		    (struct fuse_copy_file_range_in){from->fh, 0, o->nodeid, o->fh, off, size, 0});
		(void)ask(FUSE_COPY_FILE_RANGE, from->nodeid, &w);
	} else if (o->write) {
		do_write(o, off, size);
	}
}

static void instruction(void)
{
	const uint8_t byte = rd_u8(&k.in), op = byte % 24;
	struct opened *o = &k.open[byte / 24 % HANDLES];

	k.uid = byte >= 192;
	if (op < 8)
		on_names(op);
	else if (op < 14)
		on_node(op - 8);
	else if (op < 20)
		on_handle(op - 14, o);
	else if (op < 23)
		do_open(o);
	else
		release(o);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct mount_options o = {.preserve_owner = size & 1, .privileged = true};
	struct host *h = site_host(NULL);
	struct mount_counts counts;
	struct wr w = {0};
	struct mount *m;
	int ends[2];

	memset(&k, 0, sizeof(k));
	k.in = rd_of((struct bytes){data, size});
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
		abort();
	(void)signal(SIGPIPE, SIG_IGN);
	k.fd = ends[1];
	PUT(&w, (struct fuse_init_in){.major = 7, .minor = 38, .flags = 0x0fffffff});
	send_request(FUSE_INIT, 0, &w);
	OK(mount_serve(h, ends[0], "/m", &o, NULL, NULL, &m));
	if (receive_answer(FUSE_INIT))
		learn(&(struct fuse_entry_out){.nodeid = 1, .attr.mode = S_IFDIR});
	assert(k.count);
	for (int n = 0; n < 100 && rd_left(&k.in); n++)
		instruction();
	for (int n = 0; n < HANDLES; n++)
		release(&k.open[n]);
	while (--k.count) {
		PUT(&w, (struct fuse_forget_in){1});
		(void)ask(FUSE_FORGET, k.nodes[k.count].nodeid, &w);
	}
	mount_counts(m, &counts);
	assert(counts.handles == 0 && counts.parked == 0);
	(void)shutdown(k.fd, SHUT_RD); /* nobody listens to what is to be forgotten */
	mount_stop(m);
	host_lock(h);
	node_check(host_node(h));
	assert(!file_states_check(host_node(h)));
	host_unlock(h);
	host_close(h);
	free(k.buf.mem);
	(void)close(k.fd);
	return 0;
}
