/* SPDX-License-Identifier: MIT */
/* owner_pin.h - decide which OWNER record a device trusts */
#ifndef PEERFS_OWNER_PIN_H
#define PEERFS_OWNER_PIN_H

#include "replica/members/ancestry.h"

struct owner_pin_facts {
	uint32_t self;
	uint32_t pin; /* before the last record arrived, or ANCESTRY_NONE */
	uint32_t senior; /* the longest-serving admin then; needed only for an OWNER record */
};

/* Return the pin after the arrival of the last record, or ANCESTRY_NONE. */
uint32_t owner_pin_next(const struct ancestry *a, const struct owner_pin_facts *facts);

/* Return the OWNER record that a device's last PIN record names, or ANCESTRY_NONE. */
uint32_t owner_pin_stated_by(const struct ancestry *a, uint32_t device);

/* Return true if an earlier admission would make a joiner trust another OWNER record than pin. */
bool owner_pin_is_preset(const struct ancestry *a, uint32_t device, uint32_t pin);

/* Return the last successor that an OWNER record's key has appointed, or else that record. */
uint32_t owner_pin_heir(const struct ancestry *a, uint32_t owner);

#endif
