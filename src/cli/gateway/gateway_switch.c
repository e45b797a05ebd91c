// SPDX-License-Identifier: MIT
/* gateway_switch.c - see gateway_switch.h */
#include "cli/gateway/gateway_switch.h"
#include "base/cleanup.h"
#include "base/duration.h"
#include "cli/client/client.h"
#include "cli/gateway/gateway_address.h"
#include "cli/gateway/gateway_certificate.h"
#include "cli/gateway/web_state.h"
#include "cli/term/output.h"
#include "os/clock.h"
#include "os/companion.h"
#include "os/fdio.h"
#include "os/field.h"

#define KIND "on"
#define SETTINGS "settings"
#define CERTIFICATE "certificate.pem"

/* A certificate is replaced only when the gateway starts, which may be rare. */
static constexpr int64_t RENEW_BEFORE_MS = 60 * DAY_MS;

const char *gateway_switch_directory(const struct paths *p)
{
	static char dir[PATHS_MAX + 16];

	(void)snprintf(dir, sizeof(dir), "%s/web/" KIND, p->data);
	return dir;
}

bool gateway_switch_is_on(void)
{
	return web_state_find(nullptr, KIND, SETTINGS) == ERR_OK;
}

json_t *gateway_switch_load(void)
{
	return web_state_get_json(nullptr, KIND, SETTINGS);
}

enum err gateway_switch_store(const json_t *settings)
{
	return settings ? web_state_put_json(nullptr, KIND, SETTINGS, settings)
			: web_state_remove(nullptr, KIND, SETTINGS);
}

static void erase(char *take_text)
{
	if (take_text)
		explicit_bzero(take_text, strlen(take_text));
	free(take_text);
}

/* Return when the stored certificate expires, or 0 if it is missing or damaged. */
static int64_t find_expiry_ms(void)
{
	char *text = web_state_get(nullptr, KIND, CERTIFICATE);
	json_auto_t *facts = text && gateway_certificate_fits(text, text)
				     ? gateway_certificate_describe(text)
				     : nullptr;

	erase(text);
	return (int64_t)field_number(facts, "expires_ms");
}

const char *gateway_switch_certificate(const struct paths *p)
{
	static char path[PATHS_MAX + 64];

	(void)snprintf(path, sizeof(path), "%s/" CERTIFICATE, gateway_switch_directory(p));
	if (find_expiry_ms() > clock_wall_ms() + RENEW_BEFORE_MS)
		return path;
	json_auto_t *names = gateway_address_names();
	char *text = gateway_certificate_make(names, clock_wall_ms());

	if (text) /* On a full disk, the previous one is better than none. */
		(void)web_state_put(nullptr, KIND, CERTIFICATE, text);
	erase(text);
	return find_expiry_ms() ? path : nullptr;
}

bool gateway_switch_start(const struct paths *p)
{
	char program[] = "peerfs", family[] = "daemon", command[] = "hook", event[] = "gateway";

	client_detach_and_wait(p, (char *[]){program, family, command, event, nullptr});
	return companion_is_running(gateway_switch_directory(p));
}

bool gateway_switch_lock(void)
{
	auto_fd dir = web_state_open(nullptr, KIND, false);

	return companion_lock(dir);
}

bool gateway_switch_stop(const struct paths *p)
{
	char why[COMPANION_WHY];

	if (!companion_stop("the gateway", gateway_switch_directory(p), why))
		return true;
	output_warn("%s", why);
	return false;
}
