// SPDX-License-Identifier: MIT
/* tcp.c - TCP_INFO, in a file of its own because <linux/tcp.h> conflicts with libuv's headers */
#include "os/tcp.h"
#include "base/bytes.h"
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

bool tcp_state(int fd, struct tcp_state *ret)
{
	/* Kernels before 5.4 do not report the window, which then counts as open. */
	struct tcp_info info = {.tcpi_snd_wnd = UINT32_MAX};
	socklen_t len = sizeof(info);

	if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0)
		return false;
	/* Without a route, bytes stay unsent although the window has room for a segment. */
	const bool unsendable = info.tcpi_notsent_bytes && info.tcpi_snd_wnd >= info.tcpi_snd_mss;

	*ret = (struct tcp_state){
		.awaits_ack = info.tcpi_unacked || unsendable,
		.silent_ms = MIN(info.tcpi_last_ack_recv, info.tcpi_last_data_recv),
		.rtt_ms = info.tcpi_rtt / 1000,
		.min_rtt_usec = info.tcpi_min_rtt == UINT32_MAX ? 0 : info.tcpi_min_rtt};
	return true;
}
