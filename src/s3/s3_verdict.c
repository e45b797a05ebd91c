// SPDX-License-Identifier: MIT
/*
 * s3_verdict.c - see s3_verdict.h
 *
 * Three results have consequences for data, and each needs positive evidence:
 *
 * V1  ERR_OK needs an answer that looks like S3's: an ETag for an object, and every byte of a
 * range. V2  ERR_NOENT needs the code NoSuchKey.  A bare 404 may come from a proxy or a missing
 * bucket. V3  ERR_DAMAGED needs a statement about the object's size.  A short transfer is tried
 * again.
 *
 * The limits on the lengths of quoted text leave room for the advice at the end of a message.
 */
#include "s3/s3_verdict.h"
#include <stdarg.h>

#define SERVER "%.56s"
#define BUCKET "%.48s"
#define DETAIL "%.88s"
#define SET_AGAIN "run peerfs bucket set again"
#define SECRET_PART 8 /* text that has this many characters of a secret is not shown */

struct verdict s3_verdict_final(enum err result, const char *format, ...)
{
	struct verdict v = {.result = result};
	va_list args;

	va_start(args, format);
	(void)vsnprintf(v.problem, sizeof(v.problem), format, args);
	va_end(args);
	return v;
}

static struct verdict transient(struct verdict v)
{
	v.is_transient = true;
	return v;
}

#define RETRY(...) transient(s3_verdict_final(ERR_UNREACHABLE, __VA_ARGS__))
#define REFUSE(...) s3_verdict_final(ERR_REFUSED, __VA_ARGS__)

static struct verdict of_failed_exchange(const struct outcome *o)
{
	const char *server = o->route->server;

	switch (o->end) {
	case EXCHANGE_DEADLINE:
	case EXCHANGE_ABANDONED:
	case EXCHANGE_STALLED:
		return transient(s3_verdict_final(
			ERR_TIMEDOUT,
			SERVER " did not answer in time. Check the server and the network.",
			server));
	case EXCHANGE_LOOKUP_STALLED:
		return transient(s3_verdict_final(ERR_TIMEDOUT,
						  "the name lookup for " SERVER " got no answer in "
						  "time. Check the name server and the network.",
						  server));
	case EXCHANGE_NO_ADDRESS:
		return RETRY("cannot reach the bucket: " DETAIL
			     ". Check the endpoint and the network.",
			     o->detail);
	case EXCHANGE_NO_CONNECTION:
		if (o->settings->proxy && strcmp(o->settings->proxy, S3_SETTINGS_NO_PROXY) != 0)
			return RETRY("cannot connect to " SERVER " or the saved proxy: " DETAIL
				     ". Check both, or " SET_AGAIN ".",
				     server, o->detail);
		return RETRY("cannot connect to " SERVER ": " DETAIL
			     ". Check the server and the network.",
			     server, o->detail);
	case EXCHANGE_NO_TLS:
		if (strstr(o->detail, "wrong version number"))
			return REFUSE(SERVER " does not use TLS. If that is intended, " SET_AGAIN
					     " with --endpoint http://" SERVER,
				      server, server);
		return RETRY("the TLS handshake with " SERVER " failed: " DETAIL
			     ". Check the endpoint.",
			     server, o->detail);
	case EXCHANGE_UNTRUSTED:
		return REFUSE("cannot verify " SERVER ": " DETAIL
			      ". If it has a private CA, " SET_AGAIN " with --ca-file.",
			      server, o->detail);
	case EXCHANGE_BAD_CA:
		return REFUSE("cannot load the CA certificates: " DETAIL
			      ". Check the file, and " SET_AGAIN " with --ca-file.",
			      o->detail);
	case EXCHANGE_LIBRARY_ERROR:
		return RETRY("libcurl cannot make the request: " DETAIL ". Check its version.",
			     o->detail);
	case EXCHANGE_NO_MEMORY:
		return s3_verdict_final(ERR_NOMEM, "peerfs-s3 is out of memory");
	case EXCHANGE_COMPLETE:
	case EXCHANGE_DECLINED:
		return RETRY(SERVER " sent an incomplete answer. Check the server and the network.",
			     server);
	case EXCHANGE_BROKEN:
		break;
	}
	return RETRY("the connection to " SERVER " broke: " DETAIL
		     ". Check the server and the network.",
		     server, o->detail);
}

static struct verdict not_s3(const struct outcome *o)
{
	const struct bytes body = wr_view(&o->response->body);

	/* Go and nginx say so in the body. */
	if (!o->route->uses_tls && o->response->status == 400 && body.len &&
	    memmem(body.at, body.len, "HTTPS", 5))
		return REFUSE(
			SERVER
			" needs TLS. Run peerfs bucket set again with --endpoint https://" SERVER,
			o->route->server, o->route->server);
	return REFUSE(SERVER " does not answer like an S3 server (HTTP status %u). Check that the "
			     "endpoint has the host and port of the S3 API, not of a web console.",
		      o->route->server, o->response->status);
}

static struct verdict of_read(const struct outcome *o)
{
	const struct response *r = o->response;
	const bool is_whole = r->first_byte == RESPONSE_UNKNOWN;
	const uint64_t size = is_whole ? r->content_length : r->object_size;

	if (!r->has_etag)
		return o->end > EXCHANGE_DECLINED ? of_failed_exchange(o) : not_s3(o);
	if (response_has_object(r) && r->delivered == r->range.len)
		return (struct verdict){0};
	if (response_has_object(r) && size < r->range.off + r->range.len) /* V3 */
		return (struct verdict){.result = ERR_DAMAGED};
	if (o->end > EXCHANGE_DECLINED)
		return of_failed_exchange(o);
	return RETRY(SERVER " did not send the requested range. Check the server and any proxy.",
		     o->route->server);
}

static struct verdict of_success(const struct outcome *o)
{
	const struct response *r = o->response;

	if (o->kind == S3_CALL_GET)
		return of_read(o);
	if (o->end == EXCHANGE_DECLINED)
		return s3_verdict_final(ERR_UNREACHABLE,
					SERVER
					" sent an answer that is too long. Check the server.",
					o->route->server);
	if (o->end != EXCHANGE_COMPLETE)
		return of_failed_exchange(o);
	if (o->kind == S3_CALL_PUT && !r->has_etag) /* V1 */
		return not_s3(o);
	if (o->kind == S3_CALL_REMOVE && r->received)
		return not_s3(o);
	return (struct verdict){0};
}

static bool has_part_of(const char *text, const char *secret)
{
	const size_t len = secret ? strlen(secret) : 0, part = MIN(len, SECRET_PART);

	for (size_t at = 0; len && at + part <= len; at++)
		if (memmem(text, strlen(text), secret + at, part))
			return true;
	return false;
}

struct quote {
	char text[112];
};

/* Describe an error response in the server's words, unless those repeat the credentials. */
static struct quote quote(const struct outcome *o)
{
	const struct response *r = o->response;
	const struct s3_settings *s = o->settings;
	struct quote q;

	(void)snprintf(q.text, sizeof(q.text), "%u %.36s%s%.68s", r->status, r->code,
		       r->message[0] ? ": " : "", r->message);
	if (!r->code[0] || has_part_of(q.text, s->access_key) ||
	    has_part_of(q.text, s->secret_key) || has_part_of(q.text, s->session_token))
		(void)snprintf(q.text, sizeof(q.text), "HTTP status %u", r->status);
	return q;
}

#define HAS_CODE(r, ...) has_code(r, (const char *const[]){__VA_ARGS__, NULL})

static bool has_code(const struct response *r, const char *const codes[])
{
	for (; *codes; codes++)
		if (strcmp(r->code, *codes) == 0)
			return true;
	return false;
}

static bool is_throttled(const struct response *r)
{
	return r->status == 429 ||
	       HAS_CODE(r, "SlowDown", "SlowDownRead", "SlowDownWrite", "Throttling",
			"ThrottlingException", "RequestLimitExceeded");
}

static bool is_transient(const struct response *r)
{
	return (r->status >= 500 && r->status != 501) || r->status == 408 ||
	       HAS_CODE(r, "InternalError", "RequestTimeout", "OperationAborted", "IncompleteBody",
			"BadDigest", "InvalidDigest", "XAmzContentSHA256Mismatch");
}

/* Servers agree on no code for this.  Garage has only a message. */
static bool is_full(const struct response *r)
{
	return r->status == 507 || strcasestr(r->code, "quota") ||
	       strcasestr(r->message, "quota") || strcasestr(r->message, "cap exceeded");
}

static struct verdict of_refusal(const struct outcome *o)
{
	static const char *const actions[] = {[S3_CALL_PUT] = "write to",
					      [S3_CALL_GET] = "read from",
					      [S3_CALL_LIST] = "list",
					      [S3_CALL_VERSIONS] = "list versions in",
					      [S3_CALL_REMOVE] = "delete from"};
	const struct response *r = o->response;
	const char *server = o->route->server, *bucket = o->settings->bucket;

	if (HAS_CODE(r, "NoSuchBucket"))
		return REFUSE("there is no bucket " BUCKET " on " SERVER
			      ". Check the name, or create it.",
			      bucket, server);
	if (HAS_CODE(r, "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"))
		return REFUSE(
			"the session token for the bucket has expired or is invalid. Create an "
			"access key that does not expire, and " SET_AGAIN ".");
	if (HAS_CODE(r, "InvalidAccessKeyId") && !o->settings->endpoint[0])
		return REFUSE("AWS does not know the access key. Check the key, and " SET_AGAIN
			      ". If the bucket is on another server, add --endpoint.");
	if (HAS_CODE(r, "InvalidAccessKeyId") || strstr(r->message, "No such key"))
		return REFUSE(SERVER " does not know the access key. Set AWS_ACCESS_KEY_ID and "
				     "AWS_SECRET_ACCESS_KEY, and " SET_AGAIN ".",
			      server);
	if (HAS_CODE(r, "SignatureDoesNotMatch") || strstr(r->message, "Invalid signature"))
		return REFUSE(SERVER
			      " says that the secret key is wrong. Set AWS_SECRET_ACCESS_KEY, "
			      "and " SET_AGAIN ".",
			      server);
	if (HAS_CODE(r, "RequestTimeTooSkewed"))
		return REFUSE(SERVER " refuses this computer's time. Correct the clocks of both.",
			      server);
	if (HAS_CODE(r, "AuthorizationHeaderMalformed", "InvalidRegion", "PermanentRedirect"))
		return REFUSE("the bucket is not in the region %.24s (%s). Look up its region, "
			      "and " SET_AGAIN " with --region.",
			      o->route->region, quote(o).text);
	if (HAS_CODE(r, "SecondLevelDomainForbidden", "PathStyleDomainForbidden"))
		return REFUSE(SERVER
			      " needs virtual-host addressing. Run peerfs bucket set again with "
			      "--addressing virtual.",
			      server);
	if (HAS_CODE(r, "InvalidObjectState"))
		return REFUSE(
			"an object has been moved to an archive storage class. Restore it, and "
			"remove the bucket's lifecycle rule.");
	if (!r->code[0])
		return not_s3(o);
	return REFUSE("cannot %s the bucket " BUCKET " (%s). Check %s.", actions[o->kind], bucket,
		      quote(o).text,
		      r->status == 403 ? "the permissions of the access key"
				       : "the endpoint and the bucket's settings");
}

static struct verdict of_error(const struct outcome *o)
{
	const struct response *r = o->response;
	const bool is_missing = r->status == 404 && HAS_CODE(r, "NoSuchKey"); /* V2 */

	if (is_missing && o->kind == S3_CALL_GET)
		return (struct verdict){.result = ERR_NOENT};
	if (is_missing && o->kind == S3_CALL_REMOVE)
		return (struct verdict){0};
	if (r->status == 416 && o->kind == S3_CALL_GET) /* V3 */
		return (struct verdict){.result = ERR_DAMAGED};
	if (is_throttled(r))
		return RETRY(SERVER " limits the rate of requests (%s). Wait, or raise the limit.",
			     o->route->server, quote(o).text);
	if (o->kind == S3_CALL_PUT && is_full(r))
		return s3_verdict_final(ERR_NOSPC,
					"the bucket " BUCKET
					" is full (%s). Raise its quota or add storage.",
					o->settings->bucket, quote(o).text);
	if (is_transient(r))
		return RETRY(SERVER " has a problem (%s). Check the server.", o->route->server,
			     quote(o).text);
	if (o->end > EXCHANGE_DECLINED && !r->code[0])
		return of_failed_exchange(o);
	return of_refusal(o);
}

struct verdict s3_verdict_of(const struct outcome *o)
{
	const struct response *r = o->response;

	if (!r->status)
		return of_failed_exchange(o);
	return r->status < 300 && !r->code[0] ? of_success(o) : of_error(o);
}
