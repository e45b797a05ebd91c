/* SPDX-License-Identifier: MIT */
/* roaming.h - in a quarter of the worlds, a device has a new address whenever it starts */
#ifndef SIM_ROAMING_H
#define SIM_ROAMING_H

#include "world.h"

/* Announce the address of a device that has just started.  It has lost all its cards. */
void roaming_started(struct simnode *n);

/* Return true if a device knows the current address of every other one that sends cards. */
bool roaming_knows_all(struct simnode *n);

#endif
