// SPDX-License-Identifier: MIT
/* folders_say.c - why a request for a folder has failed: part of folders.h */
#include "daemon/folders_impl.h"
#include "daemon/unopened.h"
#include <stdarg.h>

enum exits folders_failed(struct folders_say *s, enum exits code, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(s->text, sizeof(s->text), format, args);
	va_end(args);
	return code;
}

enum exits folders_none(const struct daemon *d, const char *name, struct folders_say *s)
{
	struct unopened folder;

	if (unopened_get(d->unopened, name, &folder))
		return folders_failed(s, unopened_exit(&folder), "%s", folder.text);
	return folders_failed(s, EXIT_NO_SUCH,
			      "there is no folder \"%s\" on this computer. To list the folders, "
			      "run: peerfs status",
			      name);
}
