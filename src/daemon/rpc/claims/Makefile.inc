# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/claims/claim_list.c src/daemon/rpc/claims/claim_list.h \
	src/daemon/rpc/claims/long_locks.c src/daemon/rpc/claims/long_locks.h \
	src/daemon/rpc/claims/claim_store.c src/daemon/rpc/claims/claim_store.h \
	src/daemon/rpc/claims/claim_methods.c
