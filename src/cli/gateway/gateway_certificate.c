// SPDX-License-Identifier: MIT
/*
 * gateway_certificate.c - see gateway_certificate.h; the command's only user of GnuTLS
 *
 * The certificate is no authority.  Even if a user installs it, its key cannot sign for other
 * sites.
 */
#include "cli/gateway/gateway_certificate.h"
#include "base/bytes.h"
#include "os/field.h"
#include "os/rand.h"
#include <arpa/inet.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>

static constexpr time_t DAY_SECONDS = 86400;
static constexpr time_t VALID_DAYS = 825; /* Apple's systems refuse a longer validity. */
static constexpr size_t DIGEST_LEN = 32;

static void free_certificate(gnutls_x509_crt_t *certificate)
{
	gnutls_x509_crt_deinit(*certificate);
}

static void free_key(gnutls_x509_privkey_t *key)
{
	gnutls_x509_privkey_deinit(*key);
}

static void free_datum(gnutls_datum_t *datum)
{
	if (datum->data)
		explicit_bzero(datum->data, datum->size);
	gnutls_free(datum->data);
}

#define auto_certificate __attribute__((cleanup(free_certificate))) gnutls_x509_crt_t
#define auto_key __attribute__((cleanup(free_key))) gnutls_x509_privkey_t
#define auto_datum __attribute__((cleanup(free_datum))) gnutls_datum_t

static gnutls_datum_t datum_of(const char *text)
{
	/* The library only reads it. */
	const union {
		const char *text;
		unsigned char *data;
	} pointer = {text};

	return (gnutls_datum_t){pointer.data, (unsigned)strlen(text)};
}

static int add_name(gnutls_x509_crt_t certificate, const char *name)
{
	struct in6_addr address;
	const int family = strchr(name, ':') ? AF_INET6 : AF_INET;

	if (inet_pton(family, name, &address) == 1)
		return gnutls_x509_crt_set_subject_alt_name(certificate, GNUTLS_SAN_IPADDRESS,
							    &address, family == AF_INET ? 4 : 16,
							    GNUTLS_FSAN_APPEND);
	return gnutls_x509_crt_set_subject_alt_name(certificate, GNUTLS_SAN_DNSNAME, name,
						    (unsigned)strlen(name), GNUTLS_FSAN_APPEND);
}

static bool fill(gnutls_x509_crt_t c, const json_t *names, int64_t now_ms)
{
	const time_t start =
		(time_t)(now_ms / 1000) - DAY_SECONDS; /* A phone's clock may be slow. */
	uint8_t serial[32];

	rand_seed(serial);
	serial[0] = 1; /* The number must be positive. */
	for (size_t i = 0; i < json_array_size(names); i++) /* An unusual host name is left out. */
		(void)add_name(c, json_string_value(json_array_get(names, i)));
	return gnutls_x509_crt_set_version(c, 3) == 0 &&
	       gnutls_x509_crt_set_serial(c, serial, 16) == 0 &&
	       gnutls_x509_crt_set_dn(c, "CN=peerfs gateway", nullptr) == 0 &&
	       gnutls_x509_crt_set_activation_time(c, start) == 0 &&
	       gnutls_x509_crt_set_expiration_time(c, start + (VALID_DAYS - 1) * DAY_SECONDS) ==
		       0 &&
	       gnutls_x509_crt_set_basic_constraints(c, false, -1) == 0 &&
	       gnutls_x509_crt_set_key_usage(c, GNUTLS_KEY_DIGITAL_SIGNATURE) == 0 &&
	       gnutls_x509_crt_set_key_purpose_oid(c, GNUTLS_KP_TLS_WWW_SERVER, false) == 0;
}

char *gateway_certificate_make(const json_t *names, int64_t now_ms)
{
	const unsigned curve = GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1);
	auto_certificate certificate = nullptr;
	auto_key key = nullptr;
	auto_datum public = {}, secret = {};
	char *text;

	if (gnutls_x509_privkey_init(&key) || gnutls_x509_crt_init(&certificate))
		return nullptr;
	if (gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, curve, 0))
		return nullptr;
	if (gnutls_x509_crt_set_key(certificate, key) || !fill(certificate, names, now_ms))
		return nullptr;
	if (gnutls_x509_crt_sign2(certificate, certificate, key, GNUTLS_DIG_SHA256, 0))
		return nullptr;
	if (gnutls_x509_crt_export2(certificate, GNUTLS_X509_FMT_PEM, &public))
		return nullptr;
	if (gnutls_x509_privkey_export2_pkcs8(key, GNUTLS_X509_FMT_PEM, nullptr, GNUTLS_PKCS_PLAIN,
					      &secret))
		return nullptr;
	if (asprintf(&text, "%.*s%.*s", (int)public.size, public.data, (int)secret.size,
		     secret.data) < 0)
		return nullptr;
	return text;
}

/* Return the first host name that a browser can open, or NULL. */
static json_t *first_name(gnutls_x509_crt_t certificate)
{
	char name[256];

	for (unsigned k = 0;; k++) {
		size_t size = sizeof(name);
		const int type =
			gnutls_x509_crt_get_subject_alt_name(certificate, k, name, &size, nullptr);

		if (type < 0)
			return nullptr;
		if (type == GNUTLS_SAN_DNSNAME && name[0] != '*' && strcmp(name, "localhost") != 0)
			return json_string(name);
	}
}

json_t *gateway_certificate_describe(const char *certificate)
{
	const gnutls_datum_t text = datum_of(certificate);
	auto_certificate c = nullptr;
	uint8_t digest[DIGEST_LEN];
	char digits[3 * DIGEST_LEN + 1];

	if (gnutls_x509_crt_init(&c) || gnutls_x509_crt_import(c, &text, GNUTLS_X509_FMT_PEM))
		return nullptr;
	if (gnutls_x509_crt_get_fingerprint(c, GNUTLS_DIG_SHA256, digest, &(size_t){DIGEST_LEN}))
		return nullptr;
	for (size_t i = 0; i < DIGEST_LEN; i++)
		(void)snprintf(digits + 3 * i, 4, "%02X:", digest[i]);
	return json_pack("{s:s%, s:b, s:I, s:o*}", "fingerprint", digits, sizeof(digits) - 2,
			 "self_signed", gnutls_x509_crt_check_issuer(c, c), "expires_ms",
			 (json_int_t)gnutls_x509_crt_get_expiration_time(c) * 1000, "name",
			 first_name(c));
}

bool gateway_certificate_fits(const char *certificate, const char *key)
{
	const gnutls_datum_t public = datum_of(certificate), secret = datum_of(key);
	gnutls_certificate_credentials_t credentials;

	if (gnutls_certificate_allocate_credentials(&credentials))
		return false;
	const bool fits = gnutls_certificate_set_x509_key_mem(credentials, &public, &secret,
							      GNUTLS_X509_FMT_PEM) >= 0;

	gnutls_certificate_free_credentials(credentials);
	return fits;
}
