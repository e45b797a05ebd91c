// SPDX-License-Identifier: MIT
/*
 * remount.c - the options of a mount that stands: read-only or not, what may be run, access times
 *
 * These are the kernel's own; the daemon only looks at them (atime.c).  Set-id bits and devices
 * never come to count (attach.c).
 */
#include "mount/remount.h"
#include <sys/mount.h>

#define ALWAYS (MS_NOSUID | MS_NODEV)
#define ATIME (MS_NOATIME | MS_RELATIME | MS_STRICTATIME)

/* The opposites (rw, exec, async, diratime) are what holds without them. */
static const struct {
	const char *word;
	unsigned long drop, set;
} words[] = {
	{"ro", 0, MS_RDONLY},
	{"noexec", 0, MS_NOEXEC},
	{"sync", 0, MS_SYNCHRONOUS},
	{"noatime", ATIME, MS_NOATIME},
	{"relatime", ATIME, MS_RELATIME},
	{"strictatime", ATIME, MS_STRICTATIME},
	{"nodiratime", 0, MS_NODIRATIME},
};

/* Whether the list goes on with that word. */
static bool is_word(const char *options, const char *word)
{
	size_t len = strcspn(options, ",");

	return len == strlen(word) && strncmp(options, word, len) == 0;
}

static const char *next_word(const char *options)
{
	options += strcspn(options, ",");
	return options + (*options == ',');
}

bool mount_has_option(const char *options, const char *word)
{
	while (*options && !is_word(options, word))
		options = next_word(options);
	return *options;
}

unsigned long mount_flags(const char *options)
{
	unsigned long flags = ALWAYS;

	for (const char *p = options; *p; p = next_word(p))
		for (size_t i = 0; i < ARRAY_LEN(words); i++)
			if (is_word(p, words[i].word))
				flags = (flags & ~words[i].drop) | words[i].set;
	return flags;
}

enum err mount_change(const char *dir, const char *options, char *text, size_t text_len)
{
	const unsigned long flags = mount_flags(options);

	if (flags == ALWAYS && !mount_has_option(options, "remount"))
		return ERR_OK; /* it was mounted so */
	if (mount(NULL, dir, NULL, MS_REMOUNT | flags, NULL) == 0)
		return ERR_OK;
	(void)snprintf(text, text_len, "cannot change the mount on %s: %s", dir,
		       errno == EBUSY   ? "files are open for writing there"
		       : errno == EPERM ? "only root can do that"
					: strerror(errno));
	return fail(errno == EPERM ? ERR_PERM : ERR_BUSY);
}
