# SPDX-License-Identifier: MIT
COMMAND_MAIN = src/bin/command_main.c src/bin/command_main.h
bin_PROGRAMS = peerfs
peerfs_SOURCES = src/bin/main.c $(COMMAND_MAIN)
peerfs_LDADD = $(COMMAND_LIBS)

sbin_PROGRAMS = peerfsd peerfs-poke peerfs-web
peerfs_web_SOURCES = src/bin/peerfs-web.c $(COMMAND_MAIN)
peerfs_web_LDADD = $(CLI_LIBS)
peerfsd_SOURCES = src/bin/peerfsd.c
# Each file has had its warnings already.  Across files, gcc adds a hundred false ones.
peerfsd_LDFLAGS = $(AM_LDFLAGS) $(LTO_CFLAGS) -w
peerfsd_LDADD = $(DAEMON_LIBS) $(SECCOMP_LIBS)
peerfs_poke_SOURCES = src/bin/peerfs-poke.c
peerfs_poke_LDADD = libfront.a $(SYS_LIBS)

COMPANION_MAIN = src/bin/companion_main.c src/bin/companion_main.h
if CURL
sbin_PROGRAMS += peerfs-s3
endif
peerfs_s3_SOURCES = src/bin/peerfs-s3.c $(COMPANION_MAIN)
peerfs_s3_LDADD = $(S3_LIBS) $(CURL_LIBS) $(SECCOMP_LIBS)

if REACH
sbin_PROGRAMS += peerfs-reach
endif
peerfs_reach_SOURCES = src/bin/peerfs-reach.c $(COMPANION_MAIN)
peerfs_reach_LDADD = $(REACH_LIBS) $(NGTCP2_LIBS) $(GNUTLS_LIBS) $(SECCOMP_LIBS)
