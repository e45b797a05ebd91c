/* SPDX-License-Identifier: MIT */
/* tcp.h - what the kernel knows about a TCP connection */
#ifndef TCP_H
#define TCP_H

#include <stdint.h>

struct tcp_state {
	bool awaits_ack; /* written bytes are unacknowledged, and the peer has room for them */
	uint32_t silent_ms; /* since data or an acknowledgement last arrived */
	uint32_t rtt_ms; /* smoothed */
	uint32_t min_rtt_usec; /* or 0 if there is no sample */
};

/* Query a connected socket.  Returns false if the kernel does not answer. */
bool tcp_state(int fd, struct tcp_state *ret);

#endif
