# SPDX-License-Identifier: MIT
check_PROGRAMS += tests/sim/sim
tests_sim_sim_SOURCES = \
	tests/sim/sim.c $(FAKE_SUITE) \
	tests/sim/aging.c tests/sim/aging.h \
	tests/sim/blob.h \
	tests/sim/blocks.c tests/sim/blocks.h \
	tests/sim/checkpointing.c tests/sim/checkpointing.h \
	tests/sim/commands.c tests/sim/commands.h \
	tests/sim/compacting.c tests/sim/compacting.h \
	tests/sim/dates.c tests/sim/dates.h \
	tests/sim/deaths.c tests/sim/deaths.h \
	tests/sim/theft.c tests/sim/theft.h \
	tests/sim/last_days.c tests/sim/last_days.h \
	tests/sim/deciding.c tests/sim/deciding.h \
	tests/sim/drafts.c tests/sim/drafts.h \
	tests/sim/dice.h \
	tests/sim/excuses.c tests/sim/excuses.h \
	tests/sim/faults.c tests/sim/faults.h \
	tests/sim/forging.c tests/sim/forging.h \
	tests/sim/helping.c tests/sim/helping.h \
	tests/sim/ignoring.c tests/sim/ignoring.h \
	tests/sim/keeping.c tests/sim/keeping.h tests/sim/liar.c tests/sim/liar.h \
	tests/sim/losing.c tests/sim/losing.h \
	tests/sim/long.c tests/sim/long.h \
	tests/sim/needed.c tests/sim/needed.h \
	tests/sim/oracle.c tests/sim/oracle.h tests/sim/oracle_impl.h \
	tests/sim/order.c tests/sim/order.h \
	tests/sim/overtaking.c tests/sim/overtaking.h \
	tests/sim/plan.c tests/sim/plan.h \
	tests/sim/plan_checkpoints.c tests/sim/plan_checkpoints.h \
	tests/sim/plan_hand_overs.c tests/sim/plan_hand_overs.h \
	tests/sim/purging.c tests/sim/purging.h \
	tests/sim/queue.c tests/sim/queue.h \
	tests/sim/thinning.c tests/sim/thinning.h \
	tests/sim/rebuilding.c tests/sim/rebuilding.h \
	tests/sim/returning.c tests/sim/returning.h \
	tests/sim/roaming.c tests/sim/roaming.h \
	tests/sim/runs.c tests/sim/runs.h \
	tests/sim/shrink.c tests/sim/shrink.h \
	tests/sim/simdisk.c tests/sim/simdisk.h \
	tests/sim/simfile.c tests/sim/simfile.h \
	tests/sim/simheap.c \
	tests/sim/siminbox.c tests/sim/siminbox.h \
	tests/sim/simio.c tests/sim/simio.h \
	tests/sim/simnet.c tests/sim/simnet.h \
	tests/sim/simnode.c tests/sim/simnode.h \
	tests/sim/simpatch.c tests/sim/simpatch.h \
	tests/sim/simpool.c tests/sim/simpool.h \
	tests/sim/timing.c tests/sim/timing.h \
	tests/sim/tree.c tests/sim/tree.h \
	tests/sim/users.c tests/sim/users.h \
	tests/sim/vary.c tests/sim/vary.h \
	tests/sim/vouching.c tests/sim/vouching.h \
	tests/sim/verdict.c \
	tests/sim/world.c tests/sim/world.h
tests_sim_sim_LDADD = $(CORE_LIBS)

TESTS += tests/sim/seeds.sh tests/sim/scripts.sh tests/sim/resume.sh
EXTRA_DIST += tests/sim/seeds.sh tests/sim/scripts.sh tests/sim/resume.sh tests/sim/scripts

# make sim SEED=n RUNS=n
SEED = 1
RUNS = 100
sim: tests/sim/sim
	tests/sim/sim --seed $(SEED) --runs $(RUNS)
.PHONY: sim
