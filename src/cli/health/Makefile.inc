# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/health/run_notes.c src/cli/health/run_notes.h \
	src/cli/health/assess.c src/cli/health/assess.h \
	src/cli/health/dht_offer.c src/cli/health/dht_offer.h
