// SPDX-License-Identifier: MIT
/*
 * import_batch.c - encode and decode the files of a batch
 *
 * A file is: directory u64, mode u32, uid u32, gid u32, access, modification and creation time u64
 * each, checksum u64, length of the path u32, length of the contents u32, path, contents.
 */
#include "mount/import_batch.h"
#include "base/ids.h"
#include <linux/limits.h>

constexpr size_t HEADER_BYTES = 60;

size_t import_batch_size(const struct import_batch_file *file)
{
	return HEADER_BYTES + file->path.len + file->contents.len;
}

void import_batch_encode(struct wr *to, const struct import_batch_file *file)
{
	wr_u64(to, file->dir);
	wr_u32(to, file->mode);
	wr_u32(to, file->uid);
	wr_u32(to, file->gid);
	wr_u64(to, (uint64_t)file->atime_ns);
	wr_u64(to, (uint64_t)file->mtime_ns);
	wr_u64(to, (uint64_t)file->birth_ns);
	wr_u64(to, file->checksum);
	wr_u32(to, (uint32_t)file->path.len);
	wr_u32(to, (uint32_t)file->contents.len);
	wr_bytes(to, file->path);
	wr_bytes(to, file->contents);
}

struct bytes import_batch_name(const struct import_batch_file *file)
{
	const struct bytes path = file->path;
	const uint8_t *slash = memrchr(path.at, '/', path.len);
	const size_t start = slash ? (size_t)(slash - path.at) + 1 : 0;

	return (struct bytes){path.at + start, path.len - start};
}

static bool is_valid(const struct import_batch_file *file)
{
	if (file->mode > 0777 || file->birth_ns < 0)
		return false;
	if (file->contents.len > IMPORT_BATCH_FILE_BYTES)
		return false;
	if (!file->path.len || file->path.len >= PATH_MAX)
		return false;
	if (memchr(file->path.at, 0, file->path.len))
		return false;
	return name_ok(import_batch_name(file));
}

bool import_batch_decode(struct rd *r, struct import_batch_file *ret)
{
	ret->dir = rd_u64(r);
	ret->mode = rd_u32(r);
	ret->uid = rd_u32(r);
	ret->gid = rd_u32(r);
	ret->atime_ns = (int64_t)rd_u64(r);
	ret->mtime_ns = (int64_t)rd_u64(r);
	ret->birth_ns = (int64_t)rd_u64(r);
	ret->checksum = rd_u64(r);
	const uint32_t path_len = rd_u32(r);
	const uint32_t contents_len = rd_u32(r);

	ret->path = rd_bytes(r, path_len);
	ret->contents = rd_bytes(r, contents_len);
	return !r->bad && is_valid(ret);
}
