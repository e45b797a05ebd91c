// SPDX-License-Identifier: MIT
/*
 * session.c - see session.h
 *
 * libfuse takes an open descriptor as the mount point /dev/fd/N, and then reads and writes it
 * directly.  Its hooks for custom I/O are not used: they are missing before 3.13, and are disabled
 * by default since 3.18.3.
 *
 * The reply to INIT needs two changes that libfuse does not offer.  It must accept more flags than
 * some versions know (EXTRA_FLAGS).  And when a new daemon resumes a mount, libfuse must process
 * the INIT request again, but the kernel must not get the reply.  So each session starts on a pipe,
 * from which the reply is read.  Then the connection replaces the pipe under the same number.
 */
#include "fuse/session.h"
#include "fuse/attrs.h"
#include "fuse/birthtime.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sys/syscall.h>

/* Parallel lookups in a directory; leaving the set-id bits to us, which saves a request before
 * each write; and the form of SETXATTR that says whether an ACL clears the set-group-ID bit. */
#define EXTRA_FLAGS ((uint32_t)(FUSE_PARALLEL_DIROPS | FUSE_HANDLE_KILLPRIV_V2 | FUSE_SETXATTR_EXT))

/* O_TMPFILE has the body and the reply of CREATE.  The kernel gives the file the name "/". */
#define OPCODE_TMPFILE 51

/* libfuse must not see STATX: 3.18.0 to 3.18.2 never answer it if they were built without it. */
#define OPCODE_STATX 52

#define INIT_WAIT_MS 5000 /* The kernel queues the request while it mounts. */

/* Protocol 7.36 (Linux 5.17) added flags2, which older headers lack. */
#define HAS_FLAGS2 (1u << 30)

struct init_request {
	struct fuse_in_header header;
	uint32_t major, minor, max_readahead, flags, flags2;
};

struct init_reply {
	struct fuse_out_header header;
	uint32_t major, minor, max_readahead, flags, limits[4], flags2;
	uint8_t rest[LEDGER_INIT_MAX];
};

/* ---- INIT ---- */

static bool copy_init(struct bytes init, struct session_terms *ret)
{
	const struct init_request *request = (const void *)ret->init;

	if (init.len < offsetof(struct init_request, flags2))
		return false;
	/* No library reads more of it. */
	*ret = (struct session_terms){.len = (uint32_t)MIN(init.len, sizeof(ret->init))};
	memcpy(ret->init, init.at, ret->len);
	return request->header.opcode == FUSE_INIT;
}

static bool receive_init(int device, struct session_terms *ret)
{
	struct pollfd readable = {.fd = device, .events = POLLIN};

	if (TEMP_FAILURE_RETRY(poll(&readable, 1, INIT_WAIT_MS)) != 1)
		return false;
	uint8_t *request = malloc(FUSE_MIN_READ_BUFFER);

	if (!request)
		return false;
	const ssize_t len = TEMP_FAILURE_RETRY(read(device, request, FUSE_MIN_READ_BUFFER));
	const bool is_init = len > 0 && copy_init((struct bytes){request, (size_t)len}, ret);

	free(request);
	return is_init;
}

/* Return a session that owns fd, or NULL.  libfuse logs the reason. */
static struct fuse_session *new_session(const struct session_config *config, int fd)
{
	char name[] = "peerfs", only_root[] = "-oallow_root", path[32];
	char *argv[] = {name, config->only_root ? only_root : NULL, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(config->only_root ? 2 : 1, argv);
	struct fuse_session *session =
		fuse_session_new(&args, config->ops, sizeof(*config->ops), config->userdata);

	fuse_opt_free_args(&args);
	(void)snprintf(path, sizeof(path), "/dev/fd/%d", fd);
	if (!session || fuse_session_mount(session, path) == 0)
		return session;
	fuse_session_destroy(session);
	return NULL;
}

/* Let a session that writes to a pipe process INIT.  Returns false if it does not accept it. */
static bool get_reply(struct fuse_session *session, int pipe_end, struct session_terms terms,
		      struct init_reply *ret)
{
	fuse_session_process_buf(session, &(struct fuse_buf){.size = terms.len, .mem = terms.init});
	*ret = (struct init_reply){0};
	const ssize_t len = read(pipe_end, ret, sizeof(*ret));

	if (len < (ssize_t)offsetof(struct init_reply, limits) || len != ret->header.len)
		return false;
	return ret->header.error == 0;
}

/*
 * A request that the kernel sends because of a reply comes after that reply.  ThreadSanitizer needs
 * to know this order, and assumes it for a pipe.  It does not see a raw system call, so it goes on
 * taking the descriptor for the pipe.
 */
static bool replace_pipe(struct fuse_session *session, int device)
{
	return syscall(SYS_dup3, device, fuse_session_fd(session), O_CLOEXEC) >= 0;
}

static enum err open_session(const struct session_config *config, const struct session_terms *terms,
			     struct init_reply *ret_reply, struct fuse_session **ret)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) < 0)
		return fail(fdio_errno(errno));
	auto_fd replies = ends[0];
	struct fuse_session *session = new_session(config, ends[1]);

	if (!session) {
		(void)close(ends[1]);
		return fail(ERR_VERSION);
	}
	if (!get_reply(session, replies, *terms, ret_reply) ||
	    !replace_pipe(session, config->device)) {
		fuse_session_destroy(session);
		return fail(ERR_VERSION);
	}
	*ret = session;
	return ERR_OK;
}

/* Accept the extra flags, and keep only the accepted flags for the next daemon. */
static void agree(struct session_terms *terms, struct init_reply *reply)
{
	struct init_request *request = (void *)terms->init;

	reply->flags |= request->flags & EXTRA_FLAGS;
	request->flags &= reply->flags;
	request->flags2 &= reply->flags & HAS_FLAGS2 ? reply->flags2 : 0;
}

enum err session_begin(const struct session_config *config, struct session_terms *ret_terms,
		       struct fuse_session **ret)
{
	struct fuse_session *session = NULL;
	struct init_reply reply = {0};

	if (!receive_init(config->device, ret_terms))
		return fail(ERR_CLOSED);
	const enum err e = open_session(config, ret_terms, &reply, &session);

	if (e)
		return e;
	agree(ret_terms, &reply);
	if (write(config->device, &reply, reply.header.len) != reply.header.len) {
		fuse_session_destroy(session);
		return fail(ERR_CLOSED);
	}
	*ret = session;
	return ERR_OK;
}

enum err session_resume(const struct session_config *config, struct bytes init,
			struct session_terms *ret_terms, struct fuse_session **ret)
{
	struct init_reply unsent;

	if (!copy_init(init, ret_terms))
		return fail(ERR_DAMAGED);
	return open_session(config, ret_terms, &unsent, ret);
}

/* ---- later requests ---- */

/* Convert the long form of SETXATTR to the short one, whose flags then include the extra flag. */
static void shorten_setxattr(struct fuse_buf *request)
{
	struct fuse_in_header *header = request->mem;
	struct fuse_setxattr_in *in = (void *)(header + 1);
	const size_t removed = sizeof(*in) - FUSE_COMPAT_SETXATTR_IN_SIZE;

	if (request->size < sizeof(*header) + sizeof(*in))
		return;
	if (in->setxattr_flags & FUSE_SETXATTR_ACL_KILL_SGID)
		in->flags |= ATTRS_KILL_SGID;
	memmove((uint8_t *)in + FUSE_COMPAT_SETXATTR_IN_SIZE, in + 1,
		request->size - sizeof(*header) - sizeof(*in));
	header->len -= (uint32_t)removed;
	request->size -= removed;
}

void session_translate(const struct session_terms *terms, struct fuse_buf *request)
{
	const struct init_request *init = (const void *)terms->init;
	struct fuse_in_header *header = request->mem;

	assert(request->size >= sizeof(*header));
	if (header->opcode == OPCODE_TMPFILE)
		header->opcode = FUSE_CREATE;
	else if (header->opcode == OPCODE_STATX)
		birthtime_translate(request);
	else if (header->opcode == FUSE_SETXATTR && init->flags & FUSE_SETXATTR_EXT)
		shorten_setxattr(request);
}
