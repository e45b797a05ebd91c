# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/health/assess.c src/cli/health/assess.h \
	src/cli/health/dht_offer.c src/cli/health/dht_offer.h
