/* SPDX-License-Identifier: MIT */
/*
 * confine.h - what a process gives up for good, so that a flaw in it does less harm
 *
 * landlock(7) and seccomp(2), each where the kernel has it.  Both hold for the programs that the
 * process becomes, too.  Before there are threads.
 */
#ifndef CONFINE_H
#define CONFINE_H

#include "base/err.h"
#include <stdbool.h>

/*
 * From confine_end() on the process reads the system's own files, runs only programs that stand
 * beside its own, and has what confine_allow() gave it.  NULL: this kernel has
 * no Landlock, or there is no memory; the other two accept that.  If an allowed path is on
 * eCryptfs, every directory can still be listed.
 *
 * Where the kernel can restrict Unix sockets, the process reaches only those of the name services,
 * those in its writable directories, and socket, which may be NULL.  Landlock cannot allow a single
 * abstract socket, so an address that starts with "@" allows them all.
 */
struct confine;
struct confine *confine_begin(const char *socket);
/* A file, or a directory with all below it; one that is not there is passed over. */
void confine_allow(struct confine *c, const char *path, bool write);
enum err confine_end(struct confine *take) MUST_USE; /* ERR_NOTSUP: NULL; ERR_IO */

/* No mounting, tracing, namespaces, modules, eBPF, io_uring, giving files away, nor sockets
 * but those of the internet, Unix and netlink: EPERM.  ERR_NOTSUP: the kernel cannot. */
enum err confine_calls(void) MUST_USE;
bool confine_is_done(void); /* that, by the program that this process was before */

/* Refuse new Unix sockets with EPERM, because older Landlock lets a process connect to any.
 * ERR_NOTSUP: the kernel has no seccomp. */
enum err confine_unix_sockets(void) MUST_USE;

/* Give up all files, programs, new sockets except connected pairs, and signals to other processes.
 * This includes confine_calls().  Returns the CONFINE_FILES and CONFINE_CALLS that took effect. */
unsigned confine_to_descriptors(void);
/* Do the same, but allow no sockets except UDP with SOCK_NONBLOCK and SOCK_CLOEXEC.  Here seccomp
 * also refuses to open, create and remove files, for kernels without Landlock. */
unsigned confine_to_udp(void);

#define CONFINE_FILES 1U
#define CONFINE_CALLS 2U
#define CONFINE_ABSTRACT_SOCKETS 4U
#define CONFINE_PATH_SOCKETS 8U

/* Return true if this process is known to have any of these protections. */
bool confine_has(unsigned any);

/* After exec(), learn the protections of the previous program.  It may have recorded none. */
void confine_inherit(void);

#endif
