/* SPDX-License-Identifier: MIT */
/* port.h - choose the port on which the daemon listens for other devices */
#ifndef PORT_H
#define PORT_H

#include "config/conf.h"
#include "folder/loop/loop.h"
#include "os/paths.h"

/*
 * Listen on device.listen.  A free port is chosen if that has port 0, or if it is not set and the
 * default port is in use.  A chosen port is used again at later starts, because devices that were
 * away know no other.  Returns the errors of loop_listen().
 */
enum err port_listen(struct loop *loop, const struct conf *conf, const struct paths *p) MUST_USE;

/* Return the error that port_listen() would have, without listening.  A host name is not looked up,
 * and counts as usable. */
enum err port_try(const struct conf *conf) MUST_USE;

/* Describe an error of these functions. */
const char *port_error_text(enum err e);

#endif
