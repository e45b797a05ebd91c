// SPDX-License-Identifier: MIT
/* metering.c - whether this computer's connection counts as metered */
#include "folder/metering.h"
#include <stdatomic.h>

static _Atomic uint32_t setting = CONF_METERED_AUTO;
static atomic_bool is_network_metered;

void metering_configure(const struct conf *conf)
{
	setting = conf->metered;
}

bool metering_set_network(bool is_metered)
{
	return atomic_exchange(&is_network_metered, is_metered) != is_metered;
}

enum metering_cause metering_cause(void)
{
	const uint32_t chosen = setting;

	if (chosen == CONF_METERED_NO)
		return METERING_OFF;
	if (chosen == CONF_METERED_YES)
		return METERING_BY_SETTING;
	return is_network_metered ? METERING_BY_NETWORK : METERING_OFF;
}

const char *metering_text(void)
{
	static const char *const texts[] = {[METERING_OFF] = "",
					    [METERING_BY_NETWORK] = "network",
					    [METERING_BY_SETTING] = "setting"};

	return texts[metering_cause()];
}
