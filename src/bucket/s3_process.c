// SPDX-License-Identifier: MIT
/* s3_process.c - see s3_process.h */
#include "bucket/s3_process.h"
#include "os/fdio.h"
#include "os/program.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/syscall.h>

#define PROGRAM "peerfs-s3"
#define STOP_WAIT_MS 10000
#define ENVIRONMENT_MAX 32

static enum err find_program(char ret[PATHS_MAX], char *why)
{
	if (program_find(PROGRAM, ret))
		return ERR_OK;
	return s3_why_fail(why, ERR_NOENT,
			   "a bucket needs the program " PROGRAM
			   ", which is not installed. Install the "
			   "package " PROGRAM ", or build peerfs with libcurl.");
}

enum err s3_process_check_installed(char why[S3_PROCESS_WHY])
{
	char path[PATHS_MAX];

	return find_program(path, why);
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

enum err s3_process_start(const char *dir, char why[S3_PROCESS_WHY])
{
	char path[PATHS_MAX], message[S3_WHY_MAX];
	const char *argv[] = {path, "--", dir, NULL};

	if (find_program(path, why))
		return ERR_NOENT;
	if (program_run(argv, select_environment, NULL, message, sizeof(message)) == 0)
		return ERR_OK;
	return s3_why_fail(why, ERR_IO, "%s",
			   message[0] ? message : PROGRAM " crashed at its start");
}

static int open_lock(const char *dir)
{
	auto_fd dir_fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

	return dir_fd < 0 ? -1 : openat(dir_fd, S3_PROCESS_LOCK_FILE, O_RDONLY | O_CLOEXEC);
}

/* Return the process id, 0 if it is in another PID namespace, or -1 if it is not running. */
static pid_t find_holder(int lock_fd)
{
	struct flock lock = {.l_type = F_WRLCK, .l_start = S3_LOCK_RUNNING, .l_len = 1};

	if (lock_fd < 0 || fcntl(lock_fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK)
		return -1;
	return MAX(lock.l_pid, 0);
}

bool s3_process_is_running(const char *dir)
{
	auto_fd lock_fd = open_lock(dir);

	return find_holder(lock_fd) >= 0;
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

enum err s3_process_stop(const char *dir, char why[S3_PROCESS_WHY])
{
	auto_fd lock_fd = open_lock(dir);

	if (lock_fd < 0 && errno != ENOENT)
		return s3_why_fail(why, fdio_errno(errno), "cannot stop " PROGRAM " in %s: %s", dir,
				   strerror(errno));
	const pid_t pid = find_holder(lock_fd);

	if (pid < 0)
		return ERR_OK;
	if (!pid)
		return s3_why_fail(why, ERR_REFUSED,
				   "cannot stop " PROGRAM
				   ": it runs in another container. Stop it there.");
	auto_fd pid_fd = (int)syscall(SYS_pidfd_open, pid, 0);

	/* If the lock has been released meanwhile, the number may belong to another process. */
	if (find_holder(lock_fd) != pid)
		return ERR_OK;
	if (pid_fd >= 0 && (end_with(pid_fd, SIGTERM) || end_with(pid_fd, SIGKILL)))
		return ERR_OK;
	return s3_why_fail(why, ERR_IO, "cannot stop " PROGRAM " (process %d): %s", (int)pid,
			   strerror(errno));
}
