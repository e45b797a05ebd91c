// SPDX-License-Identifier: MIT
/*
 * main.c - the peerfs command
 *
 * Most commands send a request to the daemon.  The command also does the work that the confined
 * daemon must not do: mounting, writing the configuration, and reading the user's files.
 */
#include "cli/client/client.h"
#include "cli/complete.h"
#include "cli/dispatch.h"
#include "cli/mounts/account.h"
#include "cli/mounts/fstab.h"
#include "cli/mounts/root_command.h"
#include "cli/mounts/service.h"
#include "cli/term/dialog.h"
#include "cli/term/output.h"
#include "os/crash.h"
#include "os/rand.h"
#include "os/report.h"
#include <sys/resource.h>

static enum exits run(int count, char **words)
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
	if (strcmp(call.command->name, "claim") == 0)
		(void)setrlimit(RLIMIT_CORE, &core);
	x = root_command_begin(&call, count, words);
	return x ? x : dispatch_run(&call);
}

int main(int argc, char **argv)
{
	crash_init();
	rand_init();
	report_level(REPORT_WARN);
	client_set_starter(service_start);
	return (int)output_finish(run(argc - 1, argv + 1));
}
