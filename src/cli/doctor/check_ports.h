/* SPDX-License-Identifier: MIT */
/* check_ports.h - check the ports of the daemon */
#ifndef CHECK_PORTS_H
#define CHECK_PORTS_H

#include "cli/doctor/check.h"

/* Check that the daemon has its ports or, if it is not running, that it could get them. */
void check_ports(struct check *c);

#endif
