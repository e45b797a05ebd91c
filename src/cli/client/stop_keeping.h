/* SPDX-License-Identifier: MIT */
/* stop_keeping.h - offer to give up this device's full copy, as a step of "leave" and "evict" */
#ifndef STOP_KEEPING_H
#define STOP_KEEPING_H

#include "config/exits.h"
#include <stdint.h>

/* Return true if files that so many other devices have confirmed are safe without a copy here. */
bool stop_keeping_is_safe(uint64_t copies);

/* Say how many other devices have confirmed the files, and ask a question.  Enter counts as yes
 * only if there are two.  Returns an error, which is reported, unless the user agrees. */
enum exits stop_keeping_confirm(uint64_t copies, const char *question);

/* Run "keep PATH all" or "keep PATH none", but print only errors. */
enum exits stop_keeping_set(const char *path, bool keeps);

#endif
