/* SPDX-License-Identifier: MIT */
/* worker.h - the confined process that holds the credentials and talks to the server */
#ifndef WORKER_H
#define WORKER_H

/* Load the settings in the working directory, and serve the listening socket.  dir is the name of
 * that directory for messages. */
[[noreturn]] void worker_run(int listener, const char *dir);

#endif
