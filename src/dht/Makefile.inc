# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/dht/dht.h \
	src/dht/endpoint.c src/dht/endpoint.h
