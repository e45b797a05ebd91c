// SPDX-License-Identifier: MIT
/* stream.c - a request for which the daemon writes to a socket before it answers */
#include "cli/client/stream.h"
#include "cli/client/client.h"
#include "cli/client/save_progress.h"
#include <sys/socket.h>
#include <unistd.h>

enum exits stream_start(struct ctl *c, const char *method, json_t *take_parameters, int *ret_fd)
{
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) {
		const int error = errno;

		json_decref(take_parameters);
		return client_fail(EXIT_FAILED, "cannot create a socket: %s", strerror(error));
	}
	const enum err e = save_progress_request(c, method, take_parameters, ends[1]);

	(void)close(ends[1]);
	if (e) {
		(void)close(ends[0]);
		return client_result(e, NULL, NULL);
	}
	save_progress_await_stream(c, ends[0]);
	*ret_fd = ends[0];
	return EXIT_DONE;
}

enum exits stream_finish(struct ctl *c, json_t **ret)
{
	json_t *answer = NULL;
	const enum err e = save_progress_receive(c, &answer);

	return client_result(e, answer, ret);
}

void stream_abandon(struct ctl *c)
{
	json_t *answer;

	if (!save_progress_receive(c, &answer))
		json_decref(answer);
}
