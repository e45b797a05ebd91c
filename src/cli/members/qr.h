/* SPDX-License-Identifier: MIT */
/* qr.h - a line of text as a QR code (ISO/IEC 18004) on a terminal */
#ifndef QR_H
#define QR_H

#include "config/exits.h"

enum exits qr_check(void); /* EXIT_USAGE, which is said: this was built without libqrencode */
enum exits
qr_draw(const char *text); /* in UTF-8, on standard output; with --json, standard error */

#endif
