# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/dht/dht_types.h \
	src/dht/bencode.c src/dht/bencode.h \
	src/dht/bep44.c src/dht/bep44.h \
	src/dht/dht_contacts.c src/dht/dht_contacts.h \
	src/dht/dht.c src/dht/dht.h \
	src/dht/dht_mailbox.c src/dht/dht_mailbox.h \
	src/dht/endpoint.c src/dht/endpoint.h \
	src/dht/krpc.c src/dht/krpc.h \
	src/dht/lookup.c src/dht/lookup.h \
	src/dht/outside.c src/dht/outside.h \
	src/dht/queries.c src/dht/queries.h \
	src/dht/nat_survey.c src/dht/nat_survey.h
