/* SPDX-License-Identifier: MIT */
/* exchange.h - one HTTP request and its response, on libcurl */
#ifndef EXCHANGE_H
#define EXCHANGE_H

#include "s3/response.h"

/* All values after EXCHANGE_DECLINED are failures. */
enum exchange_end {
	EXCHANGE_COMPLETE,
	EXCHANGE_DECLINED, /* response_body() did not want the rest */
	EXCHANGE_ABANDONED, /* cancel_fd became readable */
	EXCHANGE_DEADLINE,
	EXCHANGE_STALLED,
	EXCHANGE_LOOKUP_STALLED, /* either time limit has passed during a name lookup */
	EXCHANGE_NO_ADDRESS,
	EXCHANGE_NO_CONNECTION,
	EXCHANGE_NO_TLS, /* the handshake failed */
	EXCHANGE_UNTRUSTED, /* the certificate was refused */
	EXCHANGE_BAD_CA,
	EXCHANGE_BROKEN,
	EXCHANGE_LIBRARY_ERROR, /* libcurl has refused a call */
	EXCHANGE_NO_MEMORY,
};

struct exchange_request {
	const char *method; /* GET, PUT or DELETE */
	const char *url;
	struct bytes headers; /* lines that each end with a NUL */
	struct bytes body;
	bool asks_before_body; /* Expect: 100-continue */
	const char *ca; /* or NULL for the certificates of the system */
	int cancel_fd;
	const char *proxy, *no_proxy; /* as in struct s3_settings */
	const uint64_t *deadline; /* on clock_usec(); the response's sink may move it */
	uint64_t stall_usec; /* give up after this long without progress */
};

/* Load the libraries' configuration.  Call it before there are threads. */
bool exchange_init(void);

/* The connections of one thread, which are kept alive between requests. */
struct exchange;
struct exchange *exchange_new(void);
void exchange_free(struct exchange *x);

/* Send the request once, and feed the response.  Redirects are not followed. */
enum exchange_end exchange_run(struct exchange *x, const struct exchange_request *request,
			       struct response *response);

/* Return the reason for the last failure, for a message. */
const char *exchange_detail(const struct exchange *x);

#endif
