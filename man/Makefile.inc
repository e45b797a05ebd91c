# SPDX-License-Identifier: MIT
dist_man_MANS = \
	man/peerfs.1 \
	man/peerfs-admin.1 \
	man/peerfs-files.1 \
	man/peerfs-history.1 \
	man/peerfs-members.1 \
	man/peerfs-share.1 \
	man/peerfs-tray.1 \
	man/peerfs-json.5 \
	man/peerfsd.8 \
	man/peerfs-poke.8 \
	man/peerfs-web.8 \
	man/peerfs-security.7 \
	man/peerfs-semantics.7 \
	man/peerfs.conf.5
if CURL
dist_man_MANS += man/peerfs-s3.8
endif
if REACH
dist_man_MANS += man/peerfs-reach.8
endif
