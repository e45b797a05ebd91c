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
#include "cli/mounts/fstab.h"
#include "cli/mounts/service.h"
#include "cli/term/output.h"
#include "os/rand.h"
#include "os/report.h"
#include <sys/resource.h>

static enum exits run(int count, char **words)
{
	struct call call;

	if (count > 0 && strcmp(words[0], COMPLETE_OPTION) == 0) {
		complete_words(count - 1, words + 1);
		return EXIT_DONE;
	}
	if (count > 0 && fstab_is_source(words[0]))
		return fstab_mount(count, words);
	const enum exits x = dispatch_parse(count, words, &call);

	return call.command ? dispatch_run(&call) : x;
}

int main(int argc, char **argv)
{
	rand_init();
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}); /* a core dump could contain keys */
	report_level(REPORT_WARN);
	client_set_starter(service_start);
	return (int)output_finish(run(argc - 1, argv + 1));
}
