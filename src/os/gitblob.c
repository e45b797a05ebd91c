// SPDX-License-Identifier: MIT
/*
 * gitblob.c - compute the id that git gives to the contents of a file
 *
 * The id is the hash of "blob SIZE", a NUL and the contents.  Collisions of SHA-1 do no harm: a
 * colleague would have to know a file already to make one with it.
 */
#include "os/gitblob.h"
#include <inttypes.h>
#include <peerfs_options.h>

#if HAVE_GCRYPT
#include <gcrypt.h>

bool gitblob_has_id(struct bytes id, uint64_t size, gitblob_read *read, void *arg)
{
	const int algorithm =
		id.len == gcry_md_get_algo_dlen(GCRY_MD_SHA1) ? GCRY_MD_SHA1 : GCRY_MD_SHA256;
	char head[sizeof("blob 18446744073709551615")];
	gcry_md_hd_t hash;
	uint64_t total = 0;

	if (gcry_md_open(&hash, algorithm, 0))
		return false;
	gcry_md_write(hash, head, (size_t)snprintf(head, sizeof(head), "blob %" PRIu64, size) + 1);
	for (struct bytes part = read(arg); part.len; part = read(arg)) {
		total += part.len;
		gcry_md_write(hash, part.at, part.len);
	}
	const struct bytes digest = {gcry_md_read(hash, 0), gcry_md_get_algo_dlen(algorithm)};
	const bool has_id = total == size && bytes_equal(id, digest);

	gcry_md_close(hash);
	return has_id;
}

#else /* Only a sanitizer's build can lack libgcrypt. */

bool gitblob_has_id(struct bytes, uint64_t, gitblob_read *, void *)
{
	return false;
}

#endif
