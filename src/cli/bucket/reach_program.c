// SPDX-License-Identifier: MIT
/* reach_program.c - see reach_program.h */
#include "cli/bucket/reach_program.h"
#include "cli/client/locate.h"
#include "cli/term/output.h"
#include "config/conf.h"
#include "os/field.h"
#include "os/program.h"
#include <poll.h>

#define LOOK_EVERY_MS 50
#define LOOKS_MAX 120 /* A daemon tries to connect at least every five seconds. */

struct directory {
	char path[PATHS_MAX + 16];
};

static struct directory directory_of(const struct paths *p)
{
	struct directory dir;

	(void)snprintf(dir.path, sizeof(dir.path), "%s/" REACH_DIRECTORY, p->data);
	return dir;
}

bool reach_program_is_installed(void)
{
	char path[PATHS_MAX];

	return program_find(REACH_PROGRAM, path);
}

bool reach_program_is_running(const struct paths *p)
{
	return companion_is_running(directory_of(p).path);
}

bool reach_program_is_wanted(const struct paths *p)
{
	char why[CONF_WHY];
	struct conf conf = {0};

	if (conf_load(p->config, &conf, why, sizeof(why)))
		return reach_program_is_running(p);
	const bool is_wanted = conf.dht == CONF_YES;

	conf_free(&conf);
	return is_wanted;
}

enum err reach_program_start(const struct paths *p, char why[COMPANION_WHY])
{
	const struct directory dir = directory_of(p);
	char path[PATHS_MAX];

	if (!program_find(REACH_PROGRAM, path)) {
		(void)snprintf(why, COMPANION_WHY,
			       "the program " REACH_PROGRAM
			       " is not installed. Install the package " REACH_PROGRAM
			       ", and run: peerfs daemon start");
		return fail(ERR_NOENT);
	}
	const enum err e = paths_make(dir.path);

	if (e) {
		(void)snprintf(why, COMPANION_WHY, "cannot create %.400s: %s", dir.path,
			       err_text(e));
		return e;
	}
	return companion_start(path, dir.path, why);
}

void reach_program_await_daemon(void)
{
	for (unsigned k = 0; k < LOOKS_MAX; k++) {
		json_auto_t *answer = locate_ask_daemon("dht");

		if (!field_is(json_object_get(answer, "dht"), "state", "no_program"))
			return;
		(void)poll(NULL, 0, LOOK_EVERY_MS);
	}
}

void reach_program_stop(const struct paths *p)
{
	char why[COMPANION_WHY];

	if (companion_stop(REACH_PROGRAM, directory_of(p).path, why))
		output_warn("%s", why);
}

int reach_program_open(const struct paths *p)
{
	return companion_open(directory_of(p).path);
}
