/* SPDX-License-Identifier: MIT */
/* mounting.h - mount a folder */
#ifndef MOUNTING_H
#define MOUNTING_H

#include "prog/exits.h"

enum exits mounting_mount(char **args, int count, const char *options);
enum exits mounting_change(const char *dir, const char *options);

#endif
