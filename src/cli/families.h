/* SPDX-License-Identifier: MIT */
/* families.h - the command tables of the cmd_*.c files */
#ifndef FAMILIES_H
#define FAMILIES_H

#include "cli/client/command.h"

extern const struct command cmd_bucket_commands[];
extern const struct command cmd_claims_commands[];
extern const struct command cmd_config_commands[];
extern const struct command cmd_contents_commands[];
extern const struct command cmd_daemon_commands[];
extern const struct command cmd_device_commands[];
extern const struct command cmd_doctor_commands[];
extern const struct command cmd_help_commands[];
extern const struct command cmd_history_commands[];
extern const struct command cmd_link_commands[];
extern const struct command cmd_members_commands[];
extern const struct command cmd_mount_commands[];
extern const struct command cmd_share_commands[];
extern const struct command cmd_status_commands[];
extern const struct command cmd_store_commands[];
extern const struct command cmd_watch_commands[];
extern const struct command cmd_web_commands[];

#endif
