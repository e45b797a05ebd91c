/* SPDX-License-Identifier: MIT */
/* dirlist.h - list a directory, without "." and ".." */
#ifndef DIRLIST_H
#define DIRLIST_H

#include <dirent.h>
#include <fcntl.h>

struct dirlist {
	DIR *stream;
	int fd; /* of the directory, or -1 */
	int error; /* the errno value of a failure to open or read, or 0 */
	const char *name; /* of the current entry */
};
#define auto_dirlist __attribute__((cleanup(dirlist_close))) struct dirlist

/* Open a path as openat(2) does.  After a failure, errno is set too and the list is empty. */
struct dirlist dirlist_open(int at, const char *path);
/* Do the same with the result of the caller's own open(2), and take it over. */
struct dirlist dirlist_take(int fd);
/* Go to the next entry.  Return false at the end, or after a failure, which also sets errno. */
bool dirlist_next(struct dirlist *list);
void dirlist_close(struct dirlist *list);

#endif
