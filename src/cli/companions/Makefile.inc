# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/companions/companions.c src/cli/companions/companions.h \
	src/cli/companions/dht_switch.c src/cli/companions/dht_switch.h \
	src/cli/companions/supervisor.c src/cli/companions/supervisor.h
