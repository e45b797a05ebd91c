// SPDX-License-Identifier: MIT
/* copyname.c - decide whether the name of a file shows it to be a copy: see copyname.h */
#include "replica/special/copyname.h"
#include "base/text.h"
#include "replica/special/toolfile.h"

/* A word that is missing here only keeps a file on its device, and "status" names that. */
#define BACKUP_EXTENSIONS "bak bck old orig"

static bool contains(struct bytes name, struct bytes part)
{
	for (size_t at = 0; at + part.len <= name.len; at++)
		if (name.at[at] == part.at[0] && bytes_prefix(text_after(name, at), part))
			return true;
	return false;
}

static size_t count_leading_dot(struct bytes name)
{
	return name.len > 1 && name.at[0] == '.';
}

static struct bytes stem_of(struct bytes name)
{
	const struct bytes rest = text_after(name, count_leading_dot(name));

	for (size_t end = rest.len; end > 1; end--)
		if (rest.at[end - 1] == '.')
			return (struct bytes){rest.at, end - 1};
	return rest;
}

static bool is_backup_of(struct bytes backup, struct bytes name)
{
	if (backup.len <= name.len || !bytes_prefix(backup, name))
		return false;
	const struct bytes suffix = text_after(backup, name.len);

	if (toolfile_is(backup, TOOLFILE_BACKUP) || toolfile_looks_temporary(suffix))
		return true;
	return suffix.at[0] == '.' && text_is_one_of(text_after(suffix, 1), BACKUP_EXTENSIONS);
}

bool copyname_matches(struct bytes name, struct bytes original)
{
	return original.len && contains(name, stem_of(original)) && !is_backup_of(original, name);
}

size_t copyname_excluded_prefix(struct bytes name, struct bytes candidate)
{
	const size_t start = count_leading_dot(candidate);

	/* Another name's extension may begin at any later dot. */
	for (size_t end = start + 1; end <= candidate.len && candidate.at[end - 1] != '.'; end++)
		if (!contains(name, (struct bytes){candidate.at + start, end - start}))
			return end;
	return 0;
}
