# SPDX-License-Identifier: MIT
# The view in C against its model: the same histories through both.
check_PROGRAMS += tests/model/replay
tests_model_replay_SOURCES = tests/model/replay.c tests/model/replay.h tests/model/replay_show.c \
	tests/model/replay_checkpoint.c \
	tests/model/replica.c tests/model/replay_hear.c tests/model/hearer.c tests/model/hearer.h
# The same bundles in every order of arrival.
check_PROGRAMS += tests/model/arrivals
tests_model_arrivals_SOURCES = tests/model/arrivals.c tests/model/hearer.c tests/model/hearer.h \
	tests/model/replica.c tests/model/replay_show.c tests/model/replay.h
TESTS += tests/model/arrivals
# Whole nodes, whose members come and go.
check_PROGRAMS += tests/model/members
tests_model_members_SOURCES = tests/model/members.c tests/model/replay_show.c tests/model/replay.h
# The membership rule against its model.
check_PROGRAMS += tests/model/rosters
tests_model_rosters_SOURCES = tests/model/rosters.c
TESTS += tests/model/trial.sh tests/model/matrix.py tests/model/members.py tests/model/rosters.py
EXTRA_DIST += tests/model/trial.sh tests/model/compare.py tests/model/check.py \
	tests/model/peerfs_model.py tests/model/matrix.py tests/model/cases.py tests/model/rows.py \
	tests/model/checkpoints.py tests/model/directed.py tests/model/members.py \
	tests/model/script.py tests/model/lives.py tests/model/peerfs_log.py \
	tests/model/rosters.py tests/model/roster_model.py
# Hours rather than seconds: make model SECONDS=3600 SEED=1
.PHONY: model
model: tests/model/replay
	python3 $(srcdir)/tests/model/compare.py tests/model/replay --watch \
		--seconds $${SECONDS:-600} --seed $${SEED:-100000}
	python3 $(srcdir)/tests/model/compare.py tests/model/replay --roles \
		--seconds $${SECONDS:-600} --seed $${SEED:-100000}
	python3 $(srcdir)/tests/model/compare.py tests/model/replay --checkpoints \
		--seconds $${SECONDS:-600} --seed $${SEED:-100000}
	python3 $(srcdir)/tests/model/compare.py tests/model/replay --forks \
		--seconds $${SECONDS:-600} --seed $${SEED:-100000}
