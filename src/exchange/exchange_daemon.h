/* SPDX-License-Identifier: MIT */
/*
 * exchange_daemon.h - the exchange's requests to the daemon, and the streams of file contents
 *
 * The functions take over their parameters.  One that fails writes the reason to why.
 */
#ifndef PEERFS_EXCHANGE_DAEMON_H
#define PEERFS_EXCHANGE_DAEMON_H

#include "exchange/exchange_queue.h"
#include "os/ctl.h"

struct exchange_daemon {
	struct ctl first, second; /* A copy needs two requests at a time. */
	bool is_lost; /* a connection has failed, so the process must end */
};

struct exchange_file { /* a version in a folder */
	const char *folder;
	const struct exchange_entry *entry;
};

/* Convert the id of an inode or a version to the daemon's text, and back. */
json_t *exchange_daemon_id(uint64_t inc, uint64_t op);
struct inode_id exchange_daemon_parse_id(const char *text);

/* Return the parameters of the answer, or NULL. */
json_t *exchange_daemon_ask(struct exchange_daemon *d, const char *method, json_t *take_parameters,
			    char why[EXCHANGE_WHY]);

/* Append the contents of a file. */
bool exchange_daemon_read(struct exchange_daemon *d, struct exchange_file file, struct wr *to,
			  char why[EXCHANGE_WHY]);

/* Compare two files of the same size. */
enum exchange_answer exchange_daemon_is_equal(struct exchange_daemon *d, struct exchange_file a,
					      struct exchange_file b, char why[EXCHANGE_WHY]);

/* Add the ranges in which a large file differs from an earlier version to the parameters of an
 * upload, which replaces those earlier contents.  Nothing is added if they cannot be found. */
void exchange_daemon_offer_ranges(struct exchange_daemon *d, struct exchange_file file,
				  const struct exchange_entry *earlier, json_t *parameters);

/* Call "upload" with the contents of a file, or with a text.  They return the answer, or NULL. */
json_t *exchange_daemon_copy(struct exchange_daemon *d, struct exchange_file file,
			     json_t *take_parameters, char why[EXCHANGE_WHY]);
json_t *exchange_daemon_write(struct exchange_daemon *d, struct bytes text, json_t *take_parameters,
			      char why[EXCHANGE_WHY]);

#endif
