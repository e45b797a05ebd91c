// SPDX-License-Identifier: MIT
/*
 * confine.c - see confine.h
 *
 * Calls are refused by a list, not allowed by one: a filter outlives an upgrade without unmounting,
 * and the next version, or its C library, must be able to make calls that this one has never heard
 * of.
 */
#include "os/confine.h"
#include "base/bytes.h"
#include "os/fdio.h"
#include "os/quota.h"
#include "os/resolver.h"
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <linux/landlock.h>
#include <linux/magic.h>
#include <sched.h>
#include <seccomp.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>

#define PROTECTIONS "PEERFS_CONFINED" /* in the environment, because the kernel does not tell */

static unsigned protections;

static enum err record(unsigned added)
{
	char text[16];

	protections |= added;
	(void)snprintf(text, sizeof(text), "%u", protections);
	(void)setenv(PROTECTIONS, text, 1);
	return ERR_OK;
}

void confine_inherit(void)
{
	const char *text = getenv(PROTECTIONS);

	protections = text ? (unsigned)strtoul(text, NULL, 10) : 0;
}

bool confine_has(unsigned any)
{
	return protections & any;
}

/* ---- files ---- */

#define REFER (UINT64_C(1) << 13) /* <linux/landlock.h>, ABI 2 */
#define TRUNCATE (UINT64_C(1) << 14) /* ABI 3 */
#define CONNECT (UINT64_C(1) << 16) /* LANDLOCK_ACCESS_FS_RESOLVE_UNIX, ABI 9 */
#define SCOPE_ABSTRACT UINT64_C(1) /* LANDLOCK_SCOPE_ABSTRACT_UNIX_SOCKET, ABI 6 */
#define READ (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR)
#define RUN (READ | LANDLOCK_ACCESS_FS_EXECUTE)
#define WRITE                                                                                      \
	(READ | LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_REMOVE_DIR |                    \
	 LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_MAKE_DIR |                            \
	 LANDLOCK_ACCESS_FS_MAKE_REG | LANDLOCK_ACCESS_FS_MAKE_SOCK | TRUNCATE | REFER | CONNECT)
#define OF_A_FILE                                                                                  \
	(LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE |                            \
	 LANDLOCK_ACCESS_FS_EXECUTE | TRUNCATE | CONNECT)

struct confine {
	int ruleset;
	uint64_t known; /* the rights that this kernel can take away */
	uint64_t scoped;
	bool failed;
	bool ecryptfs; /* an allowed path is on it */
};

static void allow(struct confine *c, const char *path, uint64_t rights)
{
	auto_fd fd = open(path, O_PATH | O_CLOEXEC);
	struct stat st;
	struct statfs fs;

	if (!(rights & c->known) || fd < 0 || fstat(fd, &st) < 0)
		return;
	c->ecryptfs |= fstatfs(fd, &fs) == 0 && fs.f_type == ECRYPTFS_SUPER_MAGIC;
	const struct landlock_path_beneath_attr rule = {
		rights & c->known & (S_ISDIR(st.st_mode) ? UINT64_MAX : OF_A_FILE), fd};

	c->failed |= syscall(SYS_landlock_add_rule, c->ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule,
			     0) < 0;
}

static void allow_resolver(void *arg, const char *path)
{
	allow(arg, path, LANDLOCK_ACCESS_FS_READ_FILE);
}

/* An upgrade puts other files in the place of the program and its libraries. */
static int allow_beside(struct dl_phdr_info *loaded, size_t size, void *arg)
{
	char *real = realpath(loaded->dlpi_name[0] ? loaded->dlpi_name : "/proc/self/exe", NULL);
	char *slash = real ? strrchr(real, '/') : NULL;

	(void)size;
	if (slash && slash != real)
		*slash = 0;
	if (slash)
		allow(arg, real, RUN);
	free(real);
	return 0;
}

static struct confine *new_ruleset(bool is_abstract)
{
	const long abi =
		syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
	struct confine *c = abi > 0 ? calloc(1, sizeof(*c)) : NULL;

	if (!c)
		return NULL;
	c->known = (REFER - 1) | (abi >= 2 ? REFER : 0) | (abi >= 3 ? TRUNCATE : 0) |
		   (abi >= 9 ? CONNECT : 0);
	c->scoped = abi >= 6 && !is_abstract ? SCOPE_ABSTRACT : 0;
	/* Signals are left: a peerfs-poke that lags must be killed, or it would carry its order
	 * out. */
	const struct {
		uint64_t handled_access_fs, handled_access_net, scoped;
	} attr = {c->known, 0, c->scoped}; /* older kernels accept unknown fields that are 0 */

	c->ruleset = (int)syscall(SYS_landlock_create_ruleset, &attr, sizeof(attr), 0);
	return c;
}

struct confine *confine_begin(const char *socket)
{
	/* For the time zone, who asks the mount, and what the C library reads. */
	static const char *const system[] = {"/etc",  "/usr", "/lib",        "/lib64",
					     "/proc", "/sys", "/dev/urandom"};
	/* The C library looks up hosts and users through sockets in these directories. */
	static const char *const name_services[] = {
		"/run/systemd/resolve", "/run/avahi-daemon",   "/run/nscd",         "/run/nslcd",
		"/run/samba/winbindd",  "/run/systemd/userdb", "/var/lib/sss/pipes"};
	const bool is_abstract = socket && socket[0] == '@';
	struct confine *c = new_ruleset(is_abstract);

	if (!c)
		return NULL;
	for (size_t k = 0; k < ARRAY_LEN(system); k++)
		allow(c, system[k], READ);
	resolver_paths(allow_resolver, c);
	for (size_t k = 0; k < ARRAY_LEN(name_services); k++)
		allow(c, name_services[k], CONNECT);
	if (socket && !is_abstract)
		allow(c, socket, CONNECT);
	allow(c, "/dev/null", WRITE);
	(void)dl_iterate_phdr(allow_beside, c);
	return c;
}

void confine_allow(struct confine *c, const char *path, bool write)
{
	if (c)
		allow(c, path, write ? WRITE : READ);
}

enum err confine_end(struct confine *take)
{
	if (!take)
		return ERR_NOTSUP;
	/* eCryptfs opens the encrypted directory below each directory with the caller's rights, and
	 * that one may have no path of its own.  For files it falls back on a kernel thread. */
	if (take->ecryptfs)
		allow(take, "/", LANDLOCK_ACCESS_FS_READ_DIR);
	auto_fd ruleset = take->ruleset;
	const bool done = !take->failed && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
			  syscall(SYS_landlock_restrict_self, ruleset, 0) == 0;
	const unsigned added = CONFINE_FILES | (take->scoped ? CONFINE_ABSTRACT_SOCKETS : 0) |
			       (take->known & CONNECT ? CONFINE_PATH_SOCKETS : 0);

	free(take);
	return done ? record(added) : fail(ERR_IO);
}

/* ---- calls ---- */

static const char *const refused[] = {
#ifndef __SANITIZE_ADDRESS__ /* the leak checker traces its own process */
	"ptrace",
#endif
	"process_vm_readv",
	"process_vm_writev",
	"pidfd_getfd",
	"kcmp",
	"mount",
	"umount",
	"umount2",
	"fsopen",
	"fsmount",
	"fsconfig",
	"fspick",
	"move_mount",
	"open_tree",
	"mount_setattr",
	"pivot_root",
	"chroot",
	"unshare",
	"setns",
	"open_by_handle_at",
	"init_module",
	"finit_module",
	"delete_module",
	"kexec_load",
	"kexec_file_load",
	"reboot",
	"swapon",
	"swapoff",
	"acct",
	"quotactl",
	"iopl",
	"ioperm",
	"settimeofday",
	"clock_settime",
	"clock_adjtime",
	"adjtimex",
	"sethostname",
	"setdomainname",
	"syslog",
	"bpf",
	"perf_event_open",
	"userfaultfd",
	"io_uring_setup",
	"fanotify_init",
	"add_key",
	"request_key",
	"mknod",
	"mknodat",
	"chown",
	"fchown",
	"lchown",
	"fchownat",
	"setxattr",
	"lsetxattr",
	"fsetxattr",
	"setxattrat"};

static int refuse_when(scmp_filter_ctx f, int call, struct scmp_arg_cmp when)
{
	return seccomp_rule_add_array(f, SCMP_ACT_ERRNO(EPERM), call, 1, &when);
}

/* Get the number of a call, or __NR_SCMP_ERROR.  libseccomp before 2.6 lacks the names of these
 * recent calls.  Their numbers differ only on architectures that add a base to every number. */
static int number_of(const char *name)
{
	static const struct {
		const char *name;
		int after_clone3;
	} recent[] = {
		{"fchmodat2", 17}, {"setxattrat", 28}, {"getxattrat", 29}, {"removexattrat", 31}};

	for (size_t k = 0; k < ARRAY_LEN(recent); k++)
		if (strcmp(recent[k].name, name) == 0)
			return SYS_clone3 + recent[k].after_clone3;
	return seccomp_syscall_resolve_name(name);
}

static int refuse_all(scmp_filter_ctx f, const char *const *calls, size_t count)
{
	int r = 0;

	for (size_t k = 0; k < count && !r; k++) {
		const int call = number_of(calls[k]);

		if (call != __NR_SCMP_ERROR)
			r = seccomp_rule_add(f, SCMP_ACT_ERRNO(EPERM), call, 0);
	}
	return r;
}

static int add_rules(scmp_filter_ctx f)
{
	int r = refuse_all(f, refused, ARRAY_LEN(refused));

	for (unsigned family = 0; family < AF_NETLINK && !r; family++)
		if (family != AF_UNIX && family != AF_INET && family != AF_INET6)
			r = refuse_when(f, SCMP_SYS(socket), SCMP_A0(SCMP_CMP_EQ, family, 0));
	if (!r)
		r = refuse_when(f, SCMP_SYS(socket), SCMP_A0(SCMP_CMP_GT, AF_NETLINK, 0));
	if (!r) /* it may have the terminal of who started it, and type there */
		r = refuse_when(f, SCMP_SYS(ioctl),
				SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, TIOCSTI));
	if (!r)
		r = refuse_when(f, SCMP_SYS(clone),
				SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_NEWUSER, CLONE_NEWUSER));
	const int quotactl_fd = seccomp_syscall_resolve_name("quotactl_fd");

	if (!r && quotactl_fd != __NR_SCMP_ERROR) /* It may only read the user's quota. */
		r = refuse_when(f, quotactl_fd, SCMP_A1(SCMP_CMP_NE, QUOTA_READ_COMMAND, 0));
	/* Its flags cannot be seen; the C library then takes the other. */
	return r ? r : seccomp_rule_add(f, SCMP_ACT_ERRNO(ENOSYS), SCMP_SYS(clone3), 0);
}

enum err confine_calls(void)
{
	scmp_filter_ctx f = seccomp_init(SCMP_ACT_ALLOW);
	const bool done = f && !add_rules(f) && !seccomp_load(f);

	if (f)
		seccomp_release(f);
	return done ? record(CONFINE_CALLS) : fail(ERR_NOTSUP);
}

enum err confine_unix_sockets(void)
{
	scmp_filter_ctx f = seccomp_init(SCMP_ACT_ALLOW);
	const bool done = f &&
			  !refuse_when(f, SCMP_SYS(socket),
				       SCMP_A0(SCMP_CMP_MASKED_EQ, UINT32_MAX, AF_UNIX)) &&
			  !seccomp_load(f);

	if (f)
		seccomp_release(f);
	return done ? ERR_OK : fail(ERR_NOTSUP);
}

static int allow_only_stream_pairs(scmp_filter_ctx f)
{
	static const char *const calls[] = {"socket", "connect"};
	const int r = refuse_all(f, calls, ARRAY_LEN(calls));

	/* A pair of datagram sockets could send to any address. */
	return r ? r
		 : refuse_when(f, SCMP_SYS(socketpair),
			       SCMP_A1(SCMP_CMP_NE, SOCK_STREAM | SOCK_CLOEXEC, 0));
}

static int allow_only_udp(scmp_filter_ctx f)
{
	/* Without Landlock, only this list keeps the process from the user's files. */
	/* clang-format off */
	static const char *const calls[] = {
		"socketpair", "open", "openat", "openat2", "creat", "unlink", "unlinkat", "rename",
		"renameat", "renameat2", "link", "linkat", "symlink", "symlinkat", "mkdir", "mkdirat",
		"rmdir"};
	/* clang-format on */
	/* confine_calls() refuses the other families, except those of the internet. */
	const struct scmp_arg_cmp sockets[] = {
		SCMP_A0(SCMP_CMP_MASKED_EQ, UINT32_MAX, AF_UNIX),
		SCMP_A0(SCMP_CMP_MASKED_EQ, UINT32_MAX, AF_NETLINK),
		SCMP_A1(SCMP_CMP_NE, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0),
		SCMP_A2(SCMP_CMP_NE, 0, 0)};
	int r = refuse_all(f, calls, ARRAY_LEN(calls));

	for (size_t k = 0; k < ARRAY_LEN(sockets) && !r; k++)
		r = refuse_when(f, SCMP_SYS(socket), sockets[k]);
	return r;
}

/* Refuse the ways to signal another process that depend on an argument. */
static int refuse_signals(scmp_filter_ctx f)
{
	const struct {
		int call;
		struct scmp_arg_cmp when;
	} rules[] = {
		{SCMP_SYS(tgkill), SCMP_A0(SCMP_CMP_NE, (scmp_datum_t)getpid(), 0)},
		/* A process that exceeds a limit gets a signal. */
		{SCMP_SYS(prlimit64), SCMP_A0(SCMP_CMP_NE, 0, 0)},
		/* So does the owner of a descriptor that becomes ready. */
		{SCMP_SYS(fcntl), SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, F_SETOWN)},
		{SCMP_SYS(fcntl), SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, F_SETOWN_EX)},
		{SCMP_SYS(fcntl64), SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, F_SETOWN)},
		{SCMP_SYS(fcntl64), SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, F_SETOWN_EX)},
		{SCMP_SYS(ioctl), SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, FIOSETOWN)},
		{SCMP_SYS(ioctl), SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, SIOCSPGRP)},
	};
	int r = 0;

	for (size_t k = 0; k < ARRAY_LEN(rules) && !r; k++)
		r = refuse_when(f, rules[k].call, rules[k].when);
	return r;
}

static unsigned confine_strictly(int (*add_own_rules)(scmp_filter_ctx f))
{
	/* Landlock does not cover these, or only in recent kernels. */
	/* clang-format off */
	static const char *const calls[] = {
		"execve", "execveat", "kill", "tkill", "pidfd_send_signal",
		"rt_sigqueueinfo", "rt_tgsigqueueinfo", "truncate", "chmod", "fchmodat", "fchmodat2",
		"utime", "utimes", "futimesat", "utimensat", "getxattr", "lgetxattr", "getxattrat",
		"removexattr", "lremovexattr", "removexattrat", "inotify_add_watch", "keyctl", "shmat"};
	/* clang-format on */
	const unsigned files = confine_end(new_ruleset(false)) ? 0 : CONFINE_FILES;
	scmp_filter_ctx f = seccomp_init(SCMP_ACT_ALLOW);

	if (!f)
		return files;
	const bool done = !refuse_all(f, calls, ARRAY_LEN(calls)) && !refuse_signals(f) &&
			  !add_own_rules(f) && !seccomp_load(f) && !confine_calls();

	seccomp_release(f);
	return files | (done ? CONFINE_CALLS : 0);
}

unsigned confine_to_descriptors(void)
{
	return confine_strictly(allow_only_stream_pairs);
}

unsigned confine_to_udp(void)
{
	return confine_strictly(allow_only_udp);
}

bool confine_is_done(void)
{
	return syscall(SYS_process_vm_readv, getpid(), NULL, 0, NULL, 0, 0) < 0 && errno == EPERM;
}
