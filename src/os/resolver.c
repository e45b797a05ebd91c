// SPDX-License-Identifier: MIT
/*
 * resolver.c - keep the C library's host name lookup working in a confined daemon
 *
 * A Landlock rule is bound to an inode and cannot be added later.  Network managers link
 * /etc/resolv.conf into a directory of their own and replace the file there, so the rule has to
 * name that directory.  A top-level directory such as /run is never allowed as a whole, because
 * the user's own files are below it.
 */
#include "os/resolver.h"
#include "base/escape.h"
#include "base/hash.h"
#include "os/fdio.h"
#include "os/paths.h"
#include "os/report.h"
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>

#define LINKS_MAX 40 /* as in path_resolution(7) */
#define FAILING_SLOTS 256

static const char *const config_files[] = {"/etc/resolv.conf", "/etc/hosts", "/etc/nsswitch.conf",
					   "/etc/host.conf", "/etc/gai.conf"};

/* A link may be pointed at one of these later, when another network manager takes over. */
static const char *const manager_dirs[] = {"/run/systemd/resolve", "/run/NetworkManager",
					   "/run/resolvconf", "/run/connman", "/run/netconfig"};

/* Replace an absolute path by the target of the link there.  Return false if it is not a link. */
static bool follow_link(char path[PATHS_MAX])
{
	char target[PATHS_MAX];
	const ssize_t len = readlink(path, target, sizeof(target));

	if (len <= 0)
		return false;
	const size_t keep = target[0] == '/' ? 0 : (size_t)(strrchr(path, '/') + 1 - path);

	if (keep + (size_t)len >= PATHS_MAX)
		return false;
	memcpy(path + keep, target, (size_t)len);
	path[keep + (size_t)len] = 0;
	return true;
}

/* Return the nearest existing directory above path, malloc'd, or NULL if that is top-level. */
static char *directory_of(const char *path)
{
	char parent[PATHS_MAX], existing[PATHS_MAX];

	(void)snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(path, '/') - path), path);
	paths_nearest(parent, existing);
	char *real = realpath(existing, NULL);

	if (real && strchr(real + 1, '/'))
		return real;
	free(real);
	return NULL;
}

void resolver_paths(void (*allow)(void *arg, const char *path), void *arg)
{
	char path[PATHS_MAX];

	for (size_t k = 0; k < ARRAY_LEN(manager_dirs); k++)
		allow(arg, manager_dirs[k]);
	for (size_t k = 0; k < ARRAY_LEN(config_files); k++) {
		allow(arg, config_files[k]);
		(void)snprintf(path, sizeof(path), "%s", config_files[k]);
		for (int links = 0; links < LINKS_MAX && follow_link(path); links++) {
			char *dir = directory_of(path);

			if (dir)
				allow(arg, dir);
			free(dir);
		}
	}
}

/* Return the first configuration file that may not be read, or NULL. */
static const char *denied_file(void)
{
	for (size_t k = 0; k < ARRAY_LEN(config_files); k++) {
		auto_fd fd = open(config_files[k], O_RDONLY | O_CLOEXEC);

		if (fd < 0 && errno == EACCES)
			return config_files[k];
	}
	return NULL;
}

void resolver_report(const char *address, const char *error)
{
	/* Hashes of the addresses that failed last.  A collision only repeats a warning. */
	static _Atomic uint64_t failing[FAILING_SLOTS];
	uint64_t hash = hash_xxh(bytes_text(address), 0);
	_Atomic uint64_t *slot = &failing[hash % FAILING_SLOTS];
	char shown[300];

	if (!error) {
		(void)atomic_compare_exchange_strong(slot, &hash, 0);
		return;
	}
	if (atomic_exchange(slot, hash) == hash)
		return;
	(void)escape_text(bytes_text(address), shown, sizeof(shown));
	const char *denied = denied_file();

	if (!denied) {
		report(REPORT_WARN, "cannot resolve the peer address %s: %s", shown, error);
		return;
	}
	report(REPORT_WARN,
	       "cannot resolve the peer address %s: the daemon may not read %s, which was probably "
	       "replaced after the daemon started. Run: peerfs daemon stop && peerfs daemon start",
	       shown, denied);
}
