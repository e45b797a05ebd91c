/* SPDX-License-Identifier: MIT */
/* adopt_watcher.h - find a sync program that is running on a directory */
#ifndef ADOPT_WATCHER_H
#define ADOPT_WATCHER_H

#include "config/exits.h"

/* Refuse to adopt a directory while another sync program watches it.  A refusal is reported. */
enum exits adopt_watcher_check(const char *dir);

#endif
