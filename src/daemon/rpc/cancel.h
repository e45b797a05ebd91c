/* SPDX-License-Identifier: MIT */
/* cancel.h - end long requests when their folder closes or the daemon stops */
#ifndef CANCEL_H
#define CANCEL_H

#include "daemon/folders.h"

/* Cancel all long requests, including later ones.  Call it before waiting for the clients. */
void cancel_all(void);

/* Return true if a request must release its folder and fail. */
bool cancel_is_due(struct daemon *d, const struct folder *f);

#endif
