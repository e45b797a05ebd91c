/* SPDX-License-Identifier: MIT */
/* site.h - for the targets that need files: a directory that ends with the program, and folders in
 * it
 */
#ifndef SITE_H
#define SITE_H

#include "folder/host.h"
#include "os/paths.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define OK(call) site_must((call), #call)
void site_must(enum err e, const char *what); /* or the program ends */

void site_path(const char *name, char ret[PATHS_MAX]); /* in memory, where there is such a place */
void site_write(const char *path, struct bytes content);
struct sign_pair site_device(uint8_t number);
/* A new folder of device 1, in place of the last.  link: as in struct host_config. */
struct host *site_host(struct link *link);
/* Write so many bytes into the file of that name in the root, which is made; until it is sealed. */
struct inode_id site_file(struct host *h, const char *name, size_t len);

#endif
