// SPDX-License-Identifier: MIT
/* catch_up.c - wait until a folder has the changes of the members that are connected */
#include "cli/client/catch_up.h"
#include "cli/client/client.h"
#include "cli/client/field.h"
#include "cli/term/progress.h"
#include "os/clock.h"

#define PATIENCE_USEC UINT64_C(300000000)
#define POLL_NS 50000000

void catch_up(struct ctl *c, const char *folder)
{
	const uint64_t deadline = clock_usec() + PATIENCE_USEC;
	struct progress bar = progress_start("Catching up");

	while (clock_usec() < deadline) {
		json_t *answer = client_peek(c, "folder", json_pack("{s:s}", "name", folder));
		const bool behind = field_number(answer, "behind") > 0;

		/* Members do not say how large their changes are, so there are no totals. */
		bar.bytes = field_number(answer, "journal_bytes");
		bar.files = field_number(answer, "files");
		json_decref(answer);
		progress_draw(&bar);
		if (!behind)
			break;
		(void)nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
	}
	progress_end(&bar);
}
