/* SPDX-License-Identifier: MIT */
/*
 * gateway_switch.h - the settings and the process of "peerfs web on"
 *
 * The gateway is on while its settings exist.  It is then a companion of the daemon
 * (cli/companions/companions.h), and runs as "peerfs daemon hook gateway".
 */
#ifndef PEERFS_GATEWAY_SWITCH_H
#define PEERFS_GATEWAY_SWITCH_H

#include "os/paths.h"
#include <jansson.h>

#define GATEWAY_SWITCH_KIND "on" /* of its records (web_state.h) */

/* Return the companion's directory.  The result is valid until the next call. */
const char *gateway_switch_directory(const struct paths *p);

bool gateway_switch_is_on(void);

/* Return the settings, which are as in cli/web/web_listen.h, or NULL. */
json_t *gateway_switch_load(void);

/* Store the settings, or remove them if they are NULL.  This starts and stops nothing. */
enum err gateway_switch_store(const json_t *settings) MUST_USE;

/* Start the process, and wait until it listens.  Returns false if it has failed; the daemon's log
 * then has the reason. */
bool gateway_switch_start(const struct paths *p);

/* In that process, take the companion's lock for good.  Returns false if another one has it. */
bool gateway_switch_lock(void);

/* Stop the process.  Returns false after a warning. */
bool gateway_switch_stop(const struct paths *p);

#endif
