// SPDX-License-Identifier: MIT
/*
 * attach.c - mounting and unmounting, in the program that the user ran
 *
 * The daemon may be confined so that it could never mount; and it never touches a mount point.  So
 * the user's program opens the mount, with the user's rights, and passes the descriptor on.  Every
 * refusal says what was found and what to do about it.
 */
#include "mount/attach.h"
#include "mount/bare.h"
#include "mount/refusal.h"
#include "os/dirlist.h"
#include "os/mountinfo.h"
#include "os/program.h"
#define FUSE_USE_VERSION 314
#include "os/fdio.h"
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <linux/magic.h>
#include <stdarg.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#define BUSY_TRIES 50
#define BUSY_PAUSE_NS 10000000

struct text {
	char *at;
	size_t len;
};

static enum err say(const struct text *t, enum err e, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
static enum err say(const struct text *t, enum err e, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(t->at, t->len, format, ap);
	va_end(ap);
	return fail(e);
}

bool mount_is_dead(const char *dir)
{
	struct statfs st;

	/* Not stat(2), which the kernel may answer from what it remembers. */
	return statfs(dir, &st) < 0 && errno == ENOTCONN;
}

/* A btrfs subvolume also has a device number of its own, so the mount table decides. */
static bool is_in_mount_table(const char *dir)
{
	struct mountinfo top;
	char *real = realpath(dir, NULL);
	const bool found = real && mountinfo_find(real, &top);

	free(real);
	return found;
}

/* The directory is fit to be a mount point. */
static enum err check_dir(const char *dir, const struct text *t)
{
	struct stat st, up;
	char parent[4200];

	int fd = bare_open(dir);
	if (fd < 0 && errno == ENOENT)
		return say(t, ERR_NOENT,
			   "cannot mount on %s: it does not exist. Run: mkdir -p '%s'", dir, dir);
	if (fd < 0 && (errno == ELOOP || errno == ENOTDIR))
		return say(t, ERR_NOTDIR,
			   "cannot mount on %s: it is a file or a symbolic link. Choose an empty "
			   "directory.",
			   dir);
	if (fd < 0)
		return say(t, ERR_REFUSED, "cannot mount on %s: %s", dir, strerror(errno));
	(void)snprintf(parent, sizeof(parent), "%s/..", dir);
	bool known = fstat(fd, &st) == 0 && stat(parent, &up) == 0;
	auto_dirlist list = dirlist_take(fd);

	if (list.error)
		return say(t, ERR_NOMEM, "cannot read %s: %s", dir, strerror(errno));
	if (known && st.st_dev != up.st_dev && is_in_mount_table(dir))
		return say(t, ERR_BUSY,
			   "cannot mount on %s: something is already mounted there. Choose another "
			   "directory, or run: %sumount '%s'",
			   dir, mount_connection(dir) ? "peerfs " : "", dir);
	if (known && st.st_uid != geteuid() && geteuid() != 0)
		return say(t, ERR_PERM,
			   "cannot mount on %s: it belongs to somebody else. Choose a directory "
			   "that you own.",
			   dir);
	if (dirlist_next(&list))
		return say(t, ERR_NOTEMPTY,
			   "cannot mount on %s: it is not empty. Choose an empty directory, or add "
			   "--adopt to share the files in it.",
			   dir);
	return ERR_OK;
}

static bool in_path(const char *program)
{
	const char *path = getenv("PATH");
	char whole[4096];

	for (const char *p = path ? path : "/usr/bin:/bin"; *p;) {
		size_t len = strcspn(p, ":");
		(void)snprintf(whole, sizeof(whole), "%.*s/%s", (int)len, p, program);
		if (access(whole, X_OK) == 0)
			return true;
		p += len + (p[len] == ':');
	}
	return false;
}

static bool conf_allows_others(void)
{
	FILE *f = fopen("/etc/fuse.conf", "re");
	char line[256];
	bool found = false;

	while (f && !found && fgets(line, sizeof(line), f)) {
		line[strcspn(line, " \t\r\n#")] = 0;
		found = strcmp(line, "user_allow_other") == 0;
	}
	if (f)
		(void)fclose(f);
	return found;
}

static enum err needs_root(struct advice *ret, enum err e, const char *cause, const char *command)
{
	*ret = (struct advice){cause, NULL, "Run as root", command};
	return fail(e);
}

const char *mount_install_command(bool again)
{
	static const struct {
		const char *program, *install, *reinstall;
	} managers[] = {
		{"/usr/bin/dnf", "dnf install fuse3", "dnf reinstall fuse3"},
		{"/usr/bin/zypper", "zypper install fuse3", "zypper install --force fuse3"},
		{"/usr/bin/pacman", "pacman -S fuse3", "pacman -S fuse3"},
	};

	for (size_t i = 0; access("/etc/debian_version", F_OK) < 0 && i < ARRAY_LEN(managers); i++)
		if (access(managers[i].program, X_OK) == 0)
			return again ? managers[i].reinstall : managers[i].install;
	return again ? "apt-get install --reinstall fuse3" : "apt-get install fuse3";
}

/* What must be so before anybody can mount. */
enum err mount_diagnose_system(const struct attach_options *o, struct advice *ret)
{
	static char cause[128];

	if (access("/dev/fuse", F_OK) < 0) {
		*ret = (struct advice){"cannot mount: /dev/fuse is missing",
				       "In a container, pass the device in.",
				       "Otherwise run as root", "modprobe fuse"};
		return fail(ERR_NOENT);
	}
	if (geteuid() == 0)
		return ERR_OK;
	if (access("/dev/fuse", R_OK | W_OK) < 0) {
		(void)snprintf(cause, sizeof(cause), "cannot open /dev/fuse: %s", strerror(errno));
		return needs_root(ret, ERR_REFUSED, cause, "chmod 666 /dev/fuse");
	}
	if (!in_path("fusermount3"))
		return needs_root(ret, ERR_NOENT, "cannot mount: fusermount3 is not installed",
				  mount_install_command(false));
	if (o->allow_other && !conf_allows_others())
		return needs_root(
			ret, ERR_PERM,
			"cannot give other users access: /etc/fuse.conf does not allow it",
			"echo user_allow_other >>/etc/fuse.conf");
	return ERR_OK;
}

/* Mount options are separated by commas; a folder may be called anything. */
static void plain_name(const char *from, char *to, size_t room)
{
	size_t k = 0;

	for (; from[k] && k + 1 < room; k++) {
		unsigned char c = (unsigned char)from[k];
		to[k] = (char)(c <= ' ' || c == ',' || c == '\\' || c == 0x7f ? '_' : c);
	}
	to[k] = 0;
}

static char lib_text[256]; /* what libfuse said last; this program mounts from one thread */

static void lib_log(enum fuse_log_level level, const char *format, va_list ap)
	__attribute__((format(printf, 2, 0)));
static void lib_log(enum fuse_log_level level, const char *format, va_list ap)
{
	(void)level;
	(void)vsnprintf(lib_text, sizeof(lib_text), format, ap);
	lib_text[strcspn(lib_text, "\n")] = 0;
}

/* Append the options that every version of fusermount3 accepts from an ordinary user. */
static void add_flags(const char *flags, char *options, size_t size)
{
	static const char *const accepted[] = {"ro", "noexec", "sync", "noatime"};

	for (size_t i = 0; flags && i < ARRAY_LEN(accepted); i++) {
		const size_t len = strlen(options);

		if (mount_has_option(flags, accepted[i]))
			(void)snprintf(options + len, size - len, ",%s", accepted[i]);
	}
}

static enum err open_mount(const char *dir, const char *folder, const struct attach_options *o,
			   int *fd, const struct text *t)
{
	char name[128], options[512], program[] = "peerfs", flag[] = "-o";
	char *argv[] = {program, flag, options, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	const struct fuse_lowlevel_ops none = {0};

	plain_name(folder, name, sizeof(name));
	/* nosuid and nodev, also for root: who else may write here decides what stands in it */
	(void)snprintf(options, sizeof(options),
		       "fsname=peerfs:%s,subtype=%s,default_permissions,nosuid,nodev%s", name,
		       o->as_sshfs ? "sshfs" : "peerfs", o->allow_other ? ",allow_other" : "");
	add_flags(o->flags, options, sizeof(options));
	lib_text[0] = 0;
	fuse_set_log_func(lib_log);
	struct fuse_session *se = fuse_session_new(&args, &none, sizeof(none), NULL);
	bool ok = se && fuse_session_mount(se, dir) == 0;
	int copy = ok ? fcntl(fuse_session_fd(se), F_DUPFD_CLOEXEC, 3) : -1;
	if (ok && copy < 0)
		fuse_session_unmount(se);
	if (se)
		fuse_session_destroy(se); /* closes its descriptor; the mount stays */
	fuse_set_log_func(NULL);
	fuse_opt_free_args(&args);
	if (copy < 0) {
		const char *cause = lib_text[0] ? lib_text : strerror(errno);

		return say(t, ERR_REFUSED, "cannot mount on %s: %s%s", dir, cause,
			   refusal_advice(dir));
	}
	*fd = copy;
	return ERR_OK;
}

enum err mount_check_system(const struct attach_options *o, char *text, size_t text_len)
{
	struct advice advice = {.cause = ""};
	const enum err e = mount_diagnose_system(o, &advice);

	if (e)
		advice_join(&advice, text, text_len);
	return e;
}

bool mount_is_possible(void)
{
	auto_fd fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);

	return fd >= 0 && (geteuid() == 0 || in_path("fusermount3")) &&
	       !refusal_lacks_privileges() && !refusal_by_container();
}

enum err mount_check_dir(const char *dir, char *text, size_t text_len)
{
	return check_dir(dir, &(const struct text){text, text_len});
}

enum err mount_attach(const char *dir, const char *folder, const struct attach_options *o, int *fd,
		      char *text, size_t text_len)
{
	const struct text t = {text, text_len};
	char *whole = NULL;

	enum err e = mount_check_system(o, text, text_len);
	if (!e && mount_is_dead(dir))
		e = mount_detach(dir, true, text, text_len);
	if (!e)
		e = check_dir(dir, &t);
	if (!e) {
		whole = realpath(dir, NULL);
		e = whole ? open_mount(whole, folder, o, fd, &t)
			  : say(&t, ERR_NOENT, "cannot find %s: %s", dir, strerror(errno));
	}
	free(whole);
	return e;
}

enum err mount_again(const char *from, const char *dir, const char *options, char *text,
		     size_t text_len)
{
	struct stat st;

	if (stat(from, &st) < 0 || st.st_dev != makedev(0, mount_connection(from))) {
		(void)snprintf(text, text_len,
			       "cannot reach the mount on %s: another mount covers it", from);
		return fail(ERR_REFUSED);
	}
	enum err e = mount_is_dead(dir) ? mount_detach(dir, true, text, text_len) : ERR_OK;
	if (!e)
		e = mount_check_dir(dir, text, text_len);
	if (e)
		return e;
	const bool bound = mount(from, dir, NULL, MS_BIND, NULL) == 0;

	if (bound && mount(NULL, dir, NULL, MS_REMOUNT | MS_BIND | mount_flags(options), NULL) == 0)
		return ERR_OK;
	(void)snprintf(text, text_len, "cannot mount %s a second time on %s: %s", from, dir,
		       errno == EPERM ? "only root can do that" : strerror(errno));
	if (bound)
		(void)umount2(dir, MNT_DETACH);
	return fail(ERR_REFUSED);
}

static enum err busy(const char *dir, const struct text *t)
{
	return say(t, ERR_BUSY,
		   "cannot unmount %s: it is in use. Close the programs that use it, or run: "
		   "peerfs umount --lazy '%s'",
		   dir, dir);
}

/* Run fusermount3 and keep what it says. */
static enum err run_fusermount(const char *dir, bool lazy, const struct text *t)
{
	const char *argv[] = {"fusermount3", lazy ? "-uz" : "-u", "--", dir, NULL};
	char said[256];
	const int code = program_run(argv, NULL, NULL, said, sizeof(said));

	if (code < 0)
		return say(t, ERR_NOENT, "%s. Run as root: %s", said, mount_install_command(false));
	if (code == 0)
		return ERR_OK;
	if (strstr(said, "busy"))
		return busy(dir, t);
	return say(t, strstr(said, "not found in") ? ERR_INVAL : ERR_PERM, "cannot unmount %s: %s",
		   dir, said);
}

static enum err detach(const char *dir, bool lazy, const struct text *t)
{
	struct statfs st;

	/* root's umount2() would take away any file system */
	if (statfs(dir, &st) == 0 && st.f_type != FUSE_SUPER_MAGIC)
		return say(t, ERR_INVAL, "nothing is mounted on %s", dir);
	if (geteuid() != 0)
		return run_fusermount(dir, lazy, t);
	if (umount2(dir, UMOUNT_NOFOLLOW | (lazy ? MNT_DETACH : 0)) == 0)
		return ERR_OK;
	if (errno == EBUSY)
		return busy(dir, t);
	if (errno == EINVAL)
		return say(t, ERR_INVAL, "nothing is mounted on %s", dir);
	return say(t, errno == ENOENT ? ERR_NOENT : ERR_PERM, "cannot unmount %s: %s", dir,
		   strerror(errno));
}

/* NOLINTNEXTLINE(readability-non-const-parameter): say() writes into text */
enum err mount_detach(const char *dir, bool lazy, char *text, size_t text_len)
{
	const struct timespec pause = {.tv_nsec = BUSY_PAUSE_NS};
	const struct text t = {text, text_len};
	enum err e = detach(dir, lazy, &t);

	/* peerfs-poke is in there for a moment now and then */
	for (int k = 0; k < BUSY_TRIES && e == ERR_BUSY; k++) {
		(void)nanosleep(&pause, NULL);
		e = detach(dir, lazy, &t);
	}
	return e;
}
