/* SPDX-License-Identifier: MIT */
/* request.h - send one request to the daemon and print its answer */
#ifndef REQUEST_H
#define REQUEST_H

#include "config/exits.h"
#include <jansson.h>

typedef void request_printer(const json_t *answer);

/* Print an answer: unchanged with --json, otherwise with print_text. */
void request_print(const json_t *answer, request_printer *print_text);

/* Call a control method of the running daemon and print the answer.  Errors are reported. */
enum exits request_and_print(const char *method, json_t *take_parameters,
			     request_printer *print_text);

#endif
