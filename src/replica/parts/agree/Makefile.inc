# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/agree/node_base.c src/replica/parts/agree/node_base.h \
	src/replica/parts/agree/node_trigger.c src/replica/parts/agree/node_trigger.h \
	src/replica/parts/agree/agree_impl.h \
	src/replica/parts/agree/agenda.c src/replica/parts/agree/agenda.h \
	src/replica/parts/agree/checkpoint_job.c src/replica/parts/agree/checkpoint_job.h \
	src/replica/parts/agree/purge_wait.c src/replica/parts/agree/purge_wait.h \
	src/replica/parts/agree/adopter.c src/replica/parts/agree/adopter.h \
	src/replica/parts/agree/proposer.c src/replica/parts/agree/proposer.h \
	src/replica/parts/agree/planner.c src/replica/parts/agree/node_checkpoint.h \
	src/replica/parts/agree/agree_status.c
