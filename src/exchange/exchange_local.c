// SPDX-License-Identifier: MIT
/* exchange_local.c - see exchange_local.h */
#include "exchange/exchange_local.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/ignore.h"
#include "os/fdio.h"
#include "os/program.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

constexpr uint64_t LOCAL_WRITER = UINT64_MAX; /* in the versions of these entries */
constexpr size_t FILE_BYTES_MAX = 256 << 20; /* git's index of two million files */
constexpr int GIT_UNSET = 1;
constexpr int GIT_INVALID = 128; /* git does not work with such a file, so it ignores nothing. */

static struct dot version_of(const struct stat *st)
{
	const uint64_t facts[] = {st->st_dev, st->st_ino, (uint64_t)st->st_size,
				  (uint64_t)st->st_ctim.tv_sec, (uint64_t)st->st_ctim.tv_nsec};

	return (struct dot){LOCAL_WRITER,
			    hash_xxh((struct bytes){(const uint8_t *)facts, sizeof(facts)}, 0)};
}

bool exchange_local_find(struct bytes path, struct exchange_entry *ret)
{
	auto_free char *text = exchange_tree_join(path, bytes_text(""));
	struct stat st;

	assert(text[0] == '/');
	*ret = (struct exchange_entry){};
	if (stat(text, &st) < 0)
		return errno == ENOENT || errno == ENOTDIR || errno == EACCES;
	ret->type = S_ISDIR(st.st_mode) ? EXCHANGE_DIR : EXCHANGE_OTHER;
	if (S_ISREG(st.st_mode))
		*ret = (struct exchange_entry){.type = EXCHANGE_FILE,
					       .version = version_of(&st),
					       .size = (uint64_t)st.st_size};
	return true;
}

bool exchange_local_read(struct bytes path, struct wr *to)
{
	auto_free char *text = exchange_tree_join(path, bytes_text(""));
	auto_free char *contents = nullptr;
	size_t len;

	if (fdio_slurp(AT_FDCWD, text, FILE_BYTES_MAX, &contents, &len))
		return false;
	wr_raw(to, contents, len);
	return !to->bad;
}

bool exchange_local_find_excludes(struct bytes config, struct wr *to)
{
	char source[64] = "--global", unused[PATHS_MAX];
	const char *const argv[] = {
		"git",  "config", source, "--includes", "--path", "--get", "core.excludesFile",
		nullptr};
	/* git must inherit it.  NOLINTNEXTLINE(android-cloexec-memfd-create) */
	auto_fd fd = config.at ? memfd_create("config", 0) : -1;
	auto_wr output = {};

	if (config.at) {
		if (fd < 0 || write(fd, config.at, config.len) != (ssize_t)config.len)
			return false;
		(void)snprintf(source, sizeof(source), "--file=/proc/self/fd/%d", fd);
	}
	const int code = program_run(argv, nullptr, &output, unused, sizeof(unused));

	if (code == 0 && output.len)
		wr_raw(to, output.at, output.len - 1);
	if (code == 0 || code == GIT_UNSET || code == GIT_INVALID)
		return !to->bad;
	return !program_find("git", unused);
}

void exchange_local_find_global(char ret[PATHS_MAX])
{
	const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
	auto_wr output = {};

	if (exchange_local_find_excludes((struct bytes){}, &output) && output.len)
		(void)snprintf(ret, PATHS_MAX, "%.*s", (int)output.len, (const char *)output.at);
	else if (config && config[0])
		(void)snprintf(ret, PATHS_MAX, "%s/git/ignore", config);
	else
		(void)snprintf(ret, PATHS_MAX, "%s/.config/git/ignore", home ? home : "");
}

struct bytes exchange_local_read_global(const char *path, struct wr *buffer)
{
	auto_free char *rules = nullptr;
	size_t len;

	if (fdio_slurp(AT_FDCWD, path, (size_t)16 * IGNORE_BYTES_MAX, &rules, &len) || !len)
		return bytes_text("");
	memcpy(exchange_tree_need(wr_span(buffer, len)), rules, len);
	return wr_view(buffer);
}
