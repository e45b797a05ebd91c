/* SPDX-License-Identifier: MIT */
/*
 * web_listen.h - check the settings of a gateway, and serve it
 *
 * The settings are a JSON object with the names of the "folders", and a string for each option of
 * "peerfs web --listen" that was given.  That of a flag is empty.  Errors are reported.
 */
#ifndef WEB_LISTEN_H
#define WEB_LISTEN_H

#include "cli/client/command.h"
#include <jansson.h>

/* Return the settings that a command line gives. */
json_t *web_listen_settings(const struct call *call);

/* Check that a gateway could start now, if its folders exist.  "cert" may be missing. */
enum exits web_listen_check(const json_t *settings);

/* Run "peerfs web --listen". */
enum exits web_listen_run(const struct call *call);

/* Be the gateway of "peerfs web on", which needs no password.  It closes standard output once it
 * listens.  own_certificate is the file for settings without "cert" and "proxy". */
enum exits web_listen_run_lasting(const json_t *settings, const char *own_certificate);

#endif
