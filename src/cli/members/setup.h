/* SPDX-License-Identifier: MIT */
/* setup.h - the choices of create and join that make a folder safe: a full copy, and autostart */
#ifndef PEERFS_SETUP_H
#define PEERFS_SETUP_H

#include "config/conf.h"
#include "config/exits.h"
#include "os/disk.h"
#include <jansson.h>
#include <stdint.h>

#define SETUP_PORT_KEY "device.port_mapping"
#define SETUP_PORT_EFFECTS                                                                         \
	"An open port lets you sync away from home, but exposes peerfs to the internet."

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
	bool is_offered; /* the new folder is, to another computer */
	bool is_listed; /* it is one of several folders */
};

/* If a typed name is invalid and a similar one is valid, store that and return true. */
bool setup_correct_name(const char *typed, char ret[CONF_FOLDER_NAME_MAX + 1]);

/* If the folder has taken over another device's store, say where its ignored files are.  Returns
 * true if this device is a keeper already. */
bool setup_note_old_store(const char *name);

/* Add up what the kept folders on a disk have yet to download, except for the named one. */
uint64_t setup_pending_bytes(const struct disk *disk, const char *except);

/* Wait for a folder's list of files.  Returns true if set-up would propose a full copy. */
bool setup_copy_fits(const char *name);

/* Before a typed "keep PATH all", ask if set-up would not propose that copy. */
enum exits setup_confirm_keep(const char *path);

/* Carry out the choice.  It must not be SETUP_NONE. */
enum exits setup_apply_choice(const struct setup *s);

/* Say what that choice means, and name the next step. */
void setup_report_choice(const struct setup *s);

/* Carry out the choice for a command that has no plan, such as one that continues an adoption.  On
 * a terminal, also offer autostart and wait for the full copy. */
enum exits setup_finish(const struct setup *s);

/* Return true if autostart is off and can be turned on.  Then also tell whether lingering can be.
 */
bool setup_can_autostart(bool *ret_can_linger);

/* Turn autostart on if wanted.  Otherwise say how to start the daemon, unless a unit does. */
enum exits setup_autostart(bool wanted, bool lingers);

/* Return true if this computer stays behind a router, and port mapping has not been decided. */
bool setup_can_open_port(void);

/* Record that decision, so that it is asked for only once. */
void setup_open_port(bool wanted);

/* Wait until the router has opened the port, or report why it has not. */
enum exits setup_await_router(void);

/* On a terminal, ask for it after "keep". */
void setup_offer_port_mapping(void);

/* On a terminal, offer autostart. */
enum exits setup_offer_autostart(void);

/* On a terminal, wait for the full copy. */
void setup_download(const struct setup *s);

#endif
