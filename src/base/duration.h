/* SPDX-License-Identifier: MIT */
/* duration.h - units of time */
#ifndef DURATION_H
#define DURATION_H

#include <stdint.h>

/* The monotonic clock counts unsigned microseconds. */
#define SECOND_USEC UINT64_C(1000000)
#define DAY_USEC (86400 * SECOND_USEC)

/* The wall clock counts signed milliseconds. */
#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)

#endif
