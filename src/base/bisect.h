/* SPDX-License-Identifier: MIT */
/* bisect.h - binary search */
#ifndef BISECT_H
#define BISECT_H

#include <stdint.h>

/* Return the first index below count for which is_before is false, or count if there is none.
 * is_before is an expression in the variable named by index.  It must be true for a prefix of the
 * indexes and false for the rest.  This is a macro so that the comparison is inlined. */
#define BISECT(index, count, is_before)                                                            \
	__extension__({                                                                            \
		uint32_t bisect_low = 0, bisect_high = (count);                                    \
		while (bisect_low < bisect_high) {                                                 \
			const uint32_t index = bisect_low + (bisect_high - bisect_low) / 2;        \
			if (is_before)                                                             \
				bisect_low = (index) + 1;                                          \
			else                                                                       \
				bisect_high = (index);                                             \
		}                                                                                  \
		bisect_low;                                                                        \
	})

#endif
