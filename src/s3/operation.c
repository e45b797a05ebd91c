// SPDX-License-Identifier: MIT
/*
 * operation.c - see operation.h
 *
 * A request is repeated for two reasons.  A correction (region, address, time or checksum) is
 * applied at once.  A transient failure is retried after a pause that doubles, and of which half is
 * random. Both are bounded by a count and by the deadline.  Later calls use a correction only after
 * it has led to a success, so one bad answer cannot misdirect them.
 */
#include "s3/operation.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "base/text.h"
#include "os/clock.h"
#include "os/rand.h"
#include "s3/list_page.h"
#include "s3/sha256.h"
#include "s3/sigv4.h"
#include <inttypes.h>
#include <limits.h>
#include <poll.h>

#define CORRECTIONS_MAX 5
#define RETRIES_MAX 9
#define PAUSE_FIRST (SECOND_USEC / 10)
#define PAUSE_MAX (10 * SECOND_USEC)
#define SKEW_MIN 120 /* seconds; servers tolerate more, so a smaller skew is not the cause */
#define ASK_BEFORE_BYTES (64U << 10)

struct attempts {
	const struct operation *op;
	struct s3_route route;
	int64_t clock_offset;
	bool is_confirmed;
	bool route_is_temporary;
	unsigned corrections, retries;
	uint64_t stall_usec;
	char payload_hash[SHA256_HEX_SIZE];
	char md5[SHA256_CONTENT_MD5_SIZE]; /* or empty */
	struct response *response;
};

void operation_target_init(struct operation_target *t, const struct s3_settings *settings)
{
	*t = (struct operation_target){.settings = settings, .route = s3_route_of(settings)};
	(void)pthread_mutex_init(&t->mutex, NULL);
}

static int64_t wall_seconds(void)
{
	return clock_wall_ms() / 1000;
}

/* ---- one request ---- */

static const char *object_name(const struct s3_call *call)
{
	return call->kind == S3_CALL_LIST || call->kind == S3_CALL_VERSIONS ? NULL : call->name;
}

/* Append the part of each key that comes before the name. */
static void put_key_prefix(const struct s3_settings *s, struct wr *out)
{
	wr_bytes(out, bytes_text(s->prefix));
	if (s->prefix[0])
		wr_u8(out, '/');
}

static void put_parameter(struct wr *out, const char *name, struct bytes value)
{
	if (out->len)
		wr_u8(out, '&');
	wr_bytes(out, bytes_text(name));
	wr_u8(out, '=');
	sigv4_encode(out, value, false);
}

/* The signature needs the parameters in the order of their names. */
static void put_query(const struct operation *op, struct wr *out)
{
	const struct bytes body = op->body;
	auto_wr prefix = {0};

	put_key_prefix(op->target->settings, &prefix);
	wr_bytes(&prefix, bytes_text(op->call->name));
	if (op->call->kind == S3_CALL_LIST) {
		if (body.len)
			put_parameter(out, "continuation-token", body);
		put_parameter(out, "list-type", bytes_text("2"));
		put_parameter(out, "prefix", wr_view(&prefix));
	} else if (op->call->kind == S3_CALL_VERSIONS) {
		const size_t key_len = body.len ? strnlen((const char *)body.at, body.len) : 0;

		if (key_len)
			put_parameter(out, "key-marker", (struct bytes){body.at, key_len});
		put_parameter(out, "prefix", wr_view(&prefix));
		if (key_len + 1 < body.len)
			put_parameter(out, "version-id-marker", text_after(body, key_len + 1));
		put_parameter(out, "versions", bytes_text(""));
	} else if (op->call->kind == S3_CALL_REMOVE && body.len) {
		put_parameter(out, "versionId", body);
	}
	out->bad |= prefix.bad;
}

static void put_unsigned_headers(const struct s3_call *call, struct wr *out)
{
	char range[64];

	if (call->kind != S3_CALL_GET)
		return;
	(void)snprintf(range, sizeof(range), "Range: bytes=%" PRIu64 "-%" PRIu64, call->offset,
		       call->offset + call->len - 1);
	wr_raw(out, range, strlen(range) + 1);
}

/* Write the URL, with a NUL, and the headers.  Returns false if there is no memory. */
static bool compose(const struct attempts *a, const char *method, struct wr *url,
		    struct wr *headers)
{
	const struct operation *op = a->op;
	const struct s3_settings *s = op->target->settings;
	auto_wr path = {0}, query = {0};
	char host[S3_ROUTE_HOST_MAX];

	s3_route_host(&a->route, s, host);
	s3_route_path(&a->route, s, object_name(op->call), &path);
	put_query(op, &query);
	wr_bytes(url, bytes_text(a->route.uses_tls ? "https://" : "http://"));
	wr_bytes(url, bytes_text(host));
	wr_bytes(url, wr_view(&path));
	if (query.len)
		wr_u8(url, '?');
	wr_u8(&path, 0);
	wr_u8(&query, 0);
	wr_bytes(url, wr_view(&query));
	if (path.bad || query.bad)
		return false;
	sigv4_sign(&(struct sigv4_request){method, host, (const char *)path.at,
					   (const char *)query.at, a->payload_hash, a->route.region,
					   wall_seconds() + a->clock_offset,
					   a->md5[0] ? a->md5 : NULL},
		   s, headers);
	put_unsigned_headers(op->call, headers);
	return !url->bad && !headers->bad;
}

static enum exchange_end send_request(const struct attempts *a)
{
	const struct operation *op = a->op;
	const enum s3_call_kind kind = op->call->kind;
	const char *method = kind == S3_CALL_PUT      ? "PUT"
			     : kind == S3_CALL_REMOVE ? "DELETE"
						      : "GET";
	const struct span range = {op->call->offset, kind == S3_CALL_GET ? op->call->len : 0};
	auto_wr url = {0}, headers = {0};

	response_fini(a->response);
	response_init(a->response, range, op->on_data, op->arg);
	if (!compose(a, method, &url, &headers))
		return EXCHANGE_NO_MEMORY;
	if (!op->on_request(op->arg))
		return EXCHANGE_ABANDONED;
	/* A server that refuses an upload may reset the connection before its reason is read.
	 * Asking first prevents that, but costs a round trip. */
	const struct exchange_request request = {
		.method = method,
		.url = (const char *)url.at,
		.headers = wr_view(&headers),
		.body = op->body,
		.asks_before_body = !a->is_confirmed && op->body.len >= ASK_BEFORE_BYTES,
		.ca = op->target->settings->ca,
		.proxy = op->target->settings->proxy,
		.no_proxy = op->target->settings->no_proxy,
		.cancel_fd = op->cancel_fd,
		.deadline = op->deadline,
		.stall_usec = a->stall_usec,
	};

	return exchange_run(op->exchange, &request, a->response);
}

static struct verdict deliver_page(const struct attempts *a)
{
	const struct operation *op = a->op;
	auto_wr prefix = {0}, page = {0};

	put_key_prefix(op->target->settings, &prefix);
	const struct bytes body = wr_view(&a->response->body);
	const enum err e = prefix.bad ? ERR_NOMEM
			   : op->call->kind == S3_CALL_LIST
				   ? list_page_convert(body, wr_view(&prefix), &page)
				   : list_page_convert_versions(body, wr_view(&prefix), &page);

	if (e == ERR_NOMEM)
		return s3_verdict_final(e, "peerfs-s3 is out of memory");
	if (!e)
		return (struct verdict){
			.result = op->on_data(op->arg, wr_view(&page)) ? ERR_OK : ERR_CLOSED};
	struct verdict v =
		s3_verdict_final(ERR_UNREACHABLE,
				 "%.56s sent an invalid listing. Check that the endpoint is an "
				 "S3 server that supports ListObjectsV2.",
				 a->route.server);

	v.is_transient = !a->retries; /* the end of a body without a length may have been lost */
	return v;
}

/* ---- repeating ---- */

static bool is_redirect(unsigned status)
{
	return status == 301 || status == 302 || status == 307 || status == 308;
}

static bool follow_redirect(struct attempts *a, struct verdict *v)
{
	const struct response *r = a->response;
	const char *refusal = s3_route_follow(&a->route, a->op->target->settings,
					      object_name(a->op->call), r->location);

	*v = s3_verdict_final(
		ERR_REFUSED,
		"%.56s redirects to %s, and peerfs does not follow. Look up the bucket's "
		"endpoint, and run peerfs bucket set again with --endpoint.",
		a->route.server, refusal ? refusal : "ever more addresses");
	a->route_is_temporary |= !refusal && (r->status == 302 || r->status == 307);
	return !refusal;
}

/* Apply the corrections in a refusal.  Returns true if there were any. */
static bool correct(struct attempts *a, struct verdict *v)
{
	const struct response *r = a->response;
	const int64_t offset = r->date ? r->date - wall_seconds() : a->clock_offset;
	const bool is_skewed =
		r->status >= 400 && r->status <= 403 && llabs(offset - a->clock_offset) >= SKEW_MIN;
	const bool is_elsewhere = (r->status == 400 || is_redirect(r->status)) && r->region[0] &&
				  strcmp(r->region, a->route.region) != 0;

	if (is_skewed)
		a->clock_offset = offset;
	if (is_elsewhere)
		s3_route_set_region(&a->route, r->region);
	if (is_redirect(r->status) && r->location[0])
		return follow_redirect(a, v);
	if (a->op->call->kind == S3_CALL_PUT && !a->md5[0] &&
	    (strcasestr(r->message, "MD5") || strcasestr(r->code, "MD5")))
		return sha256_content_md5(a->op->body, a->md5);
	return is_skewed || is_elsewhere;
}

static uint64_t choose_pause(const struct attempts *a)
{
	const uint64_t half = MIN(PAUSE_FIRST << a->retries, PAUSE_MAX) / 2;
	uint8_t random[32];

	rand_seed(random);
	return MAX(half, MIN(a->response->retry_after, UINT32_MAX) * SECOND_USEC) +
	       bytes_get_u64(random) % half;
}

/* Wait before a retry.  Returns false if there is to be none. */
static bool back_off(struct attempts *a)
{
	const uint64_t pause = choose_pause(a);
	struct pollfd cancel = {.fd = a->op->cancel_fd, .events = POLLIN};

	if (a->retries++ == RETRIES_MAX || clock_usec() + pause >= *a->op->deadline)
		return false;
	return poll(&cancel, 1, (int)MIN(pause / 1000 + 1, INT_MAX)) <= 0;
}

static struct verdict repeat(struct attempts *a)
{
	const struct operation *op = a->op;
	struct verdict previous = {0};

	for (;;) {
		const enum exchange_end end = send_request(a);

		if (end == EXCHANGE_ABANDONED)
			return (struct verdict){.result = ERR_CLOSED};
		struct verdict v = s3_verdict_of(
			&(struct outcome){op->target->settings, &a->route, op->call->kind, end,
					  exchange_detail(op->exchange), a->response});

		if (!v.result && !object_name(op->call))
			v = deliver_page(a);
		/* The last retry may have had too little time to fail in the usual way. */
		if (v.result == ERR_TIMEDOUT && clock_usec() >= *op->deadline &&
		    previous.is_transient)
			return previous;
		a->is_confirmed = !v.problem[0];
		if (v.result == ERR_REFUSED && correct(a, &v) && a->corrections++ < CORRECTIONS_MAX)
			continue;
		if (!v.is_transient || !back_off(a))
			return v;
		if (end == EXCHANGE_STALLED || end == EXCHANGE_LOOKUP_STALLED)
			a->stall_usec *= 2;
		previous = v;
	}
}

/* Leave time for a second try.  An upload may be silent for long, while the kernel's buffer drains
 * and the server flushes. */
static uint64_t choose_stall_usec(const struct s3_call *call)
{
	const uint64_t most = (call->kind == S3_CALL_PUT ? 120 : 15) * SECOND_USEC;

	return MIN(MAX(call->timeout_ms * UINT64_C(1000) / 3, 2 * SECOND_USEC), most);
}

struct verdict operation_run(const struct operation *op)
{
	struct operation_target *t = op->target;
	struct attempts a = {.op = op,
			     .stall_usec = choose_stall_usec(op->call),
			     .response = calloc(1, sizeof(*a.response))};

	if (!a.response)
		return s3_verdict_final(ERR_NOMEM, "peerfs-s3 is out of memory");
	sha256_hex(op->call->kind == S3_CALL_PUT ? op->body : (struct bytes){0}, a.payload_hash);
	(void)pthread_mutex_lock(&t->mutex);
	a.route = t->route;
	a.clock_offset = t->clock_offset;
	a.is_confirmed = t->is_confirmed;
	const bool needs_md5 = t->needs_md5 && op->call->kind == S3_CALL_PUT;

	(void)pthread_mutex_unlock(&t->mutex);
	if (needs_md5)
		(void)sha256_content_md5(op->body, a.md5);
	struct verdict v = repeat(&a);

	v.traits = (a.md5[0] ? OBJECTS_LOCKED : 0) |
		   (a.response->has_delete_marker ? OBJECTS_VERSIONED : 0);
	(void)pthread_mutex_lock(&t->mutex);
	t->needs_md5 |= a.is_confirmed && a.md5[0];
	t->is_confirmed = a.is_confirmed && !a.route_is_temporary;
	if (a.is_confirmed && a.corrections)
		t->clock_offset = a.clock_offset;
	if (t->is_confirmed && a.corrections)
		t->route = a.route;
	else if (v.result == ERR_UNREACHABLE || v.result == ERR_REFUSED)
		t->route = s3_route_of(t->settings); /* a learned address may be out of date */
	(void)pthread_mutex_unlock(&t->mutex);
	response_fini(a.response);
	free(a.response);
	return v;
}
