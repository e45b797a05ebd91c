/* SPDX-License-Identifier: MIT */
/* tell.h - what the daemon tells about itself: JSON for status and peers */
#ifndef TELL_H
#define TELL_H

#include "daemon/rpc/method.h"
#include <jansson.h>

/* As JSON; names are bytes, and what is not UTF-8 becomes replacement characters. */
json_t *tell_text(const char *s);
/* Put such a text into o; one that is not UTF-8 also as key_hex, with all its bytes. */
void tell_put(json_t *o, const char *key, const char *s);
/* NULL: no memory. */
json_t *tell_status(struct daemon *d);
json_t *tell_peers(struct daemon *d);
json_t *tell_quarantine(struct daemon *d,
			struct folder *f); /* what is to be accepted or rejected */
/* Of a path, absolute, below a mount.  EXIT_NO_SUCH and say. */
enum exits tell_path(struct asked *asked);
bool tell_has_tree(struct daemon *d, struct folder *f); /* false on a helper */
/* Return a reference to the folder of a path, which is either below a mount point or FOLDER[/PATH].
 * *rest is the part after the mount point or name.  Otherwise fill in say and return NULL. */
struct folder *tell_folder_at(struct daemon *d, const char *path, const char **rest,
			      struct folders_say *say);
/* Under the lock: follow names from the root. */
enum err tell_walk(struct view *v, const char *rest, struct shown *ret) MUST_USE;
/* Under the lock: the path of a shown entry from the folder's root, cut off if it is too long. */
void tell_path_of(struct view *v, const struct shown *s, char *buf, size_t size);
const char *tell_type(enum inode_type t); /* "file", "dir", ... */
/* Of one folder: name, where it is mounted, where it was; NULL: no such folder. */
json_t *tell_folder(struct daemon *d, const char *name);

#endif
