/* SPDX-License-Identifier: MIT */
/* file_read.h - find a version of a shared file, and send its bytes */
#ifndef FILE_READ_H
#define FILE_READ_H

#include "daemon/folders.h"
#include <jansson.h>

struct file_read_request {
	const char *path; /* with an inode: any path in the folder */
	struct inode_id inode;
	struct dot version; /* {0, 0}: the present contents, which may still be changing */
	uint64_t offset, length;
	uint32_t for_ms; /* stop after this long, once some bytes were sent; 0: no limit */
};

/* Answer the control method "file_info".  Without an inode, it describes the entry at the path. */
enum exits file_read_info(struct daemon *d, const struct file_read_request *request, json_t **ret,
			  struct folders_say *say);

/* Write a range of a version to a pipe or socket.  Missing blocks are fetched. */
enum exits file_read_send(struct daemon *d, const struct file_read_request *request, int fd,
			  struct folders_say *say);

#endif
