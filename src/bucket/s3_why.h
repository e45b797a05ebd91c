/* SPDX-License-Identifier: MIT */
/* s3_why.h - error messages about the settings and the process, escaped for a terminal */
#ifndef S3_WHY_H
#define S3_WHY_H

#include "base/err.h"

#define S3_WHY_MAX 512

void s3_why_format(char why[S3_WHY_MAX], const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Write the message to why, and return e.  e is evaluated first, so it may depend on errno. */
#define s3_why_fail(why, e, ...)                                                                   \
	({                                                                                         \
		const enum err error_ = (e);                                                       \
		s3_why_format((why), __VA_ARGS__);                                                 \
		fail(error_);                                                                      \
	})

#endif
