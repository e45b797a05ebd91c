// SPDX-License-Identifier: MIT
/* web_state.c - see web_state.h */
#include "cli/gateway/web_state.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "config/last_run.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "os/rand.h"
#include <fcntl.h>
#include <sys/file.h>

#define OWN_KIND "own"
#define OWN_NAME "key"

static constexpr size_t RECORD_MAX = 4U << 20; /* A record may list all removals of a roster. */

int web_state_open(const struct hash *key, const char *kind, bool creates)
{
	char path[PATHS_MAX + 64], id[17] = ".";
	struct paths paths;
	struct hash digest;

	if (paths_find(&paths, path, sizeof(path))) {
		errno = EIO;
		return -1;
	}
	if (key) {
		hash_blake(BYTES_OF(key->b), &digest);
		ids_hex((struct bytes){digest.b, sizeof(id) / 2}, id);
	}
	(void)snprintf(path, sizeof(path), "%s/web/%s/%.16s", paths.data, id, kind);
	return creates && paths_make(path) ? -1 : open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

enum err web_state_find(const struct hash *key, const char *kind, const char *name)
{
	auto_fd dir = web_state_open(key, kind, false);

	return dir < 0 || faccessat(dir, name, F_OK, 0) < 0 ? fdio_errno(errno) : ERR_OK;
}

char *web_state_get(const struct hash *key, const char *kind, const char *name)
{
	auto_fd dir = web_state_open(key, kind, false);
	char *text = nullptr;
	size_t len;

	return dir < 0 || fdio_slurp(dir, name, RECORD_MAX, &text, &len) ? nullptr : text;
}

json_t *web_state_get_json(const struct hash *key, const char *kind, const char *name)
{
	auto_free char *text = web_state_get(key, kind, name);

	return text ? json_loads(text, 0, nullptr) : nullptr;
}

static enum err store(const struct hash *key, const char *kind, const char *name, const char *text,
		      bool replaces)
{
	auto_fd dir = web_state_open(key, kind, true);

	if (dir < 0)
		return fdio_errno(errno);
	/* Two writers of one record would share its temporary file. */
	(void)TEMP_FAILURE_RETRY(flock(dir, LOCK_EX));
	if (!replaces && faccessat(dir, name, F_OK, 0) == 0)
		return fail(ERR_EXIST);
	return fdio_replace(dir, name, bytes_text(text), 0600);
}

enum err web_state_put(const struct hash *key, const char *kind, const char *name, const char *text)
{
	return store(key, kind, name, text, true);
}

enum err web_state_put_json(const struct hash *key, const char *kind, const char *name,
			    const json_t *record)
{
	auto_free char *text = json_dumps(record, JSON_COMPACT);

	return text ? web_state_put(key, kind, name, text) : fail(ERR_NOMEM);
}

enum err web_state_add(const struct hash *key, const char *kind, const char *name, const char *text)
{
	return store(key, kind, name, text, false);
}

enum err web_state_remove(const struct hash *key, const char *kind, const char *name)
{
	auto_fd dir = web_state_open(key, kind, false);

	if (dir >= 0 && unlinkat(dir, name, 0) == 0 && fsync(dir) == 0)
		return ERR_OK;
	return errno == ENOENT ? ERR_OK : fdio_errno(errno);
}

static bool read_own_key(struct hash *ret)
{
	auto_free char *text = web_state_get(nullptr, OWN_KIND, OWN_NAME);
	const int64_t restored_ms = last_run_restored_ms();
	uint8_t restore[sizeof(restored_ms)];
	struct hash stored;

	if (!text || !ids_unhex(text, stored.b, sizeof(stored.b)))
		return false;
	*ret = stored;
	if (!restored_ms)
		return true;
	bytes_put_u64(restore, (uint64_t)restored_ms);
	hash_keyed(stored.b, BYTES_OF(restore), ret);
	return true;
}

bool web_state_own_key(struct hash *ret)
{
	char text[2 * sizeof(ret->b) + 1];

	if (read_own_key(ret))
		return true;
	rand_seed(ret->b);
	ids_hex(BYTES_OF(ret->b), text);
	(void)web_state_add(nullptr, OWN_KIND, OWN_NAME, text); /* Another process may be first. */
	return read_own_key(ret);
}
