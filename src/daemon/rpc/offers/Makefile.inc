# SPDX-License-Identifier: MIT
libdaemon_a_SOURCES += \
	src/daemon/rpc/offers/default_labels.c src/daemon/rpc/offers/default_labels.h \
	src/daemon/rpc/offers/offer_exchange.c src/daemon/rpc/offers/offer_exchange.h \
	src/daemon/rpc/offers/offer_methods.c src/daemon/rpc/offers/offer_methods.h \
	src/daemon/rpc/offers/own_status.c src/daemon/rpc/offers/own_status.h \
	src/daemon/rpc/offers/own_paper.c src/daemon/rpc/offers/own_paper.h \
	src/daemon/rpc/offers/paper_methods.c src/daemon/rpc/offers/paper_methods.h \
	src/daemon/rpc/offers/received_offers.c src/daemon/rpc/offers/received_offers.h \
	src/daemon/rpc/offers/team_handover.c src/daemon/rpc/offers/team_handover.h \
	src/daemon/rpc/offers/team_owner.c src/daemon/rpc/offers/team_owner.h \
	src/daemon/rpc/offers/team_methods.c src/daemon/rpc/offers/team_methods.h \
	src/daemon/rpc/offers/sent_offers.c src/daemon/rpc/offers/sent_offers.h
