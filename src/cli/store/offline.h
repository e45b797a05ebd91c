/* SPDX-License-Identifier: MIT */
/*
 * offline.h - a folder's store without its daemon, for fsck and export
 *
 * Both read the store alone, never an address of another device, and only the options change it.
 * name: a folder of this device, a path in its mount point, or the path of a store, with a slash in
 * it.
 */
#ifndef OFFLINE_H
#define OFFLINE_H

#include "cli/term/progress.h"
#include "config/exits.h"
#include "folder/host.h"
#include "folder/tour.h"
#include "os/paths.h"
#include <jansson.h>

#define READ_BYTES (1u << 20)

struct store {
	struct host *host;
	char path[PATHS_MAX], scratch[PATHS_MAX];
	char bucket[PATHS_MAX]; /* the directory of a peerfs-s3 that this command started, or "" */
	struct sign_pair device;
	const char *recovery_key; /* the file with the key to use instead, or NULL */
	bool is_repairing, has_index;
	bool is_ignored_part; /* it has the ignored files of the store that the user named */
	struct progress bar; /* of the step that is running */
};

enum exits offline_make_scratch(struct store *s);
enum exits offline_cannot_open(const struct store *s, enum err e);
enum exits offline_cannot_salvage(const struct store *s, enum err e);
struct host_config offline_config_of(const struct store *s);
/* Return offline_config_of(), with the journal's tail, and a new bar that follows the replay.  Call
 * it after offline_make_scratch(), and while the process has no other threads. */
struct host_config offline_config_for_replay(struct store *s, const char *label);
void offline_stop_bucket_program(const struct store *s);
enum exits offline_prepare_store(const char *name, struct store *s);
/* Verify a store's journal as far as its index has read it.  Call it after offline_make_scratch().
 */
enum err offline_check_journal(struct store *s, const char *store);
enum exits offline_check_journals(struct store *s);
enum err offline_look_at_store(struct store *s);
enum exits offline_open_store(struct store *s);
void offline_close_store(struct store *s);
void offline_tell_skipped(void *arg, const char *path);
void offline_set_number(const char *key, uint64_t n);
/* Add a list to the JSON result, and return it for offline_add_path(). */
json_t *offline_start_paths(const char *key);
void offline_add_path(json_t *list, const char *path);
/* Each part of a file's bytes, but for long holes, to put(), which returns an errno.
 * ERR_UNREACHABLE: not all of them are here. */
enum err offline_read_file(struct store *s, const struct tour_item *f, uint8_t *buf,
			   int (*put)(void *arg, off_t off, const uint8_t *at, size_t len),
			   void *arg);

#endif
