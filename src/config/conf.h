/* SPDX-License-Identifier: MIT */
/*
 * conf.h - the device's configuration: a small INI file, peerfs.conf(5)
 *
 * One table of keys (conf_keys.c) says what exists; a file with anything else in it is refused,
 * with file, line, and what was probably meant.  A missing file is an empty one.  A key is written
 * "device.name", "log.level" or "folder.NAME.owner" outside the file.
 */
#ifndef CONF_H
#define CONF_H

#include "base/err.h"
#include "config/conf_applies.h"
#include "os/paths.h"
#include "os/report.h"
#include <stddef.h>
#include <stdint.h>

#define CONF_TEXT 181 /* bytes of a value that is not a path, with its NUL */
#define CONF_FOLDERS_MAX 256
#define CONF_FOLDER_NAME_MAX 64
#define CONF_PORT 27182 /* where a device listens unless told otherwise; of beacons, always */
#define PAIR_PORT 27183 /* UDP, for joining with a code */
#define CONF_RATE_MIN (64u << 10) /* of a limit: with less, one chunk would look like silence */
#define CONF_WORKING_SET_DAYS 14 /* for folders without a section */
#define CONF_SCRUB_DAYS 30 /* as the next */
#define CONF_MASS_READ 20000 /* for folders without a section; as in the table of keys */
#define CONF_DHT_KEY "device.dht"
#define CONF_WHY 512 /* room that fits each error text */

enum conf_owner { CONF_OWNER_MOUNTER = 0, CONF_OWNER_PRESERVE };
enum conf_yes { CONF_NO = 0, CONF_YES };
enum conf_metered { CONF_METERED_AUTO = 0, CONF_METERED_NO, CONF_METERED_YES };
enum conf_others { CONF_OTHERS_NO = 0, CONF_OTHERS_YES, CONF_OTHERS_ROOT };
enum conf_brake { CONF_BRAKE_NO = 0, CONF_BRAKE_YES, CONF_BRAKE_WARN };
struct conf_folder {
	char name[CONF_FOLDER_NAME_MAX + 1];
	uint64_t given; /* keys the file gives, a bit each, in the order of the table */
	char store[PATHS_MAX]; /* absolute; "": paths_store() */
	char mount[PATHS_MAX]; /* absolute; "": not mounted at start */
	uint32_t read_timeout_s;
	uint32_t keep_versions_days;
	uint32_t brake; /* enum conf_brake */
	uint32_t purge_wait; /* enum conf_yes */
	uint32_t owner; /* enum conf_owner */
	uint32_t others; /* enum conf_others: who else may come into the mount */
	uint32_t inotify; /* enum conf_yes: programs hear of changes from elsewhere */
	char polite[CONF_TEXT]; /* comma list of programs, or "" */
	char cache_size[CONF_TEXT], keep_free[CONF_TEXT]; /* values_size(), or "" */
	char up[CONF_TEXT], down[CONF_TEXT], lan_up[CONF_TEXT], lan_down[CONF_TEXT]; /* likewise */
	uint32_t relay; /* enum conf_yes */
	char relay_rate[CONF_TEXT]; /* values_rate(), or "" */
	char limit_hours[CONF_TEXT]; /* values_hours(), or "" */
	uint32_t paused; /* enum conf_yes */
	uint32_t scrub_days;
	uint32_t working_set_days;
	uint32_t mass_read; /* absent files a minute, of one process; 0: any number */
	uint32_t desktop_remote; /* enum conf_yes */
	uint32_t protect_locked; /* enum conf_yes */
};
struct conf {
	uint64_t given;
	char name[CONF_TEXT]; /* the host's name unless given */
	char listen[CONF_TEXT];
	char announce[CONF_TEXT]; /* comma list, or "" */
	char peers[CONF_TEXT]; /* likewise */
	char public_name[CONF_TEXT]; /* HOST, HOST:PORT or "" */
	uint32_t port_mapping; /* enum conf_yes */
	uint32_t dht; /* enum conf_yes */
	char dht_nodes[CONF_TEXT]; /* comma list, or "" for the public ones */
	uint32_t beacons; /* enum conf_yes */
	uint32_t metered; /* enum conf_metered */
	uint32_t confine; /* enum conf_yes */
	char total_cache_size[CONF_TEXT]; /* values_size(), or "" */
	char mute[CONF_TEXT]; /* comma list of IDs from problems.def, or "" */
	uint32_t tray; /* enum conf_yes */
	char keep_offers[PATHS_MAX]; /* the directory for folders that are kept unasked, or "" */
	uint32_t log_level; /* enum report_level */
	struct conf_folder *folders; /* owned */
	size_t folder_count;
};

/* ERR_INVAL and in why "FILE:LINE: what is wrong"; ERR_IO, ERR_NOMEM and why. */
enum err conf_load(const char *file, struct conf *ret, char *why, size_t why_len) MUST_USE;
void conf_free(struct conf *c); /* accepts a zeroed struct */
/* NULL: no such folder in it. */
const struct conf_folder *conf_folder(const struct conf *c, const char *name);
/* 1 to CONF_FOLDER_NAME_MAX letters, digits, '.', '_', '-' or bytes of UTF-8; no '.' first. */
bool conf_folder_name_ok(const char *name);

/* Return when a change of a key takes effect.  For an unknown key, return CONF_AT_RESTART. */
enum conf_applies conf_when_applies(const char *key);

struct conf_key_info {
	const char *section; /* "device", "log" or "folder" */
	const char *name, *doc;
	const char *const
		*choices; /* ends with NULL; NULL if the value is not one of a few words */
};
/* Call visit for each key that exists. */
void conf_each_key(void (*visit)(void *arg, const struct conf_key_info *key), void *arg);

/* The line is 0 for a problem of the whole file.  The text then names the file. */
typedef void conf_notify(void *arg, unsigned line, const char *text);
struct conf_listener {
	conf_notify *problem; /* the file is refused; may be NULL */
	conf_notify
		*warning; /* the line is accepted, but may not mean what it seems to; may be NULL */
	void *arg;
};
/* Report every problem and warning, and return the number of problems.  A missing file has none. */
unsigned conf_check(const char *file, const struct conf_listener *listener);
/* Write the warnings to the log. */
void conf_log_warnings(const char *file);

struct conf_setting {
	char folder[CONF_FOLDER_NAME_MAX + 1]; /* "" if the key is not a folder's */
	const char *name; /* the last part of the key */
	char value[PATHS_MAX];
	bool is_given; /* false if the value is the default */
};
/* Find the value in force.  A folder without a section has the defaults.  Returns false and sets
 * why if there is no such key. */
bool conf_lookup(const struct conf *c, const char *key, struct conf_setting *ret, char *why,
		 size_t why_len);
/* Check a value that a user gave for key, and write it to ret as conf_set() would store it.
 * Returns ERR_NOENT for an unknown key and ERR_INVAL for an invalid value, and sets why. */
enum err conf_validate(const char *key, const char *value, char ret[PATHS_MAX], char *why,
		       size_t why_len) MUST_USE;
/* Return true for a valid value that means no limit for a cache, but reads as "no cache". */
bool conf_is_misleading(const char *key, const char *value);

/* The value in force, as text.  ERR_NOENT: no such key or folder; why says so. */
enum err conf_get(const char *file, const char *key, char *value, size_t len, char *why,
		  size_t why_len) MUST_USE;
/* Give key a value, or with NULL take it out of the file; "folder.NAME" with NULL takes the whole
 * section out.  All else in the file stays as it is; it is replaced atomically, mode 0600, and made
 * if missing.  Refused as conf_load() would refuse the outcome.  The value is stored in its
 * normal form, with quotes if it needs them, and the encoding and line ends of the file are kept.
 */
enum err conf_set(const char *file, const char *key, const char *value, char *why,
		  size_t why_len) MUST_USE;
#endif
