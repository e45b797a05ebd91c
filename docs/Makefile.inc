# SPDX-License-Identifier: MIT
dist_doc_DATA = NEWS docs/guide.md docs/servers.md docs/performance.md \
	docs/performance.svg docs/troubleshooting.md docs/web.png docs/web-files.png docs/nautilus.png \
	docs/install.md

# Design and specifications are not installed.
EXTRA_DIST += \
	docs/internals/architecture.md \
	docs/internals/keeping.md \
	docs/internals/peerfs-bucket.5 \
	docs/internals/peerfs-checkpoint.5 \
	docs/internals/peerfs-control.5 \
	docs/internals/peerfs-merge.7 \
	docs/internals/peerfs-snapshot.5 \
	docs/internals/peerfs-store.5 \
	docs/internals/peerfs-wire.5
