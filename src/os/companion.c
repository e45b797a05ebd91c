// SPDX-License-Identifier: MIT
/* companion.c - see companion.h */
#include "os/companion.h"
#include "os/fdio.h"
#include "os/program.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>

#define STOP_WAIT_MS 10000
#define ENVIRONMENT_MAX 32
#define BACKLOG 128
#define LOCK_FILE "lock"

enum lock_byte { LOCK_RUNNING, LOCK_CHANGING };

void companion_hold_changes(int lock_fd, bool hold)
{
	struct flock range = {
		.l_type = hold ? F_WRLCK : F_UNLCK, .l_start = LOCK_CHANGING, .l_len = 1};

	(void)TEMP_FAILURE_RETRY(fcntl(lock_fd, F_SETLKW, &range));
}

static enum err cannot(const char *action, const char *dir, char *why)
{
	const int error = errno;

	(void)snprintf(why, COMPANION_WHY, "cannot %s %s: %s", action, dir, strerror(error));
	return fdio_errno(error);
}

static enum err enter(const char *dir, char *why)
{
	struct stat st;

	if (chdir(dir) < 0 || stat(".", &st) < 0)
		return cannot("open", dir, why);
	/* Its owner could not use a socket of another user. */
	if (st.st_uid != geteuid()) {
		(void)snprintf(why, COMPANION_WHY,
			       "cannot serve %s: it belongs to another user. Run the command as "
			       "that user.",
			       dir);
		return fail(ERR_REFUSED);
	}
	if (st.st_mode & 077 && chmod(".", 0700) < 0)
		return cannot("protect", dir, why);
	return ERR_OK;
}

enum err companion_listen(const struct companion_place *place, int *ret_lock, int *ret_listener,
			  char why[COMPANION_WHY])
{
	struct flock running = {.l_type = F_WRLCK, .l_start = LOCK_RUNNING, .l_len = 1};
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const enum err e = enter(place->dir, why);

	if (e)
		return e;
	(void)umask(077);
	*ret_lock = open(LOCK_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (*ret_lock < 0)
		return cannot("lock", place->dir, why);
	companion_hold_changes(*ret_lock, true);
	if (fcntl(*ret_lock, F_SETLK, &running) < 0) {
		if (errno != EAGAIN && errno != EACCES)
			return cannot("lock", place->dir, why);
		(void)snprintf(why, COMPANION_WHY, "another %s is serving %s", place->name,
			       place->dir);
		return fail(ERR_BUSY);
	}
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", place->socket);
	(void)unlink(place->socket);
	*ret_listener = socket(AF_UNIX, place->socket_type | SOCK_CLOEXEC, 0);
	if (*ret_listener < 0 ||
	    bind(*ret_listener, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
	    listen(*ret_listener, BACKLOG) < 0)
		return cannot("create a socket in", place->dir, why);
	companion_hold_changes(*ret_lock, false);
	return ERR_OK;
}

bool companion_lock(int dir)
{
	struct flock running = {.l_type = F_WRLCK, .l_start = LOCK_RUNNING, .l_len = 1};
	const int fd = openat(dir, LOCK_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd >= 0 && fcntl(fd, F_SETLK, &running) == 0)
		return true;
	fdio_cleanup(&fd);
	return false;
}

/* Select the variables that the program needs.  The others may hold the user's secrets. */
static void select_environment(void)
{
	static const char *const wanted[] = {"http_proxy=",      "https_proxy=",
					     "all_proxy=",       "no_proxy=",
					     "LD_LIBRARY_PATH=", "ASAN_OPTIONS=",
					     "UBSAN_OPTIONS=",   "LSAN_OPTIONS=",
					     "TSAN_OPTIONS=",    "TZ="};
	static char *kept[ENVIRONMENT_MAX];
	size_t count = 0;

	for (char **variable = environ; *variable; variable++)
		for (size_t i = 0; i < ARRAY_LEN(wanted) && count + 1 < ENVIRONMENT_MAX; i++)
			if (strncasecmp(*variable, wanted[i], strlen(wanted[i])) == 0)
				kept[count++] = *variable;
	environ = kept;
}

enum err companion_start(const char *path, const char *dir, char why[COMPANION_WHY])
{
	const char *argv[] = {path, "--", dir, NULL}, *slash = strrchr(path, '/');

	if (program_run(argv, select_environment, NULL, why, COMPANION_WHY) == 0)
		return ERR_OK;
	if (!why[0])
		(void)snprintf(why, COMPANION_WHY, "%s crashed at its start",
			       slash ? slash + 1 : path);
	return fail(ERR_IO);
}

static int open_lock(const char *dir)
{
	auto_fd dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	return dir_fd < 0 ? -1 : openat(dir_fd, LOCK_FILE, O_RDONLY | O_CLOEXEC);
}

/* Return the process id, 0 if it is in another PID namespace, or -1 if it is not running. */
static pid_t find_holder(int lock_fd)
{
	struct flock lock = {.l_type = F_WRLCK, .l_len = 1};

	if (lock_fd < 0 || fcntl(lock_fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK)
		return -1;
	return MAX(lock.l_pid, 0);
}

pid_t companion_process(const char *dir)
{
	auto_fd lock_fd = open_lock(dir);

	return find_holder(lock_fd);
}

bool companion_is_running(const char *dir)
{
	return companion_process(dir) >= 0;
}

/* Send a signal, and return true when the process has ended.  Otherwise errno is set. */
static bool end_with(int pid_fd, int signal_number)
{
	struct pollfd ended = {.fd = pid_fd, .events = POLLIN};

	if (syscall(SYS_pidfd_send_signal, pid_fd, signal_number, NULL, 0) < 0)
		return errno == ESRCH;
	if (TEMP_FAILURE_RETRY(poll(&ended, 1, STOP_WAIT_MS)) > 0)
		return true;
	errno = ETIMEDOUT;
	return false;
}

bool companion_end_process(int pid_fd)
{
	return end_with(pid_fd, SIGTERM) || end_with(pid_fd, SIGKILL);
}

enum err companion_stop(const char *name, const char *dir, char why[COMPANION_WHY])
{
	auto_fd lock_fd = open_lock(dir);

	if (lock_fd < 0 && errno != ENOENT) {
		const enum err e = fdio_errno(errno);

		(void)snprintf(why, COMPANION_WHY, "cannot stop %s in %s: %s", name, dir,
			       strerror(errno));
		return e;
	}
	const pid_t pid = find_holder(lock_fd);

	if (pid < 0)
		return ERR_OK;
	if (!pid) {
		(void)snprintf(why, COMPANION_WHY,
			       "cannot stop %s: it runs in another container. Stop it there.",
			       name);
		return fail(ERR_REFUSED);
	}
	auto_fd pid_fd = (int)syscall(SYS_pidfd_open, pid, 0);

	/* If the lock has been released meanwhile, the number may belong to another process. */
	if (find_holder(lock_fd) != pid)
		return ERR_OK;
	if (pid_fd >= 0 && companion_end_process(pid_fd))
		return ERR_OK;
	(void)snprintf(why, COMPANION_WHY, "cannot stop %s (process %d): %s", name, (int)pid,
		       strerror(errno));
	return fail(ERR_IO);
}

int companion_connect(int fd, const char *dir, const char *name)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	auto_fd dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (dir_fd < 0)
		return errno;
	/* A symbolic link could lead to the socket of another program. */
	auto_fd path_fd = openat(dir_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

	if (path_fd < 0)
		return errno;
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d", path_fd);
	return connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ? errno : 0;
}
