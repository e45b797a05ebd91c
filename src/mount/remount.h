/* SPDX-License-Identifier: MIT */
/* remount.h - parse mount options, and change those of an existing mount */
#ifndef REMOUNT_H
#define REMOUNT_H

#include "base/bytes.h"
#include "base/err.h"

/* Return whether the comma-separated options contain word. */
bool mount_has_option(const char *options, const char *word);
/* Return the flags of mount(2) for the options.  MS_NOSUID and MS_NODEV are always set. */
unsigned long mount_flags(const char *options);
/* Give a mount that stands these options and no others, as mount(8) has them ("remount,ro,noexec");
 * those that are not the kernel's are passed over. */
enum err mount_change(const char *dir, const char *options, char *text, size_t text_len) MUST_USE;

#endif
