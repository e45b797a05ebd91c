/* SPDX-License-Identifier: MIT */
/* s3_verdict.h - what the outcome of a request means for its call, and how to tell the user */
#ifndef S3_VERDICT_H
#define S3_VERDICT_H

#include "bucket/s3_protocol.h"
#include "s3/exchange.h"
#include "s3/s3_route.h"

struct outcome {
	const struct s3_settings *settings;
	const struct s3_route *route;
	enum s3_call_kind kind;
	enum exchange_end end;
	const char *detail;
	const struct response *response;
};

struct verdict {
	enum err result; /* of the call, unless it is tried again */
	bool is_transient;
	uint8_t traits; /* enum objects_trait */
	char problem[OBJECTS_PROBLEM_MAX];
};

struct verdict s3_verdict_of(const struct outcome *o);

/* Describe a failure that is not tried again. */
struct verdict s3_verdict_final(enum err result, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

#endif
