# SPDX-License-Identifier: MIT
dist_doc_DATA = NEWS \
	docs/accidents.md \
	docs/away.md \
	docs/buckets.md \
	docs/developers.md \
	docs/everyday.md \
	docs/gateways.md \
	docs/install.md \
	docs/labs.md \
	docs/nautilus.png \
	docs/performance.md \
	docs/performance.svg \
	docs/tray.png \
	docs/start.md \
	docs/teams.md \
	docs/upgrading.md \
	docs/web-files.png \
	docs/web.png

# The design and the specifications are not installed.
EXTRA_DIST += \
	docs/internals/architecture.md \
	docs/internals/keeping.md \
	docs/internals/peerfs-bucket.5 \
	docs/internals/peerfs-checkpoint.5 \
	docs/internals/peerfs-control.5 \
	docs/internals/peerfs-daemon.8 \
	docs/internals/peerfs-merge.7 \
	docs/internals/peerfs-personal.5 \
	docs/internals/peerfs-rules.7 \
	docs/internals/peerfs-snapshot.5 \
	docs/internals/peerfs-store.5 \
	docs/internals/peerfs-threats.7 \
	docs/internals/peerfs-tunnel.5 \
	docs/internals/peerfs-wire.5
