/* SPDX-License-Identifier: MIT */
/* conflicts_method.h - the control method "conflicts" */
#ifndef PEERFS_CONFLICTS_METHOD_H
#define PEERFS_CONFLICTS_METHOD_H

#include "replica/tree/shown.h"

/* Return a description for people, such as "edited twice". */
const char *conflicts_method_kind_text(enum conflict_kind kind);

#endif
