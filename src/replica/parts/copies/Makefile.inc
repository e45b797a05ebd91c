# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/copies/census.c src/replica/parts/copies/census.h \
	src/replica/parts/copies/sync_probe.c src/replica/parts/copies/sync_probe.h \
	src/replica/parts/copies/sync_state.c src/replica/parts/copies/sync_state.h \
	src/replica/parts/copies/confirmation.c src/replica/parts/copies/confirmation.h \
	src/replica/parts/copies/unsent.c src/replica/parts/copies/unsent.h \
	src/replica/parts/copies/readiness.c src/replica/parts/copies/readiness.h \
	src/replica/parts/copies/tally.c src/replica/parts/copies/tally.h \
	src/replica/parts/copies/loss_policy.c src/replica/parts/copies/loss_policy.h \
	src/replica/parts/copies/loss_walk.c src/replica/parts/copies/loss_walk.h \
	src/replica/parts/copies/loss_estimate.c src/replica/parts/copies/loss_estimate.h \
	src/replica/parts/copies/block_flags.c src/replica/parts/copies/block_flags.h \
	src/replica/parts/copies/loss_scan.c src/replica/parts/copies/loss_scan.h \
	src/replica/parts/copies/roll_call.c src/replica/parts/copies/roll_call.h \
	src/replica/parts/copies/node_loss.c src/replica/parts/copies/node_loss.h \
	src/replica/parts/copies/grade.c src/replica/parts/copies/grade.h \
	src/replica/parts/copies/verdict.c src/replica/parts/copies/verdict.h
