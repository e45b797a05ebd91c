// SPDX-License-Identifier: MIT
/* backupname.c - see backupname.h */
#include "replica/special/backupname.h"
#include "base/text.h"
#include "replica/special/toolfile.h"

#define BACKUP_EXTENSIONS ".bak .bck .backup .old .orig"

struct bytes backupname_stem(struct bytes name)
{
	for (size_t len = name.len; len > 1; len--)
		if (name.at[len - 1] == '.')
			return (struct bytes){name.at, len - 1};
	return name;
}

static struct bytes extension_of(struct bytes name)
{
	return text_after(name, backupname_stem(name).len);
}

/* Return true for "a.blend1", "a.txt.1" and "a.txt.2027-01-08". */
static bool is_numbered(struct bytes name, struct bytes original)
{
	const struct bytes extension = extension_of(original);

	if (!bytes_prefix(name, original))
		return false;
	if (!extension.len) /* "offer2" is a document like "offer". */
		return false;
	if (text_starts_with_digit(text_after(extension, 1))) /* So is "v1.21" like "v1.2". */
		return false;
	struct bytes suffix = text_after(name, original.len);

	if (bytes_equal(extension_of(name), extension)) /* "a.pdf.2.pdf" is a document. */
		return false;
	(void)text_take(&suffix, '.');
	return text_starts_with_digit(suffix);
}

static bool is_backup(struct bytes name, struct bytes original)
{
	const struct bytes stem = backupname_stem(name);

	if (bytes_equal(toolfile_subject(name, TOOLFILE_BACKUP), original))
		return true;
	if (!text_is_one_of(extension_of(name), BACKUP_EXTENSIONS))
		return is_numbered(name, original);
	/* AutoCAD and many Windows programs replace the extension. */
	return bytes_equal(stem, original) || bytes_equal(stem, backupname_stem(original));
}

enum backupname_kind backupname_classify(struct bytes name, struct bytes original)
{
	assert(name.len && original.len);
	if (is_backup(name, original))
		return BACKUPNAME_BACKUP;
	if (name.at[0] == '~' || (name.at[0] == '.' && original.at[0] != '.'))
		return BACKUPNAME_SCRATCH;
	if (!bytes_equal(extension_of(name), extension_of(original)))
		return BACKUPNAME_SCRATCH;
	return BACKUPNAME_DOCUMENT;
}
