// SPDX-License-Identifier: MIT
#include "prog/show.h"
