/* SPDX-License-Identifier: MIT */
/* client.h - how "peerfs" reaches the daemon, starts it, and says what went wrong */
#ifndef CLIENT_H
#define CLIENT_H

#include "base/bytes.h"
#include "config/exits.h"
#include "os/ctl.h"
#include "os/paths.h"
#include <stdio.h>

/* Text that may come from other devices.  What steers a terminal, turns the direction of writing or
 * cannot be seen is shown as its number, \u202e, and what is not UTF-8 as \xff. */
void client_put(FILE *to, struct bytes text);
/* "peerfs: ..." to stderr, likewise; returns code. */
enum exits client_fail(enum exits code, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Return caller_owns() for a path that the command line names.  If root has run the command in
 * another user's device and the answer is no, warn that the path is used as that user. */
bool client_is_roots(const char *path);
/* Paths of this device; says what is wrong. */
enum exits client_paths(struct paths *ret);
/* If a killed daemon cannot end: free it, or say why not and what to do. */
enum exits client_let_go(const struct paths *p);
/* Connect; start: the daemon first if it does not run.  EXIT_NO_DAEMON and what to do. */
enum exits client_connect(const struct paths *p, bool start, struct ctl *ret);
/* Ask and give the answer's parameters; what went wrong is said.  fd: passed along, or -1. */
enum exits client_ask(struct ctl *c, const char *method, json_t *take_parameters, int fd,
		      json_t **ret);
/* Finish as client_ask() does, given the result of ctl_receive().  It takes the answer. */
enum exits client_result(enum err e, json_t *answer, json_t **ret);
/* Connect, ask and hang up. */
enum exits client_once(bool start, const char *method, json_t *take_parameters, json_t **ret);
/* A list of the names of all folders that are open, or (name not NULL) of that one; NULL on error.
 */
enum exits client_folders(const char *name, json_t **ret);
/* Run peerfsd and wait until it is ready; why it is not is said.  With replace, it takes over the
 * folders and mounts of a running daemon. */
enum exits client_start(const struct paths *p, bool replace);
/* Set the function with which client_connect() starts the daemon. */
void client_set_starter(enum exits (*start)(const struct paths *p));
/* Report that no daemon answers.  Returns EXIT_NO_DAEMON. */
enum exits client_not_running(const struct paths *p);
/* The parts of that report.  The process is that of letgo_process(). */
#define CLIENT_NO_DAEMON "the daemon is not running"
#define CLIENT_HANGS "the daemon (process %ld) is not answering"
#define CLIENT_MAY_BE_STARTING "It may still be starting: see %s/daemon.log"
/* If the running daemon is too old for this command, print the step to take, and return
 * EXIT_VERSION.  client_connect() does this itself. */
enum exits client_check_age(const struct paths *p);
void client_accept_old_daemon(void); /* turns that check off */
/* Return true if an answer to "status" comes from another version than this command. */
bool client_is_other_version(const json_t *status);
/* Ask like client_ask(), but print nothing.  Returns NULL on any error. */
json_t *client_peek(struct ctl *c, const char *method, json_t *take_parameters);
/* Return the daemon's answer to "status", or NULL if there is none.  Prints nothing. */
json_t *client_status(const struct paths *p);
/* Run one of our programs in the background, with its messages going to the daemon's log. */
void client_detach(const struct paths *p, char *const argv[]);
/* Do the same, and wait until the program closes its standard output. */
void client_detach_and_wait(const struct paths *p, char *const argv[]);
/* ctl_connect(), but waits for a daemon that begins, ends, becomes another, or is about to be
 * started again. */
enum err client_connect_soon(const struct paths *p, struct ctl *ret) MUST_USE;
/* Start peerfs-poke for a folder that is mounted on dir, and leave it to itself. */
void client_poke(const struct paths *p, const char *name, const char *dir);
/* For all mounts, as it ends with a daemon.  One that is not needed ends at once. */
void client_poke_all(const struct paths *p);
/* Start the process that tells the daemon about metered connections, if there is a system bus. */
void client_watch_metering(const struct paths *p);
/* Replace this program by the daemon in the foreground; returns only on error. */
enum exits client_become(void);
/* The daemon becomes the peerfsd that belongs to this program; mounts and open files go on.  Each
 * peerfs-poke may end, even after a failure. */
enum exits client_restart(const struct paths *p);
/* Wait for a daemon that was asked to stop.  pidfd refers to its process, or is -1. */
enum exits client_wait_exit(int pidfd, long process);

/* dir as an absolute path without following its last part, which may not exist. */
enum exits client_absolute(const char *dir, char ret[PATHS_MAX]);
/* The absolute path of an entry, whose last parts need not exist any more, to be freed; NULL: what
 * is wrong is said, and *x is the code.  FOLDER[/PATH] stays as it is while that folder is not
 * mounted. */
char *client_entry(const char *path, enum exits *x);
bool client_is_utf8(const char *s);
/* Put a path into a request.  Names on a disk are bytes, JSON is text: one that is not goes as hex,
 * as key_hex.  Returns o. */
json_t *client_path(json_t *o, const char *key, const char *path);
/* Read a path from key or key_hex of an answer.  Return false if it is missing or too long. */
bool client_read_path(const json_t *o, const char *key, char *ret, size_t room);

/* Make the programs that this process starts log to its standard error, and not to daemon.log. */
void client_log_to_stderr(void);

#endif
