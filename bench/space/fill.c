// SPDX-License-Identifier: MIT
/*
 * fill.c - put a number of blocks into the store of a stopped daemon
 *
 * usage: PEERFS_HOME=HOME fill STORE BLOCKS
 *
 * It creates files named 0, 1 and so on, of about 1,000 blocks each.  The manifests are real, but
 * each chunk is stored as a few bytes, so the files cannot be read.  A million real chunks would
 * take 64 GB, and the collector never reads one.
 */
#include "config/device.h"
#include "folder/host_impl.h"
#include <stdio.h>
#include <stdlib.h>

#define NODE_CHUNKS 62
#define FILE_BLOCKS (MANIFEST_ROOT_MAX * (NODE_CHUNKS + 1))
#define CHUNK_BYTES 65536

static void must(enum err e, const char *what)
{
	if (!e)
		return;
	(void)fprintf(stderr, "fill: cannot %s: %s\n", what, err_text(e));
	exit(EXIT_FAILURE);
}

/* Store a new block, which is a node if it has a plaintext. */
static struct entry store_block(struct host *h, uint64_t file_bytes, struct bytes plain)
{
	static uint64_t contents[8];
	const struct bytes sealed = {(const uint8_t *)contents, sizeof(contents)};
	struct event ev = {.kind = EV_PIECE,
			   .piece = {.kind = plain.len ? SEAL_NODE : SEAL_CHUNK,
				     .stored = sizeof(contents),
				     .plain = plain}};

	contents[0]++;
	hash_blake(sealed, &ev.piece.name);
	must(files_pack_write(h->files, ev.piece.kind, &ev.piece.name, sealed, &ev.piece.addr),
	     "write a block");
	marks_wrote(host_marks(h), ev.piece.addr + sealed.len);
	must(host_step(h, &ev), "add a block");
	return (struct entry){.kind = plain.len ? ENTRY_NODE : ENTRY_CHUNK,
			      .len = file_bytes,
			      .epoch = 1,
			      .stored = ev.piece.stored,
			      .id = ev.piece.name,
			      .name = ev.piece.name};
}

static struct entry store_node(struct host *h)
{
	struct entry chunks[NODE_CHUNKS];
	struct wr plain = {0};

	for (size_t k = 0; k < NODE_CHUNKS; k++)
		chunks[k] = store_block(h, CHUNK_BYTES, (struct bytes){NULL, 0});
	node_encode(&plain, 0, chunks, NODE_CHUNKS);
	const struct entry node =
		store_block(h, (uint64_t)NODE_CHUNKS * CHUNK_BYTES, wr_view(&plain));

	wr_fini(&plain);
	return node;
}

static void store_file(struct host *h, unsigned long number)
{
	struct manifest root = {.depth = 1, .count = MANIFEST_ROOT_MAX};
	struct event make = {.kind = EV_MAKE, .make.dir = INODE_ROOT};
	struct wr encoded = {0};
	char name[32];

	for (uint32_t k = 0; k < root.count; k++) {
		root.at[k] = store_node(h);
		root.size += root.at[k].len;
	}
	manifest_encode(&encoded, &root);
	(void)snprintf(name, sizeof(name), "%lu", number);
	make.make.name = bytes_text(name);
	make.make.what =
		(struct make){.type = TYPE_FILE, .mode = 0644, .content = wr_view(&encoded)};
	must(host_step(h, &make), "create a file");
	wr_fini(&encoded);
}

int main(int argc, char **argv)
{
	static struct paths paths;
	struct sign_pair device;
	struct host *h;
	char why[256];
	bool made;

	if (argc != 3) {
		(void)fprintf(stderr, "usage: PEERFS_HOME=HOME fill STORE BLOCKS\n");
		return EXIT_FAILURE;
	}
	const struct host_config config = {.store = argv[1], .device = &device, .device_name = "a"};
	const unsigned long blocks = strtoul(argv[2], NULL, 10);

	must(paths_find(&paths, why, sizeof(why)), "find the device's directories");
	must(device_load(&paths, &device, &made, why, sizeof(why)), "load the device key");
	must(host_open(&config, &h), "open the store");
	for (unsigned long k = 0; k * FILE_BLOCKS < blocks; k++)
		store_file(h, k);
	host_close(h);
	return EXIT_SUCCESS;
}
