# SPDX-License-Identifier: MIT
libcore_a_SOURCES += \
	src/replica/transfer/bases.c src/replica/transfer/bases.h \
	src/replica/transfer/choice.c src/replica/transfer/choice.h \
	src/replica/transfer/draft_offer.c src/replica/transfer/draft_offer.h \
	src/replica/transfer/fetch.c src/replica/transfer/fetch.h \
	src/replica/transfer/gate.c src/replica/transfer/gate.h \
	src/replica/transfer/lanes.c src/replica/transfer/lanes.h \
	src/replica/transfer/mapping.c src/replica/transfer/mapping.h \
	src/replica/transfer/metered.c src/replica/transfer/metered.h \
	src/replica/transfer/outlook.h \
	src/replica/transfer/mirror.c src/replica/transfer/mirror.h \
	src/replica/transfer/patching.c src/replica/transfer/patching.h \
	src/replica/transfer/prune.c src/replica/transfer/prune.h \
	src/replica/transfer/receipts.c src/replica/transfer/receipts.h \
	src/replica/transfer/relay.c src/replica/transfer/relay.h \
	src/replica/transfer/source.c src/replica/transfer/source.h \
	src/replica/transfer/streambuf.c src/replica/transfer/streambuf.h \
	src/replica/transfer/inquiry.c src/replica/transfer/inquiry.h \
	src/replica/transfer/supply.c src/replica/transfer/supply.h
