// SPDX-License-Identifier: MIT
/* fuzz_salvage.c - a damaged store: the length of its journal file (2), that file, and a segment */
#include "codec/segment.h"
#include "os/fdio.h"
#include "store/aside.h"
#include "store/journal_salvage.h"
#include <fcntl.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put(const char *dir, const char *name, struct bytes contents)
{
	struct aside_path path;
	auto_fd fd = open(aside_join(&path, dir, name), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || write(fd, contents.at, contents.len) != (ssize_t)contents.len)
		abort();
}

static enum err check_order(void *arg, uint64_t at, uint8_t kind, struct bytes body)
{
	uint64_t *next = arg;

	if (at < *next + SEGMENT_ENTRY_HEAD || at + body.len > SALVAGE_END)
		abort();
	(void)hash_xxh(body, kind);
	*next = at + body.len;
	return ERR_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char dir[] = "/tmp/peerfs-fuzz-XXXXXX";
	struct rd r = rd_of((struct bytes){data, size});
	const struct bytes journal = rd_bytes(&r, rd_u16(&r));
	struct aside_path segments;

	if (r.bad)
		return 0;
	if (!mkdtemp(dir) || paths_make(aside_join(&segments, dir, "segments")))
		abort();
	put(dir, "journal", journal);
	put(segments.text, "0000000000000000", rd_bytes(&r, rd_left(&r)));
	if (journal_salvage_walk(dir, check_order, &(uint64_t){0}, &(struct salvage){0}))
		abort();
	paths_remove(dir);
	return 0;
}
