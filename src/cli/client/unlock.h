/* SPDX-License-Identifier: MIT */
/* unlock.h - "peerfs passphrase", "unlock" and "lock": they ask on standard input, and say all */
#ifndef UNLOCK_H
#define UNLOCK_H

#include "config/exits.h"

enum exits unlock_change(void); /* the old one if there is one, then the new one twice */
enum exits unlock(void);
enum exits unlock_end(void);

#endif
