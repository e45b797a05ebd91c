// SPDX-License-Identifier: MIT
/* s3_route.c - see s3_route.h */
#include "s3/s3_route.h"
#include "base/cleanup.h"
#include "s3/sigv4.h"

#define AWS_DOMAIN ".amazonaws.com"

static bool take(const char **text, const char *prefix)
{
	if (strncmp(*text, prefix, strlen(prefix)) != 0)
		return false;
	*text += strlen(prefix);
	return true;
}

/*
 * Recognize s3.amazonaws.com, s3-REGION.amazonaws.com and s3.[dualstack.]REGION.amazonaws.com.
 * Other names in that domain belong to customers.
 */
static bool is_aws(const char *server)
{
	if (!take(&server, "s3"))
		return false;
	if (strcmp(server, AWS_DOMAIN) == 0)
		return true;
	if (!take(&server, ".dualstack.") && !take(&server, ".") && !take(&server, "-"))
		return false;
	server += strcspn(server, ".");
	return strcmp(server, AWS_DOMAIN) == 0 || strcmp(server, AWS_DOMAIN ".cn") == 0;
}

static void set_aws_server(struct s3_route *r)
{
	const char *dualstack = strstr(r->server, ".dualstack.") ? "dualstack." : "";

	(void)snprintf(r->server, sizeof(r->server), "s3.%s%s" AWS_DOMAIN "%s", dualstack,
		       r->region, strncmp(r->region, "cn-", 3) == 0 ? ".cn" : "");
}

static void set_endpoint(struct s3_route *r, const char *endpoint)
{
	r->uses_tls = !take(&endpoint, "http://");
	(void)take(&endpoint, "https://");
	(void)snprintf(r->server, sizeof(r->server), "%s", endpoint);
}

struct s3_route s3_route_of(const struct s3_settings *s)
{
	struct s3_route r = {0};

	memcpy(r.region, s->region, sizeof(r.region));
	set_endpoint(&r, s->endpoint);
	if (!s->endpoint[0])
		set_aws_server(&r);
	/* A wildcard certificate does not match a bucket's name with a dot. */
	const bool suits_aws = is_aws(r.server) && !strchr(s->bucket, '.') &&
			       s3_values_allow_virtual_host(s->bucket, s->endpoint);

	r.is_virtual = s->addressing == S3_ADDRESSING_AUTO ? suits_aws
							   : s->addressing == S3_ADDRESSING_VIRTUAL;
	return r;
}

void s3_route_host(const struct s3_route *r, const struct s3_settings *s,
		   char ret[S3_ROUTE_HOST_MAX])
{
	(void)snprintf(ret, S3_ROUTE_HOST_MAX, "%s%s%s", r->is_virtual ? s->bucket : "",
		       r->is_virtual ? "." : "", r->server);
}

void s3_route_path(const struct s3_route *r, const struct s3_settings *s, const char *name,
		   struct wr *out)
{
	if (!r->is_virtual) {
		wr_u8(out, '/');
		wr_bytes(out, bytes_text(s->bucket));
	}
	if (name || r->is_virtual)
		wr_u8(out, '/');
	if (!name)
		return;
	sigv4_encode(out, bytes_text(s->prefix), true);
	if (s->prefix[0])
		wr_u8(out, '/');
	wr_bytes(out, bytes_text(name));
}

void s3_route_set_region(struct s3_route *r, const char *region)
{
	(void)snprintf(r->region, sizeof(r->region), "%s", region);
	if (is_aws(r->server))
		set_aws_server(r);
}

static struct bytes without_port(const char *server)
{
	const size_t len = server[0] == '[' ? strcspn(server, "]") : strcspn(server, ":");

	return (struct bytes){(const uint8_t *)server, len};
}

static bool is_related(const char *server, const char *configured)
{
	const struct bytes host = without_port(server), domain = without_port(configured);

	if (is_aws(configured))
		return is_aws(server);
	if (host.len <= domain.len)
		return bytes_equal(host, domain);
	const uint8_t *suffix = host.at + host.len - domain.len;

	return suffix[-1] == '.' && bytes_equal((struct bytes){suffix, domain.len}, domain);
}

static bool has_path(const struct s3_route *r, const struct s3_settings *s, const char *name,
		     struct bytes path)
{
	auto_wr expected = {0};

	s3_route_path(r, s, name, &expected);
	/* The path of a bucket may be written with or without a final slash. */
	if (!name && path.len && path.at[path.len - 1] == '/')
		path.len--;
	if (!name && r->is_virtual)
		expected.len = 0;
	return !expected.bad && bytes_equal(path, wr_view(&expected));
}

/* Move the bucket's name out of r->server.  Returns false if the name is not there. */
static bool make_virtual(struct s3_route *r, const char *bucket)
{
	const char *rest = r->server;

	if (!take(&rest, bucket) || !take(&rest, "."))
		return false;
	memmove(r->server, rest, strlen(rest) + 1);
	r->is_virtual = true;
	return true;
}

const char *s3_route_follow(struct s3_route *r, const struct s3_settings *s, const char *name,
			    const char *location)
{
	const char *host = strstr(location, "://");
	char endpoint[S3_ENDPOINT_MAX];
	struct s3_route next = *r;

	if (!host)
		return "another path";
	const char *path_start = host + 3 + strcspn(host + 3, "/?#");
	const struct bytes origin = {(const uint8_t *)location, (size_t)(path_start - location)};
	const struct bytes path = {(const uint8_t *)path_start, strcspn(path_start, "?#")};

	if (s3_values_endpoint(origin, "", endpoint))
		return "an invalid address";
	set_endpoint(&next, endpoint);
	next.is_virtual = false;
	if (r->uses_tls && !next.uses_tls)
		return "an address without TLS";
	const bool is_same_object =
		has_path(&next, s, name, path) ||
		(make_virtual(&next, s->bucket) && has_path(&next, s, name, path));

	if (!is_related(next.server, s3_route_of(s).server))
		return "an unrelated host";
	if (!is_same_object)
		return "another path";
	*r = next;
	return NULL;
}
