/* SPDX-License-Identifier: MIT */
/* reminders.h - decide when a problem is announced, and remember that it was */
#ifndef REMINDERS_H
#define REMINDERS_H

#include "os/paths.h"
#include <jansson.h>
#include <stdint.h>

/* A zeroed struct has announced nothing, and saves nothing. */
struct reminders {
	json_t *records; /* by "FOLDER/ID", or "@CONDITION/TIME" for an accident */
	json_t *saved; /* the records in the file */
	json_t *pending; /* the same keys -> when to announce (monotonic) */
	json_t *announced; /* the keys whose delivery is not confirmed; none is pending */
	const char *dir; /* of the file; NULL: there is none */
	const char *folder; /* the only one that is watched; or NULL */
	char file[48];
	uint64_t backoff_ms; /* after the last failed delivery */
	uint64_t due_ms; /* monotonic: call reminders_update() then, even if nothing has changed */
	bool notifies; /* it speaks once for each cause, instead of listing every problem */
	bool has_assessed;
	bool expects_more; /* a problem will be announced within seconds, if it lasts */
};

/* Continue from earlier commands with the same program and folder, and save for later ones.  folder
 * may be NULL.  paths and folder must outlive r. */
void reminders_load(struct reminders *r, const struct paths *paths, const char *program,
		    const char *folder);

/* Return a new list of the events that are due.  folders is a result of assess_unattended(), or
 * NULL if the daemon has not answered.  mute is the setting device.mute. */
json_t *reminders_update(struct reminders *r, const json_t *folders, const char *mute);

/* Return true if a condition is an accident, which is notified once and is no standing question. */
bool reminders_is_accident(const json_t *condition);

/* Return true if an accident is to be notified now.  Call this for each current accident, after
 * reminders_update() and at due_ms. */
bool reminders_take_accident(struct reminders *r, const json_t *condition);

/* Record whether the events so far have reached the user.  If not, they are repeated later. */
void reminders_confirm(struct reminders *r, bool is_delivered);

void reminders_fini(struct reminders *r);

#endif
