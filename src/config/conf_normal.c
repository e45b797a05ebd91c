// SPDX-License-Identifier: MIT
/* conf_normal.c - check the value of a key and convert it to its normal form */
#include "config/conf_normal.h"
#include "base/format.h"
#include "base/text.h"
#include "base/values.h"
#include "codec/member.h"
#include <inttypes.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define BARE_SIZE_MIN (64u << 10) /* a smaller number without a unit is hardly meant as bytes */

__attribute__((format(printf, 2, 3))) static bool refuse(struct conf_normal *n, const char *format,
							 ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(n->reason, sizeof(n->reason), format, args);
	va_end(args);
	return false;
}

/* Set the text to head followed by tail, if that is shorter than size bytes. */
static bool set_text(struct conf_normal *n, const char *head, const char *tail, size_t size)
{
	const int len = snprintf(n->text, sizeof(n->text), "%s%s", head, tail);

	if (len < 0 || (size_t)len >= size)
		return refuse(n, "it is longer than %s",
			      format_count(size - 1, "byte", "bytes").text);
	return true;
}

/* ---- addresses and lists ---- */

static bool port_ok(const char *s, uint32_t min)
{
	uint32_t port = 0;

	if (!s[0] || strlen(s) > 5 || strspn(s, "0123456789") != strlen(s))
		return false;
	for (; *s; s++)
		port = port * 10 + (uint32_t)(*s - '0');
	return port >= min && port <= UINT16_MAX;
}

/* HOST:PORT or [V6]:PORT. */
static bool address_ok(const char *s, size_t len, uint32_t min_port)
{
	char port[8];
	size_t host = len;

	while (host > 0 && s[host - 1] != ':')
		host--;
	if (host < 2 || len - host >= sizeof(port))
		return false;
	memcpy(port, s + host, len - host);
	port[len - host] = 0;
	host--;
	bool v6 = s[0] == '[' && s[host - 1] == ']' && host > 2;
	for (size_t k = v6 ? 1 : 0; k < (v6 ? host - 1 : host); k++)
		if (strchr(v6 ? "[]/ ," : "[]/: ,", s[k]))
			return false;
	return port_ok(port, min_port);
}

static bool host_name_ok(const char *s)
{
	const size_t len =
		strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_");

	return !s[len] || (len && s[len] == ':' && port_ok(s + len + 1, 1));
}

static bool addresses_ok(const char *s)
{
	while (*s) {
		size_t len = strcspn(s, ",");
		size_t next = s[len] ? len + 1 : len;
		while (len && *s == ' ') {
			s++;
			len--;
			next--;
		}
		if (!address_ok(s, len, 1) || (s[len] && !s[len + 1]))
			return false;
		s += next;
	}
	return true;
}

/* Set the text to a comma-separated list, without blanks before commas and with at most one space
 * after them. */
static bool set_list(struct conf_normal *n, const char *value)
{
	size_t len = 0;

	if (!set_text(n, value, "", CONF_SCHEMA_TEXT))
		return false;
	for (const char *at = value;; at++) {
		const struct bytes raw = {(const uint8_t *)at, strcspn(at, ",")},
				   item = text_trim(raw);

		if (len && text_blank(raw))
			n->text[len++] = ' ';
		memcpy(n->text + len, item.at, item.len);
		len += item.len;
		at += raw.len;
		n->text[len++] = *at;
		if (!*at)
			return true;
	}
}

static bool set_problems(struct conf_normal *n, const char *value)
{
	static const char ids[] =
#define PROBLEM(name, id, ...) id " "
#include "config/problems.def"
#undef PROBLEM
		;

	if (!set_list(n, value))
		return false;
	for (const char *at = n->text; *(at += strspn(at, ", "));) {
		const struct bytes id = {(const uint8_t *)at, strcspn(at, ", ")};

		if (!text_is_one_of(id, ids))
			return refuse(n, "expected IDs of problems, such as no_keeper. "
					 "\"peerfs status --json\" shows them");
		at += id.len;
	}
	return true;
}

/* ---- paths ---- */

/* The home directory is $HOME, which also locates the file.  The daemon inherits it from the
 * command. */
static bool set_path(struct conf_normal *n, const char *value)
{
	struct passwd entry, *found = NULL;
	char buffer[4096];

	if (!value[0] || value[0] == '/')
		return set_text(n, value, "", PATHS_MAX);
	if (value[0] != '~' || (value[1] && value[1] != '/'))
		return refuse(n, "expected a path that starts with / or ~/");
	const char *home = getenv("HOME");

	if (!home || home[0] != '/') {
		(void)getpwuid_r(geteuid(), &entry, buffer, sizeof(buffer), &found);
		home = found ? found->pw_dir : "";
	}
	if (home[0] != '/')
		return refuse(n, "the home directory is unknown. Write a path that starts with /");
	return set_text(n, home, value + 1 + (value[1] && home[strlen(home) - 1] == '/'),
			PATHS_MAX);
}

/* ---- numbers ---- */

static bool set_size(struct conf_normal *n, const struct conf_key *key, const char *value)
{
	static const char *const units[] = {"", "K", "M", "G", "T"};
	const size_t digits = strspn(value, "0123456789");
	const struct bytes word = text_trim(bytes_text(value));
	const char *why = NULL;
	uint64_t size = 0, count = 0;
	size_t unit = 0;

	if (!value[0])
		return true;
	if (key->none_unsets && text_is_one_of(word, "none"))
		return true;
	if (key->kind == RATE ? !values_rate(value, &size, &why)
			      : !values_is_unlimited(value) && !values_size(value, &size, &why))
		return refuse(n, "%s", why);
	if (size > INT64_MAX)
		return refuse(n, "the number is too large");
	if (!size && key->limits_cache) {
		n->is_misleading = !text_is_one_of(word, "any unlimited");
		return set_text(n, "any", "", CONF_SCHEMA_TEXT);
	}
	if (size && size < key->min)
		return refuse(n,
			      "the lowest limit is %s/s (%" PRIu32 "K). Write \"any\" for no limit",
			      format_bytes(key->min).text, key->min >> 10);
	n->lacks_unit = size && size < BARE_SIZE_MIN && values_count(value, &count, NULL);
	if (digits && digits <= 12 &&
	    (!value[digits] || text_is_one_of(bytes_text(value + digits), "k m g t")))
		return set_text(n, value, "", CONF_SCHEMA_TEXT);
	/* 20 GB is a multiple of 1,024, but 20000000000 is easier to recognize than 19531250K. */
	const bool is_round =
		size % 1000000 == 0 && size % (1 << 20) && size < UINT64_C(1000000000000);

	for (; size && size % 1024 == 0 && !is_round && unit + 1 < ARRAY_LEN(units); unit++)
		size /= 1024;
	(void)snprintf(n->text, sizeof(n->text), "%" PRIu64 "%s", size,
		       !unit && size && size < BARE_SIZE_MIN && !n->lacks_unit ? "B" : units[unit]);
	return true;
}

static bool set_hours(struct conf_normal *n, const char *value)
{
	const char *why = NULL;
	uint32_t hours = 0;
	size_t len = 0;

	if (!value[0])
		return true;
	if (!values_hours(value, &hours, &why))
		return refuse(n, "%s", why);
	if (!value[strspn(value, "0123456789-,")])
		return set_text(n, value, "", CONF_SCHEMA_TEXT);
	if (hours == VALUES_ALL_HOURS)
		return true;
	for (unsigned from = 0; from < 24; from++) {
		unsigned to = from;

		if (hours >> (from + 23) % 24 & 1)
			continue;
		while (hours >> to % 24 & 1)
			to++;
		if (to > from)
			len += (size_t)snprintf(n->text + len, sizeof(n->text) - len, "%s%u-%u",
						len ? "," : "", from, to > 24 ? to - 24 : to);
	}
	return true;
}

static bool refuse_number(struct conf_normal *n, const struct conf_key *key)
{
	const bool in_days = key->unit_ms == VALUES_DAY;
	const char *unit = in_days ? " of days" : key->unit_ms ? " of seconds" : "";

	return refuse(n, "expected a whole number%s from %s to %s%s%s%s", unit,
		      format_number(key->min).text, format_number(key->max).text,
		      in_days ? ", such as 30, 90d or 2w" : "", key->hint ? ". " : "",
		      key->hint ? key->hint : "");
}

static bool set_number(struct conf_normal *n, const struct conf_key *key, const char *value)
{
	const char *why = NULL;
	const uint64_t scale = key->unit_ms ? key->unit_ms : 1;
	const bool is_off =
		!key->min && !key->zero_is_plain &&
		(values_is_unlimited(value) || text_is_one_of(bytes_text(value), "never"));
	uint64_t number = 0;

	/* The parser's reasons suggest hours and minutes, which a key in days would refuse. */
	if (!is_off && !(key->unit_ms ? values_duration(value, key->unit_ms, &number, &why)
				      : values_count(value, &number, &why)))
		return key->unit_ms == VALUES_DAY ? refuse_number(n, key) : refuse(n, "%s", why);
	if (number % scale || number / scale < key->min || number / scale > key->max)
		return refuse_number(n, key);
	n->number = (uint32_t)(number / scale);
	(void)snprintf(n->text, sizeof(n->text), "%" PRIu32, n->number);
	return true;
}

static bool offers_yes(const struct conf_key *key)
{
	for (size_t k = 0; key->choices[k]; k++)
		if (strcmp(key->choices[k], "yes") == 0)
			return true;
	return false;
}

static bool set_choice(struct conf_normal *n, const struct conf_key *key, const char *value)
{
	const char *why = NULL;
	bool yes = false;

	if (offers_yes(key)) {
		if (values_boolean(value, &yes, &why))
			value = yes ? "yes" : "no";
		else if (!key->choices[2])
			return refuse(n, "%s", why);
	}
	for (n->number = 0; key->choices[n->number]; n->number++)
		if (text_is_one_of(text_trim(bytes_text(value)), key->choices[n->number]))
			return set_text(n, key->choices[n->number], "", CONF_SCHEMA_TEXT);
	for (size_t k = 0, len = 0; key->choices[k]; k++) {
		const char *before = !k ? "expected " : key->choices[k + 1] ? ", " : " or ";

		len += (size_t)snprintf(n->reason + len, sizeof(n->reason) - len, "%s%s", before,
					key->choices[k]);
	}
	return false;
}

bool conf_normal_form(const struct conf_key *key, const char *value, struct conf_normal *ret)
{
	*ret = (struct conf_normal){.number = 0};
	switch (key->kind) {
	case NAME:
		if (value[0] && !member_name_ok(bytes_text(value)))
			return refuse(
				ret,
				"expected 1 to %d bytes of UTF-8 without / or control characters",
				MEMBER_NAME_MAX);
		return set_text(ret, value, "", CONF_SCHEMA_TEXT);
	case LISTEN:
		if (strchr(value, ','))
			return set_list(ret, value) &&
			       (addresses_ok(ret->text) ||
				refuse(ret, "expected a list of ADDRESS:PORT, without port 0"));
		if (!address_ok(value, strlen(value), 0))
			return refuse(ret, "expected ADDRESS:PORT or [IPV6]:PORT");
		return set_text(ret, value, "", CONF_SCHEMA_TEXT);
	case ADDRESSES:
		return set_list(ret, value) &&
		       (addresses_ok(ret->text) ||
			refuse(ret, "expected HOST:PORT, or several separated by commas"));
	case HOST_NAME:
		return host_name_ok(value) ? set_text(ret, value, "", 101)
					   : refuse(ret, "expected HOST or HOST:PORT");
	case PROGRAMS:
		return strchr(value, '/') ? refuse(ret, "expected names of programs, not paths")
					  : set_list(ret, value);
	case PROBLEMS:
		return set_problems(ret, value);
	case PATH:
		return set_path(ret, value);
	case SIZE:
	case RATE:
		return set_size(ret, key, value);
	case HOURS:
		return set_hours(ret, value);
	case NUMBER:
		return set_number(ret, key, value);
	case CHOICE:
		return set_choice(ret, key, value);
	}
	return false;
}
