/* SPDX-License-Identifier: MIT */
/* check_key.h - check the device key */
#ifndef CHECK_KEY_H
#define CHECK_KEY_H

#include "cli/doctor/check.h"

/* Check that the device key can be read, and that the stores were created with it. */
void check_key(struct check *c);

#endif
