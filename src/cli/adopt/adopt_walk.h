/* SPDX-License-Identifier: MIT */
/*
 * adopt_walk.h - visit a directory tree by descriptors, without crossing mount points
 *
 * Paths may be longer than PATH_MAX.  Symbolic links are not followed.  The entries of a directory
 * come in the order of their names, except that its ignore rules come first.  Names that build
 * tools use come after the entries that decide about them, and Syncthing's marker comes last.
 */
#ifndef ADOPT_WALK_H
#define ADOPT_WALK_H

#include <stdint.h>
#include <sys/stat.h>

/* A directory with this name is not visited: see adopt_remove.c. */
#define ADOPT_HOLDING_DIR ".peerfs-adopt-removing"

/* Syncthing waits while this entry is missing from the top of its folder. */
#define ADOPT_SYNCTHING_MARKER ".stfolder"

struct adopt_entry {
	int dir; /* the directory that contains it; AT_FDCWD for the root */
	const char *name; /* in dir */
	const char *path; /* relative to the root, whose own path is "" */
	struct stat st;
	uint64_t volume; /* tells subvolumes apart; unlike st_dev, it survives a reboot */
	int fd; /* a directory is open while it is visited */
};

struct adopt_visitor {
	void *arg;
	/* Called before a directory is listed.  False skips it, and leave().  May be NULL. */
	bool (*enter)(void *arg, const struct adopt_entry *dir);
	void (*leave)(void *arg, const struct adopt_entry *dir); /* may be NULL */
	void (*file)(void *arg, const struct adopt_entry *entry); /* anything but a directory */
	/* Called with an errno value; EXDEV means a mount point.  May be NULL. */
	void (*skipped)(void *arg, const char *path, int error);
	bool (*should_stop)(void *arg); /* may be NULL */
};

/* Visit the tree at an absolute path that has no symbolic links in it. */
void adopt_walk(const char *root, const struct adopt_visitor *visitor);

/* Return true if path names one of the files of ignore rules. */
bool adopt_walk_is_rules(const char *path);

/* Return "dir/name", or "name" if dir is "".  The caller frees it.  NULL means no memory. */
char *adopt_walk_join(const char *dir, const char *name);

/* Open an entry for reading without following it and, if permitted, without changing its access
 * time.  flags are added. */
int adopt_walk_open(int dir, const char *name, int flags);

#endif
