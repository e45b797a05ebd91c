/* SPDX-License-Identifier: MIT */
/* peek.h - ask a running daemon, where the caller can do without an answer */
#ifndef PEERFS_PEEK_H
#define PEERFS_PEEK_H

#include <jansson.h>

/* Call a control method.  Returns the answer, to be released, or NULL. */
json_t *peek_daemon(const char *method, json_t *take_parameters);

/* Do the same for the quick form of "status". */
json_t *peek_status(void);

/* Return one folder of that status, to be released, or NULL. */
json_t *peek_folder(const char *name);

#endif
