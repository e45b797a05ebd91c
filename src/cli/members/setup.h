/* SPDX-License-Identifier: MIT */
/* setup.h - the choices of create and join that make a folder safe: a full copy, and autostart */
#ifndef PEERFS_SETUP_H
#define PEERFS_SETUP_H

#include "config/exits.h"
#include "os/disk.h"
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum setup_choice {
	SETUP_NONE, /* ask, say and change nothing */
	SETUP_UNDECIDED, /* neither --keep nor --on-demand */
	SETUP_KEEP,
	SETUP_ON_DEMAND,
};

struct setup {
	enum setup_choice choice;
	const char *folder, *dir; /* dir is the mount point, or else the folder's name */
	bool is_new;
	uint64_t adopted_bytes; /* that are about to be added */
	bool moves; /* their originals will be removed */
};

/* Return true if questions can be asked: there is a terminal or a dialog, and no --json. */
bool setup_is_interactive(void);

/* Return the name for a new folder.  If the typed one is invalid and a person can answer, propose a
 * similar one.  Returns NULL if that is declined. */
const char *setup_choose_name(const char *typed);

/* If the folder has taken over another device's store, say where its ignored files are.  If that
 * has made this device a keeper, update *choice. */
void setup_note_old_store(const char *name, enum setup_choice *choice);

/* Add up what the kept folders on a disk have yet to download, except for the named one. */
uint64_t setup_pending_bytes(const struct disk *disk, const char *except);

/* If the choice is open and questions can be asked, let the user make it. */
void setup_ask(struct setup *s);

/* Before a typed "keep PATH all", ask the same question if its default would be no. */
enum exits setup_confirm_keep(const char *path);

/* Carry out the choice and say what it means.  It must not be SETUP_NONE. */
enum exits setup_apply_choice(const struct setup *s);

/* Carry out the choice.  On a terminal, also offer autostart and wait for the full copy. */
enum exits setup_finish(const struct setup *s);

/* Make setup_finish() only carry out the choice, because the caller sets up several folders and
 * takes the following steps itself. */
void setup_begin_list(void);

/* Return true if autostart is off and can be turned on. */
bool setup_can_autostart(void);

/* Turn autostart on if wanted.  Otherwise say how to start the daemon, unless a unit does. */
enum exits setup_autostart(bool wanted);

/* On a terminal, ask a keeper behind a router and without a battery about port mapping, once. */
void setup_offer_port_mapping(void);

/* On a terminal, offer autostart. */
enum exits setup_offer_autostart(void);

/* On a terminal, wait for the full copy. */
void setup_download(const struct setup *s);

/* Call a control method.  Returns the answer, to be released, or NULL. */
json_t *setup_peek(const char *method, json_t *take_parameters);

#endif
