// SPDX-License-Identifier: MIT
/* s3_why.c - see s3_why.h */
#include "bucket/s3_why.h"
#include "base/escape.h"
#include <stdarg.h>

void s3_why_format(char why[S3_WHY_MAX], const char *format, ...)
{
	char raw[S3_WHY_MAX];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(raw, sizeof(raw), format, args);
	va_end(args);
	(void)escape_text(bytes_text(raw), why, S3_WHY_MAX);
}
