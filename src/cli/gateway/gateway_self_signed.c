// SPDX-License-Identifier: MIT
/* gateway_self_signed.c - see gateway_self_signed.h */
#include "cli/gateway/gateway_self_signed.h"
#include "base/duration.h"
#include "cli/gateway/gateway_address.h"
#include "cli/gateway/gateway_certificate.h"
#include "cli/gateway/gateway_switch.h"
#include "cli/gateway/web_state.h"
#include "os/clock.h"
#include "os/field.h"

#define CERTIFICATE "certificate.pem"

/* A certificate is replaced only when the gateway starts, which may be rare. */
static constexpr int64_t RENEW_BEFORE_MS = 60 * DAY_MS;

static void erase(char *take_text)
{
	if (take_text)
		explicit_bzero(take_text, strlen(take_text));
	free(take_text);
}

/* Return when the stored certificate expires, or 0 if it is missing or damaged. */
static int64_t find_expiry_ms(void)
{
	char *text = web_state_get(nullptr, GATEWAY_SWITCH_KIND, CERTIFICATE);
	json_auto_t *facts = text && gateway_certificate_fits(text, text)
				     ? gateway_certificate_describe(text)
				     : nullptr;

	erase(text);
	return (int64_t)field_number(facts, "expires_ms");
}

const char *gateway_self_signed_path(const struct paths *p)
{
	static char path[PATHS_MAX + 64];

	(void)snprintf(path, sizeof(path), "%s/" CERTIFICATE, gateway_switch_directory(p));
	if (find_expiry_ms() > clock_wall_ms() + RENEW_BEFORE_MS)
		return path;
	json_auto_t *names = gateway_address_names();
	char *text = gateway_certificate_make(names, clock_wall_ms());

	if (text) /* On a full disk, the previous one is better than none. */
		(void)web_state_put(nullptr, GATEWAY_SWITCH_KIND, CERTIFICATE, text);
	erase(text);
	return find_expiry_ms() ? path : nullptr;
}
