/* SPDX-License-Identifier: MIT */
/* hosthealth.h - why a folder has stopped, or refuses or delays writes */
#ifndef HOSTHEALTH_H
#define HOSTHEALTH_H

#include "sys/host.h"

enum host_stop {
	HOST_RUNNING,
	HOST_STOP_DISK, /* a write to the store or a flush failed */
	HOST_STOP_INDEX, /* the index could not be read or rebuilt */
	HOST_STOP_MEMORY,
};

struct host_health {
	enum host_stop stop; /* only a restart of the daemon ends it */
	enum err stop_error;
	enum err private_error; /* the store of ignored files has stopped or cannot be opened */
	enum err index_error; /* the index cannot be read or written */
	enum err seal_error; /* a version cannot be sealed; ERR_AGAIN: it waits for contents */
	bool disk_full;
};

/* Call it without the lock. */
struct host_health hosthealth_get(struct host *h);

/* Describe why a folder has stopped, for the log and for status. */
const char *hosthealth_stop_text(enum host_stop stop);

#endif
