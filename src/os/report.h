/* SPDX-License-Identifier: MIT */
/* report.h - log lines to stderr with levels; safe from any thread, never from the core */
#ifndef REPORT_H
#define REPORT_H

#include "base/err.h"
#include <stdbool.h>

#define REPORT_BURST 1000 /* lines of one kind at once */
#define REPORT_EACH_MS 60000 /* and then one in so long */

enum report_level { REPORT_ERROR = 0, REPORT_WARN, REPORT_INFO, REPORT_DEBUG };
void report_level(enum report_level most);
/* Return true if standard error is connected to the systemd journal. */
bool report_uses_journal(void);
/* One line, prefixed "<3>".. for journald if report_uses_journal(), else with time and level. */
void report(enum report_level level, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Log a warning about a mass change or held changes.  Unlike other warnings, it is not kept in
 * os/warnings.h, because peerfs events reports the alert itself. */
void report_alert(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Report what failed with strerror(errno) and turn errno into an enum err (ENOSPC, EDQUOT ->
 * ERR_NOSPC, ENOMEM -> ERR_NOMEM, ENOENT -> ERR_NOENT, EEXIST -> ERR_EXIST, else ERR_IO). */
enum err report_sys(const char *what, const char *path) MUST_USE;

#endif
