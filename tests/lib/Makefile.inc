# SPDX-License-Identifier: MIT
# The fixtures of the C tests, compiled once.  A program without an LDADD of its own links these and
# the core.
AM_CPPFLAGS += -I$(srcdir)/tests/lib
EXTRA_DIST += $(srcdir)/tests/lib/household/*.py $(srcdir)/tests/lib/copies/*.py
EXTRA_DIST += $(srcdir)/tests/lib/lives/*.py
EXTRA_DIST += $(srcdir)/tests/lib/defaults/*.py tests/lib/dht_nodes.mjs tests/lib/README.md
check_LIBRARIES += libtest.a
LDADD = libtest.a $(CORE_LIBS) $(CMOCKA_LIBS)
TEST_SYS_LIBS = libtest.a $(SYS_LIBS) $(CMOCKA_LIBS)
FAKE_SUITE = tests/lib/fake_suite.c tests/lib/fake_suite.h
libtest_a_SOURCES = tests/lib/acceptfix.h tests/lib/brakefix.h tests/lib/contested.h \
	tests/lib/ciphers.h tests/lib/crowd.c tests/lib/crowd.h tests/lib/sites.c tests/lib/sites.h \
	tests/lib/crashfix.c tests/lib/crashfix.h tests/lib/failing.h tests/lib/hearfix.h \
	tests/lib/fake_objects.c tests/lib/fake_objects.h $(FAKE_SUITE) \
	tests/lib/historyfix.h tests/lib/linkworld.c tests/lib/linkworld.h tests/lib/logfix.h \
	tests/lib/historyfix.h tests/lib/hostfix.h \
	tests/lib/file_states.h tests/lib/floorfix.h tests/lib/versionsfix.h \
	tests/lib/linkworld.c tests/lib/linkworld.h tests/lib/logfix.h \
	tests/lib/members.c tests/lib/members.h \
	tests/lib/pair.c tests/lib/pair.h tests/lib/pairhands.c tests/lib/recode.c \
	tests/lib/pair_steps.c tests/lib/pair_steps.h tests/lib/planfix.h \
	tests/lib/savefix.h \
	tests/lib/recode.h tests/lib/sample.c tests/lib/sample.h tests/lib/scratch.h \
	tests/lib/snapshotfix.h tests/lib/vectorfix.h \
	tests/lib/viewfix.h tests/lib/walfix.h tests/lib/witness.c tests/lib/witness.h
