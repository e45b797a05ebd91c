/* SPDX-License-Identifier: MIT */
/*
 * metering.h - whether this computer's connection counts as metered
 *
 * All folders of the daemon share the state, and any thread may use it.  A folder reads it when it
 * applies its policy, so call host_review_policy() after a change.
 */
#ifndef PEERFS_METERING_H
#define PEERFS_METERING_H

#include "config/conf.h"

enum metering_cause { METERING_OFF, METERING_BY_NETWORK, METERING_BY_SETTING };

/* Take over the setting device.metered. */
void metering_configure(const struct conf *conf);

/* Record what NetworkManager says.  Returns true if that has changed. */
bool metering_set_network(bool is_metered);

enum metering_cause metering_cause(void);

/* Return the cause as the JSON key "metered" has it. */
const char *metering_text(void);

#endif
