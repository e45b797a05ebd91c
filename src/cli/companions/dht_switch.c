// SPDX-License-Identifier: MIT
/* dht_switch.c - see dht_switch.h */
#include "cli/companions/dht_switch.h"
#include "cli/client/client.h"
#include "cli/client/settings.h"
#include "cli/companions/supervisor.h"
#include "config/conf.h"

enum exits dht_switch_set(const struct paths *p, bool on)
{
	json_auto_t *status = client_status(p);

	const enum exits x = settings_set(p, CONF_DHT_KEY, on ? "yes" : "no");

	if (x || !status)
		return x;
	supervisor_wake(p);
	return client_once(false, "reload", NULL, NULL);
}
