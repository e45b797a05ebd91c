// SPDX-License-Identifier: MIT
/* gateway_switch.c - see gateway_switch.h */
#include "cli/gateway/gateway_switch.h"
#include "base/cleanup.h"
#include "cli/client/client.h"
#include "cli/gateway/web_state.h"
#include "cli/term/output.h"
#include "os/companion.h"
#include "os/fdio.h"

#define KIND GATEWAY_SWITCH_KIND
#define SETTINGS "settings"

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
