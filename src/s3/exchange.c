// SPDX-License-Identifier: MIT
/*
 * exchange.c - see exchange.h
 *
 * Each transfer runs alone in a multi handle.  Unlike curl_easy_perform(), that lets one poll()
 * watch the server, the caller and the deadlines.
 *
 * The multi handle keeps the connections, and each transfer gets a new easy handle.  One that was
 * only reset carries state over: after a failed name lookup, libcurl 7.88 refuses its options.
 */
#include "s3/exchange.h"
#include "bucket/s3_settings.h"
#include "os/clock.h"
#include <curl/curl.h>
#include <peerfs_version.h>
#include <unistd.h>

#define BUFFER_SIZE (256L << 10)
#define IDLE_SECONDS_MAX 60L /* routers forget idle connections without telling either end */
#define CONNECTIONS_MAX 2L
#define POLL_MS_MAX 1000

struct exchange {
	CURLM *multi;
	CURL *easy; /* only during exchange_run() */
	const struct exchange_request *request;
	struct response *response;
	size_t sent;
	uint64_t progress_at;
	bool is_declined;
	bool is_resolving; /* a name lookup has begun, and no socket was opened since */
	char detail[CURL_ERROR_SIZE];
};

bool exchange_init(void)
{
	return curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

struct exchange *exchange_new(void)
{
	struct exchange *x = calloc(1, sizeof(*x));

	if (!x)
		return NULL;
	x->multi = curl_multi_init();
	if (x->multi && !curl_multi_setopt(x->multi, CURLMOPT_MAXCONNECTS, CONNECTIONS_MAX))
		return x;
	exchange_free(x);
	return NULL;
}

void exchange_free(struct exchange *x)
{
	if (!x)
		return;
	(void)curl_multi_cleanup(x->multi);
	free(x);
}

static size_t on_header(char *line, size_t size, size_t count, void *arg)
{
	struct exchange *x = arg;

	response_header(x->response, (struct bytes){(const uint8_t *)line, size * count});
	x->progress_at = clock_usec();
	return size * count;
}

static size_t on_body(char *data, size_t size, size_t count, void *arg)
{
	struct exchange *x = arg;

	x->is_declined =
		!response_body(x->response, (struct bytes){(const uint8_t *)data, size * count});
	x->progress_at = clock_usec();
	return x->is_declined ? CURL_WRITEFUNC_ERROR : size * count;
}

static size_t on_upload(char *to, size_t size, size_t count, void *arg)
{
	struct exchange *x = arg;
	const size_t len = MIN(size * count, x->request->body.len - x->sent);

	if (len)
		memcpy(to, x->request->body.at + x->sent, len);
	x->sent += len;
	x->progress_at = clock_usec();
	return len;
}

/* libcurl sends a request again if a kept connection turns out to be closed. */
static int on_rewind(void *arg, curl_off_t offset, int origin)
{
	struct exchange *x = arg;

	if (origin != SEEK_SET || offset)
		return CURL_SEEKFUNC_CANTSEEK;
	x->sent = 0;
	return CURL_SEEKFUNC_OK;
}

static int on_lookup(void *resolver, void *reserved, void *arg)
{
	struct exchange *x = arg;

	(void)resolver;
	(void)reserved;
	x->is_resolving = true;
	return 0;
}

static int on_socket(void *arg, curl_socket_t fd, curlsocktype purpose)
{
	struct exchange *x = arg;

	(void)fd;
	(void)purpose;
	x->is_resolving = false;
	return CURL_SOCKOPT_OK;
}

/* Return true if an option was accepted.  Otherwise note the reason. */
static bool is_set(struct exchange *x, const char *option, CURLcode code)
{
	if (code)
		(void)snprintf(x->detail, sizeof(x->detail), "CURLOPT_%s: %s", option,
			       curl_easy_strerror(code));
	return code == CURLE_OK;
}

#define SET(option, value) is_set(x, #option, curl_easy_setopt(x->easy, CURLOPT_##option, value))

static bool set_general_options(struct exchange *x)
{
	return SET(PROTOCOLS_STR, "http,https") && SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
	       SET(SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) && SET(NOSIGNAL, 1L) &&
	       SET(QUICK_EXIT, 1L) && /* do not wait for a name lookup that hangs */
	       SET(MAXAGE_CONN, IDLE_SECONDS_MAX) && SET(SUPPRESS_CONNECT_HEADERS, 1L) &&
	       SET(USERAGENT, "peerfs/" PEERFS_VERSION) && SET(ERRORBUFFER, x->detail) &&
	       SET(BUFFERSIZE, BUFFER_SIZE) && SET(UPLOAD_BUFFERSIZE, BUFFER_SIZE) &&
	       SET(HEADERFUNCTION, on_header) && SET(HEADERDATA, x) &&
	       SET(WRITEFUNCTION, on_body) && SET(WRITEDATA, x) && SET(READFUNCTION, on_upload) &&
	       SET(READDATA, x) && SET(SEEKFUNCTION, on_rewind) && SET(SEEKDATA, x) &&
	       SET(RESOLVER_START_FUNCTION, on_lookup) && SET(RESOLVER_START_DATA, x) &&
	       SET(SOCKOPTFUNCTION, on_socket) && SET(SOCKOPTDATA, x);
}

static bool set_request(struct exchange *x, struct curl_slist *headers)
{
	const struct exchange_request *r = x->request;

	if (!SET(URL, r->url) || !SET(HTTPHEADER, headers))
		return false;
	if (r->proxy && (!SET(PROXY, strcmp(r->proxy, S3_SETTINGS_NO_PROXY) != 0 ? r->proxy : "") ||
			 !SET(NOPROXY, r->no_proxy ? r->no_proxy : "")))
		return false;
	if (strcmp(r->method, "PUT") != 0)
		return SET(CUSTOMREQUEST, r->method);
	return SET(UPLOAD, 1L) && SET(INFILESIZE_LARGE, (curl_off_t)r->body.len);
}

static bool trust_only(struct exchange *x, const char *ca)
{
	struct curl_blob blob = {(void *)(uintptr_t)ca, strlen(ca), CURL_BLOB_NOCOPY};

	return SET(CAINFO_BLOB, &blob) && SET(CAINFO, (char *)NULL) && SET(CAPATH, (char *)NULL);
}

/* The libcurl of the portable build knows only where Debian keeps the certificates. */
static bool trust_system(struct exchange *x)
{
	static const char *const bundles[] = {"/etc/pki/tls/certs/ca-bundle.crt",
					      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
					      "/etc/ssl/ca-bundle.pem"};
	char *usual = NULL;

	if (curl_easy_getinfo(x->easy, CURLINFO_CAINFO, &usual) || !usual ||
	    access(usual, F_OK) == 0)
		return true;
	for (size_t i = 0; i < ARRAY_LEN(bundles); i++)
		if (access(bundles[i], F_OK) == 0)
			return SET(CAINFO, bundles[i]);
	return true;
}

/* Return NULL if there is no memory. */
static struct curl_slist *list_headers(const struct exchange_request *r)
{
	struct curl_slist *list =
		curl_slist_append(NULL, r->asks_before_body ? "Expect: 100-continue" : "Expect:");

	for (size_t at = 0; list && at < r->headers.len;) {
		const char *line = (const char *)r->headers.at + at;

		if (!curl_slist_append(list, line)) {
			curl_slist_free_all(list);
			return NULL;
		}
		at += strlen(line) + 1;
	}
	return list;
}

static enum exchange_end classify(struct exchange *x, CURLcode code)
{
	static const struct {
		CURLcode code;
		enum exchange_end end;
	} ends[] = {
		{CURLE_OK, EXCHANGE_COMPLETE},
		{CURLE_COULDNT_RESOLVE_HOST, EXCHANGE_NO_ADDRESS},
		{CURLE_COULDNT_RESOLVE_PROXY, EXCHANGE_NO_ADDRESS},
		{CURLE_COULDNT_CONNECT, EXCHANGE_NO_CONNECTION},
		{CURLE_OPERATION_TIMEDOUT, EXCHANGE_STALLED},
		{CURLE_SSL_CONNECT_ERROR, EXCHANGE_NO_TLS},
		{CURLE_PEER_FAILED_VERIFICATION, EXCHANGE_UNTRUSTED},
		{CURLE_SSL_CACERT_BADFILE, EXCHANGE_BAD_CA},
		{CURLE_OUT_OF_MEMORY, EXCHANGE_NO_MEMORY},
	};
	long error = 0;

	if (x->is_declined)
		return EXCHANGE_DECLINED;
	(void)curl_easy_getinfo(x->easy, CURLINFO_OS_ERRNO, &error);
	if (code == CURLE_COULDNT_CONNECT && error)
		(void)snprintf(x->detail, sizeof(x->detail), "%s", strerror((int)error));
	if (!x->detail[0])
		(void)snprintf(x->detail, sizeof(x->detail), "%s", curl_easy_strerror(code));
	for (size_t i = 0; i < ARRAY_LEN(ends); i++)
		if (ends[i].code == code)
			return ends[i].end;
	return EXCHANGE_BROKEN;
}

static enum exchange_end classify_multi(struct exchange *x, CURLMcode code)
{
	(void)snprintf(x->detail, sizeof(x->detail), "%s", curl_multi_strerror(code));
	return code == CURLM_OUT_OF_MEMORY ? EXCHANGE_NO_MEMORY : EXCHANGE_LIBRARY_ERROR;
}

static enum exchange_end transfer(struct exchange *x)
{
	const struct exchange_request *r = x->request;

	for (;;) {
		struct curl_waitfd cancel = {.fd = r->cancel_fd, .events = CURL_WAIT_POLLIN};
		int count;
		CURLMcode code = curl_multi_perform(x->multi, &count);

		if (code)
			return classify_multi(x, code);
		const CURLMsg *done = curl_multi_info_read(x->multi, &count);

		if (done)
			return classify(x, done->data.result);
		const uint64_t now = clock_usec();
		const uint64_t until = MIN(*r->deadline, x->progress_at + r->stall_usec);

		if (now >= until && x->is_resolving)
			return EXCHANGE_LOOKUP_STALLED;
		if (now >= until)
			return now >= *r->deadline ? EXCHANGE_DEADLINE : EXCHANGE_STALLED;
		code = curl_multi_poll(x->multi, &cancel, 1,
				       (int)MIN((until - now) / 1000 + 1, POLL_MS_MAX), NULL);
		if (code)
			return classify_multi(x, code);
		if (cancel.revents)
			return EXCHANGE_ABANDONED;
	}
}

static enum exchange_end run(struct exchange *x, struct curl_slist *headers)
{
	if (!x->easy || !headers)
		return EXCHANGE_NO_MEMORY;
	if (!set_general_options(x) || !set_request(x, headers) || !trust_system(x))
		return EXCHANGE_LIBRARY_ERROR;
	if (x->request->ca && !trust_only(x, x->request->ca)) {
		(void)snprintf(x->detail, sizeof(x->detail),
			       "this libcurl is not built with OpenSSL");
		return EXCHANGE_BAD_CA;
	}
	const CURLMcode code = curl_multi_add_handle(x->multi, x->easy);

	if (code)
		return classify_multi(x, code);
	const enum exchange_end end = transfer(x);

	(void)curl_multi_remove_handle(x->multi, x->easy);
	return end;
}

enum exchange_end exchange_run(struct exchange *x, const struct exchange_request *request,
			       struct response *response)
{
	struct curl_slist *headers = list_headers(request);

	x->request = request;
	x->response = response;
	x->sent = 0;
	x->progress_at = clock_usec();
	x->is_declined = x->is_resolving = false;
	x->detail[0] = 0;
	x->easy = curl_easy_init();
	const enum exchange_end end = run(x, headers);

	curl_easy_cleanup(x->easy);
	x->easy = NULL;
	curl_slist_free_all(headers);
	response_finish(response);
	return end;
}

const char *exchange_detail(const struct exchange *x)
{
	return x->detail;
}
