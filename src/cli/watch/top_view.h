/* SPDX-License-Identifier: MIT */
/* top_view.h - the lines of one sample of top */
#ifndef TOP_VIEW_H
#define TOP_VIEW_H

#include "cli/watch/screen.h"
#include <jansson.h>

/* Print a sample that has its rates.  Lists are shortened to fit the screen. */
void top_view_draw(struct screen *s, const json_t *sample);

#endif
