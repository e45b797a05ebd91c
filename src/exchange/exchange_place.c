// SPDX-License-Identifier: MIT
/* exchange_place.c - see exchange_place.h */
#include "exchange/exchange_place.h"
#include "base/cleanup.h"
#include "base/ids.h"
#include "os/ctl.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>

const char *exchange_place_shares_directory(const struct paths *p)
{
	static char dir[PATHS_MAX + 16];

	(void)snprintf(dir, sizeof(dir), "%.*s/exchanges", PATHS_MAX, p->data);
	return dir;
}

const char *exchange_place_process_directory(const struct paths *p)
{
	static char dir[PATHS_MAX + 16];

	(void)snprintf(dir, sizeof(dir), "%.*s/exchange", PATHS_MAX, p->run);
	return dir;
}

bool exchange_place_is_id(const char *id)
{
	struct folder_id unused;

	return ids_unhex(id, unused.b, sizeof(unused.b));
}

json_t *exchange_place_load(int dir, const char *name)
{
	auto_fd fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
	auto_free char *text = nullptr;
	size_t len;

	if (fd < 0 || flock(fd, LOCK_SH) < 0 || fdio_slurp(dir, name, CTL_BYTES_MAX, &text, &len))
		return nullptr;
	return json_loadb(text, len, JSON_DISABLE_EOF_CHECK, nullptr);
}

json_t *exchange_place_load_terms(int dir, const char *id)
{
	auto_fd share =
		exchange_place_is_id(id) ? openat(dir, id, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

	return share < 0 ? nullptr : exchange_place_load(share, EXCHANGE_TERMS_FILE);
}

bool exchange_place_is_needed(const struct paths *p)
{
	auto_dirlist shares = dirlist_open(AT_FDCWD, exchange_place_shares_directory(p));

	while (dirlist_next(&shares)) {
		json_auto_t *terms = exchange_place_load_terms(shares.fd, shares.name);

		if (terms)
			return true;
	}
	return false;
}
