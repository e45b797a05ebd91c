/* SPDX-License-Identifier: MIT */
/*
 * hlc.h - layout of hybrid logical clock (HLC) timestamps
 *
 * A timestamp is one 64-bit number.  The upper 48 bits are milliseconds since 1970.  The lower 16
 * bits count the events within that millisecond.  Timestamps therefore compare as numbers.
 */
#ifndef HLC_H
#define HLC_H

#include <stdint.h>

#define HLC_COUNTER_BITS 16
#define HLC_COUNTER_MAX ((UINT64_C(1) << HLC_COUNTER_BITS) - 1)

/* Return the wall-clock part of a timestamp in milliseconds since 1970.  It is never negative. */
static inline int64_t hlc_ms(uint64_t timestamp)
{
	return (int64_t)(timestamp >> HLC_COUNTER_BITS);
}

/* Return the first timestamp of a millisecond.  This also converts a duration to HLC units. */
static inline uint64_t hlc_from_ms(int64_t ms)
{
	return (uint64_t)ms << HLC_COUNTER_BITS;
}

/* Return the last timestamp of a millisecond. */
static inline uint64_t hlc_last_of_ms(int64_t ms)
{
	return hlc_from_ms(ms) | HLC_COUNTER_MAX;
}

#endif
