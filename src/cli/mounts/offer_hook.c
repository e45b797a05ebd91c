// SPDX-License-Identifier: MIT
/* offer_hook.c - start the process that keeps offered folders unasked */
#include "cli/mounts/offer_hook.h"
#include "cli/client/delegate.h"
#include "config/conf.h"

bool offer_hook_dir(const struct paths *p, char ret[PATHS_MAX])
{
	char why[CONF_WHY];

	return !conf_get(p->config, OFFER_HOOK_KEY, ret, PATHS_MAX, why, sizeof(why)) && ret[0];
}

void offer_hook_start(const struct paths *p)
{
	char dir[PATHS_MAX];

	if (offer_hook_dir(p, dir))
		delegate_start(p, DELEGATE_OFFERS);
}
