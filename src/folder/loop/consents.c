// SPDX-License-Identifier: MIT
/* consents.c - see consents.h */
#include "folder/loop/consents.h"
#include "base/cleanup.h"
#include "codec/seen.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>

#define FILE_NAME "dht-members"
#define OURS_SHIFT 8
#define SETTING_MASK 0xff

struct map *consents_load(const char *dir)
{
	auto_fd dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct map *all = NULL;
	char *content;
	size_t len;

	if (dir_fd < 0 || fdio_slurp(dir_fd, FILE_NAME, SEEN_BYTES_MAX, &content, &len))
		return map_new();
	const enum err e = seen_decode((struct bytes){(uint8_t *)content, len}, &all);

	free(content);
	if (!e)
		return all;
	report(REPORT_DEBUG, "ignoring %s/" FILE_NAME ": %s", dir, err_text(e));
	return map_new();
}

static enum reach_consent decode_setting(int64_t number)
{
	return number == REACH_CONSENT_YES || number == REACH_CONSENT_NO
		       ? (enum reach_consent)number
		       : REACH_CONSENT_UNKNOWN;
}

struct consents_entry consents_get(const struct map *all, const struct device_id *device)
{
	struct bytes value;
	int64_t number = 0;

	if (map_get(all, BYTES_OF(device->b), &value))
		memcpy(&number, value.at, sizeof(number));
	return (struct consents_entry){decode_setting(number & SETTING_MASK),
				       decode_setting(number >> OURS_SHIFT & SETTING_MASK)};
}

bool consents_set(struct map *all, const struct device_id *device, struct consents_entry entry)
{
	const struct consents_entry old = consents_get(all, device);
	const int64_t number = (int64_t)entry.theirs | (int64_t)entry.ours << OURS_SHIFT;

	if (old.theirs == entry.theirs && old.ours == entry.ours)
		return false;
	if (number == 0)
		return map_del(all, BYTES_OF(device->b));
	return !map_put(all, BYTES_OF(device->b),
			(struct bytes){(const uint8_t *)&number, sizeof(number)});
}

static enum err write_file(const struct map *all, const char *dir)
{
	auto_fd dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_wr content = {0};

	if (dir_fd < 0)
		return fdio_errno(errno);
	seen_encode(&content, all);
	return content.bad ? fail(ERR_NOMEM)
			   : fdio_replace(dir_fd, FILE_NAME, wr_view(&content), 0600);
}

void consents_save(const struct map *all, const char *dir)
{
	const enum err e = write_file(all, dir);

	if (e)
		report(REPORT_DEBUG, "cannot save %s/" FILE_NAME ": %s", dir, err_text(e));
}
