/* SPDX-License-Identifier: MIT */
/*
 * err.h - the one set of error codes, and where an error was born
 *
 * Three kinds, never mixed: a bug of ours is an assert(); what the world did (disk, memory,
 * limits) is returned; what a peer claimed falsely is ERR_MALFORMED and drops the peer.
 */
#ifndef ERR_H
#define ERR_H

#include <assert.h>
#include <errno.h>

#define MUST_USE __attribute__((warn_unused_result))
#define NOINLINE __attribute__((noinline)) /* keeps a large stack frame out of its caller */

/* code, errno that a program on the mount sees, text.  The texts of DAMAGED, UNREACHABLE, TIMEDOUT
 * and CANCELED are values of "last_failure" in JSON, and must not change. */
#define ERR_TABLE(X)                                                                               \
	X(OK, 0, "done")                                                                           \
	X(NOENT, ENOENT, "no such file or directory")                                              \
	X(EXIST, EEXIST, "already exists")                                                         \
	X(NOTDIR, ENOTDIR, "not a directory")                                                      \
	X(ISDIR, EISDIR, "is a directory")                                                         \
	X(NOTEMPTY, ENOTEMPTY, "directory not empty")                                              \
	X(INVAL, EINVAL, "invalid argument")                                                       \
	X(NAMETOOLONG, ENAMETOOLONG, "name too long")                                              \
	X(PERM, EPERM, "operation not permitted")                                                  \
	X(ROFS, EROFS, "this computer may only read this folder")                                  \
	X(LOOP, EINVAL, "a directory cannot be moved into itself")                                 \
	X(STALE, ESTALE, "stale file handle")                                                      \
	X(NODATA, ENODATA, "no such attribute")                                                    \
	X(RANGE, ERANGE, "buffer too small")                                                       \
	X(TOOBIG, E2BIG, "value too large")                                                        \
	X(FBIG, EFBIG, "file too large")                                                           \
	X(NOTSUP, EOPNOTSUPP, "operation not supported")                                           \
	X(NOSPC, ENOSPC, "no space left on the disk")                                              \
	X(NOMEM, ENOMEM, "out of memory")                                                          \
	X(IO, EIO, "input/output error")                                                           \
	X(DAMAGED, EIO, "stored data is damaged")                                                  \
	X(MALFORMED, EIO, "malformed data from a peer or a file")                                  \
	X(FORGED, EIO, "invalid signature or authentication tag")                                  \
	X(UNREACHABLE, EHOSTUNREACH, "no reachable computer holds these bytes")                    \
	X(TIMEDOUT, ETIMEDOUT, "the computers that hold these bytes did not answer in time")       \
	X(FULL, ENOBUFS, "an internal limit was reached")                                          \
	X(AGAIN, EAGAIN, "temporarily unavailable")                                                \
	X(REFUSED, EACCES, "permission denied")                                                    \
	X(VERSION, EPROTO, "unsupported format or protocol version")                               \
	X(BUSY, EBUSY, "resource busy")                                                            \
	X(CLOSED, ENOTCONN, "connection closed")                                                   \
	X(CANCELED, EINTR, "interrupted")                                                          \
	X(NFILE, ENFILE, "too many files are open or waiting to be stored")                        \
	X(XDEV, EXDEV, "one path is ignored and the other is shared")

enum err {
#define X(code, number, text) ERR_##code,
	ERR_TABLE(X)
#undef X
		ERR_COUNT
};

const char *err_text(enum err e); /* static, never NULL */
int err_errno(enum err e); /* positive errno; 0 for ERR_OK */

/* Note where an error was born, in a ring of the last ERR_TRAIL births, and hand it back. */
#define ERR_TRAIL 64
#define fail(e) /* plain to compilers */                                                           \
	__extension__({                                                                            \
		const enum err noted_error = (e);                                                  \
		err_note(noted_error, __FILE__, __LINE__);                                         \
		noted_error;                                                                       \
	})
void err_note(enum err e, const char *file, int line);
/* The births of errors, oldest first: calls show once for each. */
void err_trail(void (*show)(void *arg, enum err e, const char *file, int line), void *arg);

#endif
