# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/exchange/exchange_base.c src/cli/exchange/exchange_base.h \
	src/cli/exchange/exchange_branch.c src/cli/exchange/exchange_branch.h \
	src/cli/exchange/exchange_client.c src/cli/exchange/exchange_client.h \
	src/cli/exchange/exchange_daemon.c src/cli/exchange/exchange_daemon.h \
	src/cli/exchange/exchange_file.c src/cli/exchange/exchange_file.h \
	src/cli/exchange/exchange_folder.c src/cli/exchange/exchange_folder.h \
	src/cli/exchange/exchange_git.c src/cli/exchange/exchange_git.h \
	src/cli/exchange/exchange_local.c src/cli/exchange/exchange_local.h \
	src/cli/exchange/exchange_plan.c src/cli/exchange/exchange_plan.h \
	src/cli/exchange/exchange_private.c src/cli/exchange/exchange_private.h \
	src/cli/exchange/exchange_process.c src/cli/exchange/exchange_process.h \
	src/cli/exchange/exchange_queue.c src/cli/exchange/exchange_queue.h \
	src/cli/exchange/exchange_report.c src/cli/exchange/exchange_report.h \
	src/cli/exchange/exchange_share.c src/cli/exchange/exchange_share.h \
	src/cli/exchange/exchange_tree.c src/cli/exchange/exchange_tree.h \
	src/cli/exchange/exchange_write.c src/cli/exchange/exchange_write.h
