// SPDX-License-Identifier: MIT
/*
 * daemon.c - mount and serve: what the FUSE daemons that peerfs is measured beside have in common
 */
#include <stdio.h>
#include <string.h>

#include "daemon.h"
#include "figure.h"

int daemon_serve(const struct fuse_lowlevel_ops *ops, size_t ops_size, const char *dir,
		 bool threads)
{
	static char name[] = "bench", option[] = "-odefault_permissions,allow_other,fsname=bench";
	char *words[] = {name, option, NULL};
	struct fuse_args args = FUSE_ARGS_INIT(2, words);
	struct fuse_session *s = fuse_session_new(&args, ops, ops_size, NULL);

	if (!s || fuse_set_signal_handlers(s) || fuse_session_mount(s, dir))
		figure_die(dir);
	puts("ready");
	fflush(stdout);
	int failed;
	if (threads) {
		struct fuse_loop_config *config = fuse_loop_cfg_create();
		failed = fuse_session_loop_mt(s, config);
		fuse_loop_cfg_destroy(config);
	} else {
		failed = fuse_session_loop(s);
	}
	fuse_session_unmount(s);
	fuse_remove_signal_handlers(s);
	fuse_session_destroy(s);
	fuse_opt_free_args(&args);
	return failed != 0;
}
