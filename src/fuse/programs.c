// SPDX-License-Identifier: MIT
/*
 * programs.c - all rules that depend on the name of a process or a thread
 *
 * An open does not show its purpose, so no general rule can replace these.  Each row gives its
 * reason, and peerfs-rules(7) lists the same rows.  No other file in fuse/ compares such a name.
 * tests/mount/content/program_rules.py checks all of that.
 */
#include "fuse/programs.h"
#include "base/bytes.h"
#include "base/hash.h"

#define THUMBNAIL "-thumbnail"
#define THUMBNAIL_CUT "-thu" /* A name that is cut before the end of this shows too little. */
#define ANY_THUMBNAILER "*-thumbnail*"

static const struct program {
	const char *name;
	enum program_rule rule;
} table[] = {
	/* These would download whole trees that nobody has asked for. */
	{"updatedb", PROGRAM_NO_FETCH}, /* locate's indexer */
	{"updatedb.plocate", PROGRAM_NO_FETCH}, /* plocate's indexer */
	{"updatedb.mlocate", PROGRAM_NO_FETCH}, /* mlocate's indexer */
	{"baloo_file", PROGRAM_NO_FETCH}, /* KDE's indexer */
	{"baloo_file_extractor", PROGRAM_NO_FETCH}, /* reads contents for KDE's indexer */
	{"recollindex", PROGRAM_NO_FETCH}, /* Recoll's indexer */
	{"tracker-miner-fs-3", PROGRAM_NO_FETCH}, /* GNOME's indexer */
	{"tracker-extract-3", PROGRAM_NO_FETCH}, /* reads contents for GNOME's indexer */
	{"localsearch-3", PROGRAM_NO_FETCH}, /* the later name of GNOME's indexer */
	{"localsearch-extractor-3", PROGRAM_NO_FETCH}, /* reads contents for that indexer */
	{"tumblerd", PROGRAM_NO_FETCH}, /* Xfce's thumbnailer */
	{"ffmpegthumbnailer", PROGRAM_NO_FETCH}, /* a thumbnailer for videos */
	{"*-thumbnail*", PROGRAM_NO_FETCH}, /* other thumbnailers, such as evince-thumbnailer */

	/* The same workers copy files to servers, phones and the trash, and must download then. */
	{"kioslave5", PROGRAM_KDE_WORKER}, /* may be the thumbnailer of KDE 5 */
	{"kioworker", PROGRAM_KDE_WORKER}, /* may be the thumbnailer of KDE 6 */
	{"QXcbEventQueue", PROGRAM_DISPLAY_THREAD}, /* shows that Qt has connected to X11 */
	{"WaylandEventThread", PROGRAM_DISPLAY_THREAD}, /* shows that it has connected to Wayland */

	/* ClamAV ignores a failed read, and calls the file clean.  Its reads may download, in case
	 * it was given the descriptor, or a block has turned out to be damaged. */
	{"clamscan", PROGRAM_SCANNER}, /* scans by itself */
	{"clamd", PROGRAM_SCANNER}, /* scans for its clients */
	{"clamdscan", PROGRAM_SCANNER}, /* opens files for clamd */
	{"clamonacc", PROGRAM_SCANNER}, /* opens files for clamd on each access */

	/* A cancelled copy has read a part of a file, as a player does. */
	{"cp", PROGRAM_COPIER}, /* copies files */
	{"mv", PROGRAM_COPIER}, /* copies them to another disk */
	{"gio", PROGRAM_COPIER}, /* GNOME's command for both */
	{"nautilus", PROGRAM_COPIER}, /* GNOME's file manager */

	/* Each redirection is a new command, whose user may have read the file with another one. */
	{"sh", PROGRAM_SHELL}, /* the system's shell */
	{"dash", PROGRAM_SHELL}, /* its own name on Debian */
	{"bash", PROGRAM_SHELL}, /* a login shell */
	{"zsh", PROGRAM_SHELL}, /* a login shell */
	{"fish", PROGRAM_SHELL}, /* a login shell */

	{"borg", PROGRAM_NO_PROBE}, /* opens all files, but reads only the changed ones */
	{"peerfs", PROGRAM_NO_PROBE}, /* explains a failed read itself */
	{"rsync", PROGRAM_OPTIONAL_PROBE}, /* opens the file that it replaces, but does without */
	{"duplicity", PROGRAM_NEEDS_EIO}, /* skips a file after EIO, but stops after other errors */
	{"tar", PROGRAM_ARRIVAL_CTIME}, /* with -g, it would miss a late edit with an old ctime */
};

/* Return true if the kernel shows a program's full name as name. */
static bool is_shown_as(struct bytes full, const char *name)
{
	full.len = MIN(full.len, (size_t)PROGRAMS_NAME_MAX);
	return bytes_equal(full, bytes_text(name));
}

static bool is_thumbnailer(const char *name)
{
	const char *at = strstr(name, THUMBNAIL_CUT);

	if (strstr(name, THUMBNAIL))
		return true;
	return at && strlen(name) == PROGRAMS_NAME_MAX && strncmp(at, THUMBNAIL, strlen(at)) == 0;
}

static bool matches(const struct program *row, const char *name)
{
	if (strcmp(row->name, ANY_THUMBNAILER) == 0)
		return is_thumbnailer(name);
	return is_shown_as(bytes_text(row->name), name);
}

enum program_rule programs_rule_of(const char *name)
{
	for (const struct program *row = table; row < table + ARRAY_LEN(table); row++)
		if (matches(row, name))
			return row->rule;
	return PROGRAM_ORDINARY;
}

bool programs_is_listed(const char *list, const char *name)
{
	for (const char *at = list; *(at += strspn(at, ", \t")); at += strcspn(at, ",")) {
		size_t len = strcspn(at, ",");

		while (at[len - 1] == ' ' || at[len - 1] == '\t')
			len--;
		if (is_shown_as((struct bytes){(const uint8_t *)at, len}, name))
			return true;
	}
	return false;
}

uint64_t programs_hash(const char *name)
{
	return hash_xxh((struct bytes){(const uint8_t *)name, strnlen(name, PROGRAMS_NAME_MAX)}, 0);
}

bool programs_hash_has_rule(uint64_t hash, enum program_rule rule)
{
	for (const struct program *row = table; row < table + ARRAY_LEN(table); row++)
		if (row->rule == rule && programs_hash(row->name) == hash)
			return true;
	return false;
}
