// SPDX-License-Identifier: MIT
/* trash_path.c - parse the paths of a file manager's trash, one name at a time */
#include "replica/special/trash_path.h"
#include "base/text.h"

/* Parse a name that must be a prefix and a user id. */
static struct trash_path parse_top(struct bytes name, struct bytes prefix)
{
	const struct trash_path outside = {TRASH_OUTSIDE, TRASH_DECIDED};

	if (!bytes_prefix(name, prefix) || name.len == prefix.len)
		return outside;
	for (size_t k = prefix.len; k < name.len; k++)
		if (name.at[k] < '0' || name.at[k] > '9')
			return outside;
	return (struct trash_path){TRASH_TOP, TRASH_NEXT_BIN};
}

struct trash_path trash_path_append(struct trash_path path, struct bytes name)
{
	switch (path.state) {
	case TRASH_NEXT_TOP:
		if (bytes_equal(name, bytes_text(TRASH_PATH_PREFIX)))
			return (struct trash_path){TRASH_TOP, TRASH_NEXT_UID};
		return parse_top(name, bytes_text(TRASH_PATH_PREFIX "-"));
	case TRASH_NEXT_UID:
		return parse_top(name, bytes_text(""));
	case TRASH_NEXT_BIN:
		return (struct trash_path){TRASH_BIN, TRASH_NEXT_ENTRY};
	case TRASH_NEXT_ENTRY:
		return (struct trash_path){TRASH_ENTRY, TRASH_DECIDED};
	case TRASH_DECIDED:
		break;
	}
	assert(path.level == TRASH_OUTSIDE || path.level == TRASH_ENTRY);
	return path;
}

enum trash_level trash_path_level(struct bytes path)
{
	struct trash_path parsed = {0};

	while (path.len && parsed.state != TRASH_DECIDED) {
		size_t len = 0;

		while (len < path.len && path.at[len] != '/' && path.at[len] != 0)
			len++;
		if (len)
			parsed = trash_path_append(parsed, (struct bytes){path.at, len});
		path = text_after(path, MIN(len + 1, path.len));
	}
	return parsed.level;
}
