/* SPDX-License-Identifier: MIT */
/* reach_worker.h - the confined process of peerfs-reach: its connection and its event loop */
#ifndef REACH_WORKER_H
#define REACH_WORKER_H

/* Accept one connection from the daemon, serve it until it ends, and exit.  dir is the name of the
 * working directory, for messages. */
[[noreturn]] void reach_worker_run(int listener, const char *dir);

#endif
