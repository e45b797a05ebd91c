// SPDX-License-Identifier: MIT
/*
 * command_main.c - the main function of peerfs and peerfs-web
 *
 * Most commands send a request to the daemon.  The command also does the work that the confined
 * daemon must not do: mounting, writing the configuration, and reading the user's files.
 */
#include "bin/command_main.h"
#include "cli/client/client.h"
#include "cli/complete.h"
#include "cli/dispatch.h"
#include "cli/mounts/account.h"
#include "cli/mounts/fstab.h"
#include "cli/mounts/root_command.h"
#include "cli/mounts/service.h"
#include "cli/server_command.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/crash.h"
#include "os/program.h"
#include "os/rand.h"
#include "os/report.h"
#include <sys/resource.h>
#include <unistd.h>

#define SERVER_PROGRAM "peerfs-web"

/* The process keeps its ID and its command line, so a unit or a shell notices no difference. */
static NOINLINE enum exits become_server(char *const *argv)
{
	char path[PATHS_MAX];

	if (program_find(SERVER_PROGRAM, path))
		(void)execv(path, argv);
	return client_fail(EXIT_FAILED,
			   "cannot run " SERVER_PROGRAM ": %s. Check that it is installed.",
			   strerror(errno));
}

/* words is a copy of the arguments in argv, because parsing reorders them. */
static enum exits run(char *const *argv, int count, char **words, command_main_server *server)
{
	struct rlimit core = {0, 0};
	struct call call;

	/* A core dump could contain keys.  "claim" has none, and its program inherits the limit. */
	(void)getrlimit(RLIMIT_CORE, &core);
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, core.rlim_max});
	if (count > 0 && strcmp(words[0], COMPLETE_OPTION) == 0) {
		if (!account_become_owner(false))
			complete_words(count - 1, words + 1);
		return EXIT_DONE;
	}
	if (count > 0 && fstab_is_source(words[0]))
		return fstab_mount(count, words);
	if (count > 0 && strcmp(words[0], DIALOG_OPTION) == 0) {
		if (!dialog_open())
			return client_fail(EXIT_USAGE, "only peerfs web can use " DIALOG_OPTION);
		count--;
		words++;
	}
	enum exits x = dispatch_parse(count, words, &call);

	if (!call.command)
		return x;
	struct command command = *call.command;

	if (server_command_of(&call) != SERVER_COMMAND_NONE) {
		if (!server) /* This must come before root gives up its rights. */
			return become_server(argv);
		command.run = server;
		call.command = &command;
	}
	if (strcmp(call.command->name, "claim") == 0)
		(void)setrlimit(RLIMIT_CORE, &core);
	x = root_command_begin(&call, count, words);
	return x ? x : dispatch_run(&call);
}

int command_main(int argc, char **argv, command_main_server *server)
{
	const size_t size = ((size_t)argc + 1) * sizeof(*argv);
	char **copy = (char **)malloc(size);

	crash_init();
	rand_init();
	report_level(REPORT_WARN);
	client_set_starter(service_start);
	if (!copy)
		return (int)output_finish(client_fail(EXIT_FAILED, "out of memory"));
	memcpy((void *)copy, (const void *)argv, size);
	const enum exits x = output_finish(run(argv, argc - 1, copy + 1, server));

	free((void *)copy);
	return (int)x;
}
