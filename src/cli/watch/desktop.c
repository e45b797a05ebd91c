// SPDX-License-Identifier: MIT
/*
 * desktop.c - see desktop.h
 *
 * With an action, notify-send runs until its notification is closed, which can take days.  It
 * prints the notification's ID on delivery, and the action's name on a click.  Its output is a
 * pseudo-terminal, because version 0.8.1 does not flush the ID into a pipe.  Versions before 0.7.10
 * refuse both options, and are run again without them.
 *
 * I1  The page's token is in no notification, argument or log: "peerfs web" makes it after the
 *     click, and its output is discarded.
 */
#include "cli/watch/desktop.h"
#include "base/bytes.h"
#include "os/fdio.h"
#include "os/program.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ACTION "default" /* the name that desktops give to a click on the notification itself */

/*
 * This must not be the name of a desktop file.  GNOME would then group the notifications, and
 * remove all of them when the sender of the first one exits.
 */
#define APP_NAME "--app-name=peerfs folders"

static const int discarded[] = {-1, -1, -1}; /* I1 */

/* Run the page as a unit of its own.  It then has the display of the current login, and the browser
 * outlives the unit that sends notifications.  Returns false on failure. */
static bool open_page_in_unit(const char *peerfs)
{
	static const char *const names[] = {"PEERFS_HOME", "HOME", "XDG_CONFIG_HOME",
					    "XDG_DATA_HOME"};
	static char settings[ARRAY_LEN(names)][PATHS_MAX + 32];
	const char *argv[16] = {"systemd-run",
				"--user",
				"--collect",
				"--property=KillMode=process",
				"--property=StandardOutput=null", /* I1 */
				"--property=StandardError=null"};
	size_t count = 0;

	while (argv[count])
		count++;
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		const char *value = getenv(names[i]);

		if (!value)
			continue;
		(void)snprintf(settings[i], sizeof(settings[i]), "--setenv=%s=%s", names[i], value);
		argv[count++] = settings[i];
	}
	argv[count++] = peerfs;
	argv[count++] = "web";
	argv[count++] = "--idle=10m";
	assert(count < ARRAY_LEN(argv));
	return program_wait(program_start(argv, discarded, NULL)) == 0;
}

static void open_page(void)
{
	char peerfs[PATHS_MAX];

	if (!program_find("peerfs", peerfs))
		return;
	if (getenv("INVOCATION_ID") && open_page_in_unit(peerfs))
		return;
	(void)program_start((const char *[]){peerfs, "web", "--idle=10m", NULL}, discarded, NULL);
}

/* Leave a process behind that waits until the notification is clicked or closed. */
static void await_click(FILE *output)
{
	char line[64];

	if (fork() != 0)
		return;
	(void)dup2(STDIN_FILENO, STDERR_FILENO);
	if (fgets(line, sizeof(line), output) && strncmp(line, ACTION, strlen(ACTION)) == 0)
		open_page();
	_exit(EXIT_SUCCESS);
}

static void set_locale(void)
{
	(void)setenv("LC_ALL", "C.UTF-8", 1); /* the encoding of the arguments */
}

struct message {
	const char *summary, *body;
	bool stays;
};

/* Plasma keeps no history for a sender without a desktop file, and plain servers have none at all.
 * There, a notification that expires is lost.  -1 leaves the time to the server. */
static const char *expiry_option(const struct message *m)
{
	return m->stays ? "--expire-time=0" : "--expire-time=-1";
}

/* Return true if the notification was delivered. */
static bool send_with_action(const char *program, const struct message *m)
{
	static const char action[] = "--action=" ACTION "=Open";
	const char *argv[] = {program, APP_NAME, "--icon=peerfs", expiry_option(m), "--print-id",
			      action,  "--",     m->summary,      m->body,          NULL};
	FILE *output = fdopen(posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC), "r");
	char name[64], line[64];

	if (!output || unlockpt(fileno(output)) < 0 ||
	    ptsname_r(fileno(output), name, sizeof(name)))
		return false;
	const int terminal = open(name, O_WRONLY | O_NOCTTY | O_CLOEXEC);

	if (terminal < 0)
		return false;
	const pid_t sender = program_start(argv, (int[]){-1, terminal, -1}, set_locale);

	(void)close(terminal);
	if (!fgets(line, sizeof(line), output) || strtoul(line, NULL, 10) == 0)
		return program_wait(sender) == 0;
	await_click(output);
	return true;
}

static bool send_plain(const char *program, const struct message *m)
{
	const char *argv[] = {program, APP_NAME,   "--icon=peerfs", expiry_option(m),
			      "--",    m->summary, m->body,         NULL};

	return program_wait(program_start(argv, (int[]){-1, -1, STDERR_FILENO}, set_locale)) == 0;
}

/* Give up the caller's descriptors and signal mask, since a process may stay for long. */
static void detach(void)
{
	sigset_t none;

	closefrom(STDERR_FILENO + 1);
	auto_fd null = open("/dev/null", O_RDWR | O_CLOEXEC);

	(void)dup2(null, STDIN_FILENO);
	(void)dup2(null, STDOUT_FILENO);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
}

pid_t desktop_notify(const char *program, const char *summary, const char *body, bool stays)
{
	const struct message message = {summary, body, stays};
	const pid_t child = fork();

	if (child != 0)
		return child;
	detach();
	if (send_with_action(program, &message) || send_plain(program, &message))
		_exit(EXIT_SUCCESS);
	_exit(EXIT_FAILURE);
}

void desktop_run(const char *command)
{
	char peerfs[PATHS_MAX];
	const pid_t child = fork();

	if (child != 0) {
		if (child > 0)
			(void)program_wait(child);
		return;
	}
	detach();
	if (fork() != 0)
		_exit(EXIT_SUCCESS);
	if (!command)
		open_page();
	else if (program_find("peerfs", peerfs))
		(void)program_start((const char *[]){peerfs, command, NULL}, discarded, NULL);
	_exit(EXIT_SUCCESS);
}
