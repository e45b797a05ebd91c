/* SPDX-License-Identifier: MIT */
/* contend.h - conflicts: listed with whose they are and what both sides had, and ended */
#ifndef CONTEND_H
#define CONTEND_H

#include "daemon/folders.h"
#include <jansson.h>

const char *contend_kind_text(enum conflict_kind kind); /* such as "edited twice" */

#endif
