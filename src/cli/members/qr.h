/* SPDX-License-Identifier: MIT */
/* qr.h - a line of text as a QR code (ISO/IEC 18004) on a terminal */
#ifndef QR_H
#define QR_H

#include "config/exits.h"
#include <jansson.h>

enum exits
qr_draw(const char *text); /* in UTF-8, on standard output; with --json, standard error */

/* Return the rows of a code as strings of "0" and "1" (dark), without the quiet zone.  Returns NULL
 * if no code can be made. */
json_t *qr_rows(const char *text);

#endif
