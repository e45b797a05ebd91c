# SPDX-License-Identifier: MIT
# A page is named here in the commit that brings it.
dist_man_MANS += \
	man/peerfs-merge.7 \
	man/peerfs-poke.8 \
	man/peerfs-security.7 \
	man/peerfs-semantics.7 \
	man/peerfs-store.5 \
	man/peerfs-wire.5 \
	man/peerfs.conf.5
