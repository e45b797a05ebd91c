# SPDX-License-Identifier: MIT
# One static library for each group of layers, so that tests can link everything except main().
# libcore.a is pure (scripts/check-pure), and only libfront.a needs libfuse.
noinst_LIBRARIES = libcore.a libsys.a libs3.a libreach.a libexchange.a libfront.a libdaemon.a \
	libcli.a
CORE_LIBS = libcore.a $(SODIUM_LIBS) $(GCRYPT_LIBS) $(XXHASH_LIBS) $(INIH_LIBS) -lunistring
SYS_LIBS = libsys.a $(CORE_LIBS) $(LMDB_LIBS) $(ZSTD_LIBS) $(JANSSON_LIBS) $(UV_LIBS)
S3_LIBS = libs3.a libsys.a $(CORE_LIBS) $(EXPAT_LIBS)
REACH_LIBS = libreach.a libsys.a $(CORE_LIBS)
FRONT_LIBS = libfront.a $(SYS_LIBS) $(FUSE_LIBS)
DAEMON_LIBS = libdaemon.a $(FRONT_LIBS)
# Every command pays for loading these.  The libraries of the servers are only in peerfs-web.
COMMAND_LIBS = libcli.a libexchange.a $(DAEMON_LIBS) $(QRENCODE_LIBS) $(SECCOMP_LIBS) -ldl
CLI_LIBS = $(COMMAND_LIBS) $(MICROHTTPD_LIBS) $(GNUTLS_LIBS) $(ZLIB_LIBS)
libcore_a_SOURCES =
libsys_a_SOURCES =
libs3_a_SOURCES =
libreach_a_SOURCES =
libexchange_a_SOURCES =
libfront_a_SOURCES =
libdaemon_a_SOURCES =
libcli_a_SOURCES =
EXTRA_DIST += src/LAYERS src/LAYERS.exceptions

include src/base/Makefile.inc
include src/codec/Makefile.inc
include src/replica/special/Makefile.inc
include src/replica/db/Makefile.inc
include src/replica/tree/Makefile.inc
include src/replica/tree/history/Makefile.inc
include src/replica/tree/merge/Makefile.inc
include src/replica/tree/view/Makefile.inc
include src/replica/tree/pages/Makefile.inc
include src/replica/tree/query/Makefile.inc
include src/replica/tree/write/Makefile.inc
include src/replica/tree/git/Makefile.inc
include src/replica/tree/undo/Makefile.inc
include src/replica/step/Makefile.inc
include src/replica/members/Makefile.inc
include src/replica/oplog/Makefile.inc
include src/replica/transfer/Makefile.inc
include src/replica/content/Makefile.inc
include src/replica/checkpoint/Makefile.inc
include src/replica/rescue/Makefile.inc
include src/replica/retention/Makefile.inc
include src/replica/parts/core/Makefile.inc
include src/replica/parts/time/Makefile.inc
include src/replica/parts/floor/Makefile.inc
include src/replica/parts/accept/Makefile.inc
include src/replica/parts/gc/Makefile.inc
include src/replica/parts/keeping/Makefile.inc
include src/replica/parts/copies/Makefile.inc
include src/replica/parts/peers/Makefile.inc
include src/replica/parts/fs/Makefile.inc
include src/replica/parts/agree/Makefile.inc
include src/replica/parts/load/Makefile.inc
include src/replica/parts/replay/Makefile.inc
include src/replica/parts/query/Makefile.inc
include src/replica/parts/repair/Makefile.inc
include src/replica/Makefile.inc
include src/replica/plans/Makefile.inc
include src/person/Makefile.inc
include src/dht/Makefile.inc
include src/os/Makefile.inc
include src/bucket/Makefile.inc
include src/s3/Makefile.inc
include src/reach/Makefile.inc
include src/store/Makefile.inc
include src/store/remote/Makefile.inc
include src/config/Makefile.inc
include src/exchange/Makefile.inc
include src/net/Makefile.inc
include src/folder/Makefile.inc
include src/folder/loop/Makefile.inc
include src/folder/bucket/Makefile.inc
include src/folder/jobs/Makefile.inc
include src/folder/open/Makefile.inc
include src/mount/Makefile.inc
include src/fuse/ignore/Makefile.inc
include src/fuse/cache/Makefile.inc
include src/fuse/union/Makefile.inc
include src/fuse/past/Makefile.inc
include src/fuse/Makefile.inc
include src/daemon/Makefile.inc
include src/daemon/rpc/Makefile.inc
include src/daemon/rpc/bucket/Makefile.inc
include src/daemon/rpc/health/Makefile.inc
include src/daemon/rpc/claims/Makefile.inc
include src/daemon/rpc/contents/Makefile.inc
include src/daemon/rpc/members/Makefile.inc
include src/daemon/rpc/offers/Makefile.inc
include src/daemon/rpc/history/Makefile.inc
include src/daemon/rpc/edit/Makefile.inc
include src/daemon/rpc/purge/Makefile.inc
include src/daemon/rpc/watch/Makefile.inc
include src/daemon/rpc/device/Makefile.inc
include src/daemon/rpc/server/Makefile.inc
include src/cli/term/Makefile.inc
include src/cli/client/Makefile.inc
include src/cli/http/Makefile.inc
include src/cli/status/Makefile.inc
include src/cli/gateway/Makefile.inc
include src/cli/companions/Makefile.inc
include src/cli/bucket/Makefile.inc
include src/cli/adopt/Makefile.inc
include src/cli/health/Makefile.inc
include src/cli/mounts/Makefile.inc
include src/cli/members/Makefile.inc
include src/cli/members/paper/Makefile.inc
include src/cli/members/invite/Makefile.inc
include src/cli/members/plan/Makefile.inc
include src/cli/members/join/Makefile.inc
include src/cli/members/create/Makefile.inc
include src/cli/members/share/Makefile.inc
include src/cli/members/recovery/Makefile.inc
include src/cli/members/leave/Makefile.inc
include src/cli/copy/Makefile.inc
include src/cli/contents/Makefile.inc
include src/cli/conflicts/Makefile.inc
include src/cli/history/Makefile.inc
include src/cli/store/Makefile.inc
include src/cli/watch/Makefile.inc
include src/cli/web/Makefile.inc
include src/cli/doctor/Makefile.inc
include src/cli/Makefile.inc
include src/bin/Makefile.inc

dist-hook:
	for dir in $$(grep -v '^#' $(srcdir)/src/LAYERS); do \
		cp $(srcdir)/src/$$dir/README.md $(distdir)/src/$$dir/ || exit; \
	done
