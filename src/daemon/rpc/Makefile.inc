# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/method.c src/daemon/rpc/method.h \
	src/daemon/rpc/cancel.c src/daemon/rpc/cancel.h \
	src/daemon/rpc/offer_state.c src/daemon/rpc/offer_state.h \
	src/daemon/rpc/paper_state.c src/daemon/rpc/paper_state.h \
	src/daemon/rpc/person_state.c src/daemon/rpc/person_state.h \
	src/daemon/rpc/person_view.c src/daemon/rpc/person_view.h \
	src/daemon/rpc/owner_status.c src/daemon/rpc/owner_status.h \
	src/daemon/rpc/people_status.c src/daemon/rpc/people_status.h \
	src/daemon/rpc/rule_status.c src/daemon/rpc/rule_status.h \
	src/daemon/rpc/checkpoint_status.c src/daemon/rpc/checkpoint_status.h \
	src/daemon/rpc/conflict_count.c src/daemon/rpc/conflict_count.h \
	src/daemon/rpc/dht_status.c src/daemon/rpc/dht_status.h \
	src/daemon/rpc/save_wait.c src/daemon/rpc/save_wait.h \
	src/daemon/rpc/tell.c src/daemon/rpc/tell.h \
	src/daemon/rpc/guest_list.c src/daemon/rpc/guest_list.h \
	src/daemon/rpc/guest_report.c src/daemon/rpc/guest_report.h \
	src/daemon/rpc/guest_delay.c src/daemon/rpc/guest_delay.h \
	src/daemon/rpc/guest_progress.c src/daemon/rpc/guest_progress.h \
	src/daemon/rpc/file_load.c src/daemon/rpc/file_load.h \
	src/daemon/rpc/entry_stamp.h \
	src/daemon/rpc/last_path.c src/daemon/rpc/last_path.h \
	src/daemon/rpc/candidates.c src/daemon/rpc/candidates.h \
	src/daemon/rpc/person_devices.c src/daemon/rpc/person_devices.h \
	src/daemon/rpc/databases.c src/daemon/rpc/databases.h
