// SPDX-License-Identifier: MIT
/*
 * s3_settings.c - see s3_settings.h
 *
 * The settings file is one INI section, followed by the certificates.  One file means that one
 * rename changes everything.  Loading checks the values with the parsers that check user input.
 */
#include "bucket/s3_settings.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "bucket/s3_profile.h"
#include "bucket/s3_sources.h"
#include "os/caller.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/stat.h>

#define SECTION "bucket"
#define DEFAULT_REGION "us-east-1"
#define TOKEN_MAX 16384
#define FILE_MAX (2U << 20)

#define auto_secret __attribute__((cleanup(s3_sources_erase))) struct wr

/* ---- setting values ---- */

struct values {
	struct s3_value endpoint, region, addressing;
};

/* Report an invalid value.  The value is not shown, because it may be a misplaced secret. */
static enum err check(const char *reason, const struct s3_value *value, char *why)
{
	if (!reason)
		return ERR_OK;
	return s3_why_fail(why, ERR_INVAL, "invalid %s%s%s: %s", value->name,
			   value->file ? " in " : "", value->file ? value->file : "", reason);
}

static enum err set_url(struct s3_settings *s, const struct s3_value *url, char *why)
{
	return check(s3_values_url(url->text, s->bucket, s->prefix), url, why);
}

static enum err set_values(struct s3_settings *s, const struct values *v, char *why)
{
	(void)snprintf(s->region, sizeof(s->region), DEFAULT_REGION);
	if (v->endpoint.text.len &&
	    check(s3_values_endpoint(v->endpoint.text, s->bucket, s->endpoint), &v->endpoint, why))
		return ERR_INVAL;
	if (v->region.text.len &&
	    check(s3_values_region(v->region.text, s->region), &v->region, why))
		return ERR_INVAL;
	if (v->addressing.text.len &&
	    check(s3_values_addressing(v->addressing.text, &s->addressing), &v->addressing, why))
		return ERR_INVAL;
	if (s->addressing == S3_ADDRESSING_VIRTUAL &&
	    !s3_values_allow_virtual_host(s->bucket, s->endpoint))
		return s3_why_fail(
			why, ERR_INVAL,
			"virtual-host addressing needs an endpoint with a host name, and a "
			"bucket name in lower case without underscores. Use --addressing path.");
	return ERR_OK;
}

static enum err set_credential(const struct s3_value *value, char *ret, size_t size, char *why)
{
	return check(s3_values_credential(value->text, ret, size), value, why);
}

static enum err set_keys(struct s3_settings *s, const struct s3_keys *keys, char *why)
{
	if (set_credential(&keys->access_key, s->access_key, sizeof(s->access_key), why) ||
	    set_credential(&keys->secret_key, s->secret_key, sizeof(s->secret_key), why))
		return ERR_INVAL;
	if (!s3_values_unquote(keys->session_token.text).len)
		return ERR_OK;
	s->session_token = calloc(1, TOKEN_MAX);
	if (!s->session_token)
		return s3_why_fail(why, ERR_NOMEM, "out of memory");
	return set_credential(&keys->session_token, s->session_token, TOKEN_MAX, why);
}

static enum err set_certificates(struct s3_settings *s, const struct s3_value *pem, char *why)
{
	auto_wr out = {0};
	size_t len;

	if (check(s3_values_certificates(pem->text, &out), pem, why))
		return ERR_INVAL;
	wr_u8(&out, 0);
	if (out.bad)
		return s3_why_fail(why, ERR_NOMEM, "out of memory");
	s->ca = (char *)wr_take(&out, &len);
	return ERR_OK;
}

static enum err set_line(struct s3_value value, char **ret, char *why)
{
	const struct bytes text = s3_values_unquote(value.text);

	if (text.len > TOKEN_MAX)
		return check("it is longer than 16 KiB", &value, why);
	for (size_t i = 0; i < text.len; i++)
		if (text.at[i] < ' ')
			return check("it has a control character", &value, why);
	*ret = text.len ? strndup((const char *)text.at, text.len) : NULL;
	return text.len && !*ret ? s3_why_fail(why, ERR_NOMEM, "out of memory") : ERR_OK;
}

static enum err set_proxy(struct s3_settings *s, struct s3_value proxy, struct s3_value exceptions,
			  char *why)
{
	const enum err e = set_line(proxy, &s->proxy, why);

	return e || !s->proxy ? e : set_line(exceptions, &s->no_proxy, why);
}

/* ---- gathering ---- */

static struct s3_value given(const char *text, const char *name)
{
	return (struct s3_value){bytes_text(text ? text : ""), name, NULL};
}

#define FIND(sources, key, ...)                                                                    \
	s3_sources_find(sources, (const char *const[]){__VA_ARGS__, NULL}, key)

static struct values choose_values(const struct s3_options *o, const struct s3_settings *saved,
				   const struct s3_sources *sources)
{
	struct values v = {
		.region = FIND(sources, "region", "AWS_REGION", "AWS_DEFAULT_REGION"),
		.addressing = FIND(sources, "addressing_style", NULL),
	};

	if (saved)
		v = (struct values){
			given(saved->endpoint, "endpoint"), given(saved->region, "region"),
			given(s3_values_addressing_name(saved->addressing), "addressing")};
	if (o->endpoint)
		v.endpoint = given(o->endpoint, "--endpoint");
	if (o->region)
		v.region = given(o->region, "--region");
	if (o->addressing)
		v.addressing = given(o->addressing, "--addressing");
	return v;
}

static enum err gather_certificates(struct s3_settings *s, const char *option,
				    const struct s3_settings *saved,
				    const struct s3_sources *sources, char *why)
{
	const struct s3_value found = FIND(sources, "ca_bundle", "AWS_CA_BUNDLE");
	const struct bytes name = option ? bytes_text(option) : s3_values_unquote(found.text);
	char path[S3_SOURCES_PATH_MAX];
	auto_secret text = {0};

	if (!option && saved && saved->ca)
		return set_certificates(s, &(struct s3_value){bytes_text(saved->ca), "CA", NULL},
					why);
	if (!name.len)
		return ERR_OK;
	(void)snprintf(path, sizeof(path), "%.*s", (int)name.len, (const char *)name.at);
	const enum err e = s3_sources_read(path, &text, why);

	if (e)
		return e == ERR_NOENT ? ERR_INVAL : e;
	return set_certificates(s, &(struct s3_value){wr_view(&text), "CA file", path}, why);
}

static enum err gather_keys(struct s3_settings *s, const struct s3_settings *saved,
			    const struct s3_sources *sources, char *why)
{
	struct s3_keys keys;
	const enum err e = s3_sources_keys(sources, &keys, why);

	if (e == ERR_NOENT && saved)
		keys = (struct s3_keys){given(saved->access_key, "access key"),
					given(saved->secret_key, "secret key"),
					given(saved->session_token, "session token")};
	else if (e)
		return e;
	return set_keys(s, &keys, why);
}

/* Read the variables as curl(1) does.  An empty one turns a saved proxy off. */
static enum err gather_proxy(struct s3_settings *s, const struct s3_settings *saved, char *why)
{
	const bool is_plain = bytes_prefix(bytes_text(s->endpoint), bytes_text("http://"));
	const char *const names[] = {is_plain ? "http_proxy" : "https_proxy",
				     is_plain ? "http_proxy" : "HTTPS_PROXY", "all_proxy",
				     "ALL_PROXY"};
	const char *proxy = saved ? saved->proxy : "", *exceptions = caller_getenv("no_proxy");

	if (!exceptions || !exceptions[0])
		exceptions = caller_getenv("NO_PROXY");
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		const char *value = caller_getenv(names[i]);

		if (value && value[0])
			return set_proxy(s, given(value, names[i]), given(exceptions, "no_proxy"),
					 why);
		if (value)
			proxy = S3_SETTINGS_NO_PROXY;
	}
	return set_proxy(s, given(proxy, "proxy"), given(saved ? saved->no_proxy : "", "no_proxy"),
			 why);
}

static bool keeps_endpoint(const struct s3_options *o, const struct s3_settings *saved)
{
	char endpoint[S3_ENDPOINT_MAX];

	return !o->endpoint ||
	       (!s3_values_endpoint(bytes_text(o->endpoint), saved->bucket, endpoint) &&
		strcmp(endpoint, saved->endpoint) == 0);
}

static enum err gather(struct s3_settings *s, const struct s3_options *o,
		       const struct s3_settings *saved, const struct s3_sources *sources, char *why)
{
	/* An unset shell variable must not send the data to AWS. */
	if (o->endpoint && !o->endpoint[0])
		return s3_why_fail(why, ERR_INVAL, "invalid --endpoint: it is empty");
	enum err e = set_url(s, &(struct s3_value){bytes_text(o->url), "bucket URL", NULL}, why);

	if (e)
		return e;
	if (saved && strcmp(saved->bucket, s->bucket) != 0)
		saved = NULL;
	const struct s3_settings *same_server = saved && keeps_endpoint(o, saved) ? saved : NULL;
	struct values values = choose_values(o, same_server, sources);

	if (!o->endpoint && !same_server)
		e = s3_sources_endpoint(sources, &values.endpoint, why);
	if (e)
		return e;
	e = set_values(s, &values, why);
	if (!e)
		e = gather_proxy(s, same_server, why);
	if (e)
		return e;
	e = gather_certificates(s, o->ca_file, same_server, sources, why);
	return e ? e : gather_keys(s, saved, sources, why);
}

enum err s3_settings_gather(const struct s3_options *options, const struct s3_settings *saved,
			    struct s3_settings *ret, char why[S3_SETTINGS_WHY])
{
	struct s3_sources sources;

	assert(saved != ret);
	*ret = (struct s3_settings){0};
	s3_sources_open(&sources, options->profile);
	const enum err e = gather(ret, options, saved, &sources, why);

	s3_sources_fini(&sources);
	if (e)
		s3_settings_fini(ret);
	return e;
}

/* ---- the file ---- */

static void put_value(struct wr *out, const char *key, const char *value)
{
	if (!value || !value[0])
		return;
	/* The parsers remove one pair of quotation marks, so those in a value survive. */
	wr_bytes(out, bytes_text(key));
	wr_bytes(out, bytes_text(" = \""));
	wr_bytes(out, bytes_text(value));
	wr_bytes(out, bytes_text("\"\n"));
}

static void encode(const struct s3_settings *s, struct wr *out)
{
	char url[S3_SETTINGS_URL_MAX];

	/* Growing would leave copies of the secrets in freed memory. */
	(void)wr_span(out, 2 * sizeof(*s) + (size_t)3 * TOKEN_MAX + (s->ca ? strlen(s->ca) : 0));
	out->len = 0;
	s3_settings_url(s, url);
	wr_bytes(out,
		 bytes_text("# Written by peerfs bucket set.  See peerfs-s3(8).\n[" SECTION "]\n"));
	put_value(out, "url", url);
	put_value(out, "endpoint", s->endpoint);
	put_value(out, "region", s->region);
	put_value(out, "addressing", s3_values_addressing_name(s->addressing));
	put_value(out, "proxy", s->proxy);
	put_value(out, "no_proxy", s->no_proxy);
	put_value(out, "access_key", s->access_key);
	put_value(out, "secret_key", s->secret_key);
	put_value(out, "session_token", s->session_token);
	if (s->ca)
		wr_bytes(out, bytes_text(s->ca));
}

/* Create a private directory durably, and open it.  Returns -1 and sets errno on failure. */
static int open_private(const char *dir)
{
	if (mkdir(dir, 0700) < 0 && errno != EEXIST)
		return -1;
	auto_fd fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0 || fchmod(fd, 0700) < 0)
		return -1;
	auto_fd parent = openat(fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (parent >= 0 && fsync(parent) < 0)
		return -1;
	return fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

enum err s3_settings_save(const char *dir, const struct s3_settings *s, char why[S3_SETTINGS_WHY])
{
	auto_fd fd = open_private(dir);
	auto_secret text = {0};

	if (fd < 0)
		return s3_why_fail(why, fdio_errno(errno), "cannot create %s: %s", dir,
				   strerror(errno));
	encode(s, &text);
	const enum err e =
		text.bad ? ERR_NOMEM : fdio_replace(fd, S3_SETTINGS_FILE, wr_view(&text), 0600);

	if (e)
		return s3_why_fail(why, e, "cannot write %s/" S3_SETTINGS_FILE ": %s", dir,
				   err_text(e));
	return ERR_OK;
}

static struct s3_value stored(struct bytes file, const char *key)
{
	return (struct s3_value){s3_profile_get(file, SECTION, key), key, NULL};
}

static enum err decode(struct bytes file, struct s3_settings *s, char *why)
{
	const struct s3_value url = stored(file, "url");
	const struct values values = {stored(file, "endpoint"), stored(file, "region"),
				      stored(file, "addressing")};
	const struct s3_keys keys = {stored(file, "access_key"), stored(file, "secret_key"),
				     stored(file, "session_token")};

	if (set_url(s, &url, why) || set_values(s, &values, why) ||
	    set_proxy(s, stored(file, "proxy"), stored(file, "no_proxy"), why))
		return ERR_INVAL;
	const enum err e = set_keys(s, &keys, why);

	if (e || !memmem(file.at, file.len, "\n-----", 6))
		return e;
	return set_certificates(s, &(struct s3_value){file, "CA", NULL}, why);
}

enum err s3_settings_decode(struct bytes file, struct s3_settings *ret, char why[S3_SETTINGS_WHY])
{
	*ret = (struct s3_settings){0};
	const enum err e = decode(file, ret, why);

	if (e)
		s3_settings_fini(ret);
	return e;
}

enum err s3_settings_load(const char *dir, struct s3_settings *ret, char why[S3_SETTINGS_WHY])
{
	auto_fd fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	char reason[S3_SETTINGS_WHY], *text = NULL;
	size_t len = 0;
	enum err e = fd < 0 ? fdio_errno(errno)
			    : fdio_slurp(fd, S3_SETTINGS_FILE, FILE_MAX, &text, &len);

	*ret = (struct s3_settings){0};
	if (e || !text)
		return s3_why_fail(why, e, "cannot read %s/" S3_SETTINGS_FILE ": %s", dir,
				   err_text(e));
	e = s3_settings_decode((struct bytes){(const uint8_t *)text, len}, ret, reason);
	explicit_bzero(text, len);
	free(text);
	if (e)
		return s3_why_fail(why, e,
				   "cannot use %s/" S3_SETTINGS_FILE
				   ": %s. Run peerfs bucket set again.",
				   dir, reason);
	return ERR_OK;
}

enum err s3_settings_remove(const char *dir, char why[S3_SETTINGS_WHY])
{
	auto_fd fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0)
		(void)unlinkat(fd, S3_SETTINGS_FILE ".new", 0); /* from an interrupted save */
	if ((fd >= 0 && unlinkat(fd, S3_SETTINGS_FILE, 0) == 0 && fsync(fd) == 0) ||
	    errno == ENOENT)
		return ERR_OK;
	return s3_why_fail(why, fdio_errno(errno), "cannot remove %s/" S3_SETTINGS_FILE ": %s", dir,
			   strerror(errno));
}

void s3_settings_url(const struct s3_settings *s, char ret[S3_SETTINGS_URL_MAX])
{
	(void)snprintf(ret, S3_SETTINGS_URL_MAX, "s3://%s%s%s", s->bucket, s->prefix[0] ? "/" : "",
		       s->prefix);
}

bool s3_settings_same_place(const struct s3_settings *a, const struct s3_settings *b)
{
	return strcmp(a->endpoint, b->endpoint) == 0 && strcmp(a->bucket, b->bucket) == 0 &&
	       strcmp(a->prefix, b->prefix) == 0;
}

void s3_settings_fini(struct s3_settings *s)
{
	if (s->session_token)
		explicit_bzero(s->session_token, strlen(s->session_token));
	free(s->session_token);
	if (s->proxy)
		explicit_bzero(s->proxy, strlen(s->proxy));
	free(s->proxy);
	free(s->no_proxy);
	free(s->ca);
	explicit_bzero(s, sizeof(*s));
}
