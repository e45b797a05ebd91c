/* SPDX-License-Identifier: MIT */
/* config_show.h - "peerfs config list", "get" and "check" */
#ifndef CONFIG_SHOW_H
#define CONFIG_SHOW_H

#include "config/exits.h"

/* Print every setting of the device, and of each folder that exists or has a section. */
enum exits config_show_all(void);

/* Print the value in force. */
enum exits config_show_value(const char *key);

/* Print every problem and warning.  Returns EXIT_USAGE if there is a problem. */
enum exits config_show_problems(void);

#endif
