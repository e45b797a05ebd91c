// SPDX-License-Identifier: MIT
/* offer_hook.c - start the process that keeps offered folders unasked */
#include "cli/mounts/offer_hook.h"
#include "cli/client/delegate.h"
#include "config/conf.h"
#include <stdio.h>
#include <unistd.h>

bool offer_hook_dir(const struct paths *p, char ret[PATHS_MAX])
{
	char why[CONF_WHY];

	return !conf_get(p->config, OFFER_HOOK_KEY, ret, PATHS_MAX, why, sizeof(why)) && ret[0];
}

static bool has_state(const struct paths *p, const char *name)
{
	char path[2 * PATHS_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s", p->data, name);
	return access(path, F_OK) == 0;
}

void offer_hook_start(const struct paths *p)
{
	char dir[PATHS_MAX];

	if (offer_hook_dir(p, dir) || has_state(p, OFFER_HOOK_MARKER) ||
	    has_state(p, OFFER_HOOK_GUEST_COPIES))
		delegate_start(p, DELEGATE_OFFERS);
}
