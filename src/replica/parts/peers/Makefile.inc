# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/parts/peers/node_owner.c src/replica/parts/peers/node_owner.h \
	src/replica/parts/peers/node_unaware.c src/replica/parts/peers/node_unaware.h \
	src/replica/parts/peers/node_people.c src/replica/parts/peers/node_people.h \
	src/replica/parts/peers/stand_in.c src/replica/parts/peers/stand_in.h \
	src/replica/parts/peers/admit.c src/replica/parts/peers/admit.h \
	src/replica/parts/peers/node_import.c src/replica/parts/peers/node_import.h \
	src/replica/parts/peers/node_net.c src/replica/parts/peers/node_net.h \
	src/replica/parts/peers/node_cards.c src/replica/parts/peers/node_cards.h \
	src/replica/parts/peers/node_rules.c src/replica/parts/peers/node_rules.h
