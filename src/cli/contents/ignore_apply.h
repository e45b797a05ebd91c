/* SPDX-License-Identifier: MIT */
/* ignore_apply.h - the command "ignore apply" */
#ifndef IGNORE_APPLY_H
#define IGNORE_APPLY_H

#include "cli/client/command.h"

enum exits ignore_apply_run(const struct call *call);

#endif
