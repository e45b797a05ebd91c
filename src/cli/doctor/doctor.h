/* SPDX-License-Identifier: MIT */
/* doctor.h - run all checks and print the report */
#ifndef DOCTOR_H
#define DOCTOR_H

#include "config/exits.h"

/* Check the device and the named folder, or all if name is NULL.  Give each check timeout_ms.
 * Returns EXIT_FALSE if one finds an error or a warning. */
enum exits doctor_run(const char *name, int timeout_ms, bool verbose);

#endif
