// SPDX-License-Identifier: MIT
/*
 * photos.c - give the store of a stopped daemon the index of a photo library
 *
 * usage: PEERFS_HOME=HOME photos STORE COUNT [BATCH]
 *
 * The manifests and the numbers of blocks and packs are those of received photos of 4 MiB.  Each
 * block is stored as a few bytes, so the files cannot be read.
 *
 * Adding the chunks file by file would rewrite a page of the index for each.  They are added in
 * runs of neighbouring hashes instead.  The runs are shuffled, so that the pages are scattered.
 *
 * With BATCH, the library has at least COUNT photos.  For each line of input, the program adds
 * BATCH photos in the order in which a keeper receives them, commits the index, and prints a line.
 */
#include "base/cleanup.h"
#include "config/device.h"
#include "folder/host_impl.h"
#include "os/rand.h"
#include "replica/transfer/mapping.h"
#include <stdio.h>
#include <stdlib.h>

#define PHOTO_CHUNKS 42
#define CHUNK_BYTES 104715 /* 250,000 photos are 1 TiB */
#define PACK_CHUNKS (PACK_SEGMENT_BYTES / CHUNK_BYTES)
#define ALBUM_PHOTOS 500
#define RUN_CHUNKS 32

struct stand_in {
	uint64_t words[8];
};

static void must(enum err e, const char *what)
{
	if (!e)
		return;
	(void)fprintf(stderr, "photos: cannot %s: %s\n", what, err_text(e));
	exit(EXIT_FAILURE);
}

static struct hash name_of(uint64_t number)
{
	const struct stand_in block = {{number}};
	struct hash name;

	hash_blake((struct bytes){(const void *)&block, sizeof(block)}, &name);
	return name;
}

static void store_block(struct host *h, uint64_t number, struct bytes node)
{
	const struct stand_in block = {{number}};
	const struct bytes sealed = {(const void *)&block, sizeof(block)};
	const struct hash name = name_of(number);
	uint64_t addr;

	if (index_is_behind(h->index))
		must(index_flush(h->index), "write the index");
	if (node.len) {
		struct event ev = {.kind = EV_PIECE,
				   .piece = {.name = name,
					     .kind = SEAL_NODE,
					     .stored = sizeof(block),
					     .plain = node}};

		must(host_store_block(h, &ev, sealed), "add a manifest node");
		return;
	}
	must(files_pack_write(h->files, SEAL_CHUNK, &name, sealed, &addr), "write a chunk");
	host_lock(h);
	must(mapping_put_piece(index_kv(h->index), &name, SEAL_CHUNK, addr, sizeof(block)),
	     "add a chunk");
	host_unlock(h);
}

static int compare(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static void store_chunks(struct host *h, uint64_t count)
{
	uint64_t *order = calloc(count, sizeof(*order)); /* the rank of the run, then the chunk */

	must(order ? ERR_OK : ERR_NOMEM, "sort the chunks");
	for (uint64_t k = 0; k < count; k++) {
		const uint64_t run =
			(bytes_get_be64(name_of(k).b) >> 32) * (count / RUN_CHUNKS) >> 32;

		order[k] = hash_xxh(bytes_text(""), run) << 32 | k;
	}
	qsort(order, count, sizeof(*order), compare);
	for (uint64_t k = 0; k < count; k++) {
		if (k % PACK_CHUNKS == 0)
			must(packs_roll(files_packs(h->files)), "begin a pack");
		store_block(h, order[k] & UINT32_MAX, (struct bytes){0});
	}
	free(order);
}

static struct entry entry_of(uint64_t number, enum entry_kind kind, uint64_t len)
{
	return (struct entry){.kind = (uint8_t)kind,
			      .len = len,
			      .epoch = 1,
			      .stored = sizeof(struct stand_in),
			      .id = name_of(~number),
			      .name = name_of(number)};
}

static struct inode_id make(struct host *h, struct inode_id dir, uint64_t number, struct make what)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "%06llu", (unsigned long long)number);
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = dir, .name = bytes_text(name), .what = what}};

	must(host_step(h, &ev), "create a file");
	return ev.make.inode;
}

static void store_photo(struct host *h, struct inode_id album, uint64_t number)
{
	struct manifest root = {
		.size = (uint64_t)PHOTO_CHUNKS * CHUNK_BYTES, .depth = 1, .count = 1};
	const uint64_t node_number = UINT32_MAX + number;
	struct entry chunks[PHOTO_CHUNKS];
	auto_wr node = {0};
	auto_wr encoded = {0};

	for (size_t k = 0; k < PHOTO_CHUNKS; k++)
		chunks[k] = entry_of(number * PHOTO_CHUNKS + k, ENTRY_CHUNK, CHUNK_BYTES);
	node_encode(&node, 0, chunks, PHOTO_CHUNKS);
	store_block(h, node_number, wr_view(&node));
	root.at[0] = entry_of(node_number, ENTRY_NODE, root.size);
	manifest_encode(&encoded, &root);
	(void)make(h, album, number,
		   (struct make){.type = TYPE_FILE, .mode = 0644, .content = wr_view(&encoded)});
}

static void receive_photo(struct host *h, struct inode_id album, uint64_t number)
{
	for (uint64_t k = number * PHOTO_CHUNKS; k < (number + 1) * PHOTO_CHUNKS; k++) {
		const struct hash name = name_of(k);

		host_lock(h);
		must(mapping_has(index_kv(h->index), &name) == ERR_NOENT ? ERR_OK : ERR_EXIST,
		     "add a new chunk");
		host_unlock(h);
		store_block(h, k, (struct bytes){0});
	}
	store_photo(h, album, number);
}

static struct inode_id make_album(struct host *h, uint64_t number)
{
	return make(h, INODE_ROOT, number, (struct make){.type = TYPE_DIR, .mode = 0755});
}

static void generate(struct host *h, uint64_t count)
{
	struct inode_id album = INODE_ROOT;

	store_chunks(h, count * PHOTO_CHUNKS);
	for (uint64_t k = 0; k < count; k++) {
		if (k % ALBUM_PHOTOS == 0)
			album = make_album(h, k);
		store_photo(h, album, k);
	}
}

static bool has_photo(struct host *h, uint64_t number)
{
	const struct hash name = name_of(number * PHOTO_CHUNKS);

	host_lock(h);
	const enum err e = mapping_has(index_kv(h->index), &name);

	host_unlock(h);
	return !e;
}

static void receive(struct host *h, uint64_t first, uint64_t batch)
{
	char line[8];

	while (has_photo(h, first))
		first += batch;
	for (; fgets(line, sizeof(line), stdin); first += batch) {
		const struct inode_id album = make_album(h, first);

		for (uint64_t k = first; k < first + batch; k++)
			receive_photo(h, album, k);
		must(index_flush(h->index), "write the index");
		must(puts("") < 0 || fflush(stdout) ? ERR_IO : ERR_OK, "answer");
	}
}

int main(int argc, char **argv)
{
	static struct paths paths;
	struct sign_pair device;
	struct host *h;
	char why[256];
	bool made;

	if (argc != 3 && argc != 4) {
		(void)fprintf(stderr, "usage: PEERFS_HOME=HOME photos STORE COUNT [BATCH]\n");
		return EXIT_FAILURE;
	}
	const struct host_config config = {
		.store = argv[1], .device = &device, .device_name = "nas"};
	const uint64_t count = strtoul(argv[2], NULL, 10);

	rand_init();
	host_keep_memory();
	must(paths_find(&paths, why, sizeof(why)), "find the device's directories");
	must(device_load(&paths, &device, &made, why, sizeof(why)), "load the device key");
	must(host_open(&config, &h), "open the store");
	if (argc == 4)
		receive(h, count, strtoul(argv[3], NULL, 10));
	else
		generate(h, count);
	host_close(h);
	return EXIT_SUCCESS;
}
