/* SPDX-License-Identifier: MIT */
/* gateway_certificate.h - make and read the gateway's TLS certificate */
#ifndef PEERFS_GATEWAY_CERTIFICATE_H
#define PEERFS_GATEWAY_CERTIFICATE_H

#include <jansson.h>
#include <stdint.h>

/* Make a self-signed certificate for an array of host names and IP addresses.  Returns it and its
 * key in PEM format, to be erased and freed, or NULL. */
char *gateway_certificate_make(const json_t *names, int64_t now_ms);

/* Describe the first certificate of a PEM text: "fingerprint" (SHA-256, as browsers show it),
 * "self_signed", "expires_ms" and perhaps a host "name".  Returns NULL if there is none. */
json_t *gateway_certificate_describe(const char *certificate);

/* Return true if a server can use a certificate with a key. */
bool gateway_certificate_fits(const char *certificate, const char *key);

#endif
