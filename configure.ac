# SPDX-License-Identifier: MIT
AC_PREREQ([2.71])
AC_INIT([peerfs], [0.9.0])
AC_CONFIG_SRCDIR([src/base/err.h])
AC_CONFIG_AUX_DIR([build-aux])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects dist-xz no-dist-gzip])
AM_SILENT_RULES([yes])
AC_CONFIG_MACRO_DIR([m4])
AC_USE_SYSTEM_EXTENSIONS
AC_PROG_CC
# without "u": binutils built for reproducible archives ignores it, and says so each time
AC_SUBST([ARFLAGS], [cr])
AM_PROG_AR
AC_PROG_RANLIB
AC_PROG_MKDIR_P
m4_ifdef([PKG_PROG_PKG_CONFIG], [PKG_PROG_PKG_CONFIG([0.29])],
	[m4_fatal([pkg-config is needed: apt-get install pkg-config])])

missing= modules=
AS_IF([test -z "$PKG_CONFIG"], [missing=" pkg-config" modules=", pkg-config"])
# PEERFS_NEED(VARIABLE, MODULE, DEBIAN PACKAGE): gather what is missing, to tell it all at once
AC_DEFUN([PEERFS_NEED], [PKG_CHECK_MODULES([$1], [$2],
	[$1_CFLAGS=$(AS_ECHO(["$$1_CFLAGS"]) | sed 's/-I/-isystem /g')], [missing="$missing $3" modules="$modules, $2"])])
PEERFS_NEED([FUSE], [fuse3 >= 3.14], [libfuse3-dev])
PEERFS_NEED([SODIUM], [libsodium >= 1.0.18], [libsodium-dev])
PEERFS_NEED([XXHASH], [libxxhash >= 0.8], [libxxhash-dev])
PEERFS_NEED([INIH], [inih], [libinih-dev])
PEERFS_NEED([LMDB], [lmdb >= 0.9.24], [liblmdb-dev])
PEERFS_NEED([ZSTD], [libzstd >= 1.4.8], [libzstd-dev])
PEERFS_NEED([JANSSON], [jansson >= 2.13], [libjansson-dev])
PEERFS_NEED([UV], [libuv >= 1.40], [libuv1-dev])
PEERFS_NEED([SECCOMP], [libseccomp >= 2.5], [libseccomp-dev])
PEERFS_NEED([MICROHTTPD], [libmicrohttpd >= 0.9.72], [libmicrohttpd-dev])
PEERFS_NEED([EXPAT], [expat >= 2.2], [libexpat1-dev])
AC_CHECK_LIB([unistring], [u8_casefold], [:],
	[missing="$missing libunistring-dev" modules="$modules, libunistring"])
AS_IF([test -n "$missing"], [AC_MSG_ERROR([
  missing or too old: ${modules@%:@, }
  Install their development packages, or use the portable tarball (docs/install.md). On Debian, run:
    apt-get install$missing])])

PKG_CHECK_MODULES([CMOCKA], [cmocka >= 1.1.5], [have_cmocka=yes], [have_cmocka=no])
AM_CONDITIONAL([CMOCKA], [test "$have_cmocka" = yes])

AC_ARG_WITH([qrencode], [AS_HELP_STRING([--without-qrencode], [no peerfs invite --qr])], [],
	[with_qrencode=check])
AS_IF([test "$with_qrencode" != no], [PKG_CHECK_MODULES([QRENCODE], [libqrencode], [with_qrencode=yes],
	[AS_IF([test "$with_qrencode" = yes], [AC_MSG_ERROR([apt-get install libqrencode-dev])])])])
AM_CONDITIONAL([QRENCODE], [test "$with_qrencode" = yes])

AC_ARG_WITH([gcrypt], [AS_HELP_STRING([--without-gcrypt],
	[encrypt with libsodium only, which is slower])], [], [with_gcrypt=check])
AS_IF([test "$with_gcrypt" != no], [PKG_CHECK_MODULES([GCRYPT], [libgcrypt >= 1.9], [with_gcrypt=yes],
	[AS_IF([test "$with_gcrypt" = yes], [AC_MSG_ERROR([apt-get install libgcrypt20-dev])],
		[AC_MSG_WARN([no libgcrypt, so reading will be slower: apt-get install libgcrypt20-dev])])])])
AS_IF([test "$with_gcrypt" = yes], [have_gcrypt=1], [have_gcrypt=0])
AC_SUBST([have_gcrypt])

AC_ARG_WITH([curl], [AS_HELP_STRING([--without-curl],
	[do not build peerfs-s3, which S3 buckets need])], [], [with_curl=check])
AS_IF([test "$with_curl" != no], [PKG_CHECK_MODULES([CURL], [libcurl >= 7.87], [with_curl=yes],
	[AS_IF([test "$with_curl" = yes], [AC_MSG_ERROR([apt-get install libcurl4-openssl-dev])],
		[AC_MSG_WARN([no libcurl, so S3 buckets cannot be used: apt-get install libcurl4-openssl-dev])])])])
AM_CONDITIONAL([CURL], [test "$with_curl" = yes])

AC_ARG_WITH([reach], [AS_HELP_STRING([--without-reach],
	[do not build peerfs-reach, which connects devices away from home])], [], [with_reach=check])
reach_packages='libngtcp2-dev libngtcp2-crypto-gnutls-dev libgnutls28-dev'
AS_IF([test "$with_reach" != no], [PKG_CHECK_MODULES([NGTCP2],
	[libngtcp2 >= 0.12 libngtcp2_crypto_gnutls gnutls >= 3.7.2], [with_reach=yes],
	[AS_IF([test "$with_reach" = yes], [AC_MSG_ERROR([apt-get install $reach_packages])],
		[AC_MSG_WARN([no ngtcp2, so device.dht cannot be used: apt-get install $reach_packages])])])])
AM_CONDITIONAL([REACH], [test "$with_reach" = yes])

AC_ARG_ENABLE([werror], [AS_HELP_STRING([--enable-werror], [warnings are errors])])
AC_ARG_ENABLE([sanitize], [AS_HELP_STRING([--enable-sanitize@<:@=address,undefined|thread@:>@],
	[build with sanitizers])], [], [enable_sanitize=no])
AC_ARG_ENABLE([fuzz], [AS_HELP_STRING([--enable-fuzz], [libFuzzer targets, sanitized (needs clang)])])
AS_IF([test "$enable_fuzz" = yes && test "$enable_sanitize" = no], [enable_sanitize=yes])
AS_IF([test "$enable_sanitize" = yes], [enable_sanitize=address,undefined])

WARN_CFLAGS=
# PEERFS_TRY(FLAGS): add each flag that the compiler knows
AC_DEFUN([PEERFS_TRY], [for flag in $1; do
	save_CFLAGS=$CFLAGS
	CFLAGS="$CFLAGS -Werror $flag"
	AC_MSG_CHECKING([for $flag])
	AC_COMPILE_IFELSE([AC_LANG_PROGRAM()],
		[AC_MSG_RESULT([yes]); WARN_CFLAGS="$WARN_CFLAGS $flag"], [AC_MSG_RESULT([no])])
	CFLAGS=$save_CFLAGS
done])
PEERFS_TRY([-Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes -Wundef dnl
	-Wvla -Walloca -Wcast-qual -Wcast-align=strict -Wwrite-strings -Wformat=2 -Wswitch-enum dnl
	-Wimplicit-fallthrough -Wnull-dereference -Wduplicated-cond -Wduplicated-branches -Wlogical-op dnl
	-Wdate-time -Wcomma -Wunreachable-code])
# clang counts assert(!"what cannot be") as a conversion
PEERFS_TRY([-Wstring-conversion])
WARN_CFLAGS=$(AS_ECHO(["$WARN_CFLAGS"]) | sed 's/-Wstring-conversion/-Wno-string-conversion/')
# On x86, gcc copies and clears structs with "rep" instructions, which are slow to start.  The core
# has many structs of a few hundred bytes, and the C library handles those faster.
PEERFS_TRY([-mstringop-strategy=libcall])
# Skylake and its relatives decode a loop slowly if one of its jumps touches a 32-byte boundary.
# The first spelling is gcc's, and the second is clang's.
save_WARN_CFLAGS=$WARN_CFLAGS
WARN_CFLAGS=
PEERFS_TRY([-Wa,-mbranches-within-32B-boundaries -mbranches-within-32B-boundaries])
AC_SUBST([BRANCH_CFLAGS], [$WARN_CFLAGS])
WARN_CFLAGS=$save_WARN_CFLAGS
HARDEN_CFLAGS=
HARDEN_LDFLAGS=
AS_IF([test "$enable_sanitize" = no], [
	PEERFS_TRY([-Wstack-usage=8192])
	HARDEN_CFLAGS="-fstack-protector-strong"
	case " $CFLAGS" in
	*" -O0"*) ;;
	*" -O"*)
		# clang turns some of what banned.h poisons into macros then
		AC_MSG_CHECKING([for -D_FORTIFY_SOURCE=3])
		save_CFLAGS=$CFLAGS
		CFLAGS="$CFLAGS -Werror -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3"
		AC_COMPILE_IFELSE([AC_LANG_SOURCE([[#include "$srcdir/src/base/banned.h"
			int unused;]])], [AC_MSG_RESULT([yes])
			HARDEN_CFLAGS="$HARDEN_CFLAGS -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3"],
			[AC_MSG_RESULT([no])])
		CFLAGS=$save_CFLAGS ;;
	esac
	HARDEN_LDFLAGS="-Wl,-z,relro -Wl,-z,now"
], [
	HARDEN_CFLAGS="-fsanitize=$enable_sanitize -fno-omit-frame-pointer -fno-sanitize-recover=undefined"
	HARDEN_LDFLAGS="-fsanitize=$enable_sanitize"
	AC_MSG_CHECKING([whether $CC can link with -fsanitize=$enable_sanitize])
	save_CFLAGS=$CFLAGS
	CFLAGS="$CFLAGS -fsanitize=$enable_sanitize"
	AC_LINK_IFELSE([AC_LANG_PROGRAM()], [AC_MSG_RESULT([yes])], [AC_MSG_RESULT([no])
		AC_MSG_ERROR([$CC cannot; for clang on Debian 12: apt-get install libclang-rt-dev])])
	CFLAGS=$save_CFLAGS
])
AS_IF([test "$enable_fuzz" = yes], [
	AC_MSG_CHECKING([whether $CC knows -fsanitize=fuzzer])
	save_CFLAGS=$CFLAGS
	CFLAGS="$CFLAGS -fsanitize=fuzzer-no-link"
	AC_COMPILE_IFELSE([AC_LANG_PROGRAM()], [AC_MSG_RESULT([yes])], [AC_MSG_RESULT([no])
		AC_MSG_ERROR([--enable-fuzz needs clang: ./configure CC=clang --enable-fuzz])])
	CFLAGS=$save_CFLAGS
	HARDEN_CFLAGS="$HARDEN_CFLAGS -fsanitize=fuzzer-no-link"
	FUZZ_LDFLAGS="-fsanitize=fuzzer"
])
AS_IF([test "$enable_werror" = yes], [WARN_CFLAGS="$WARN_CFLAGS -Werror"])
AC_SUBST([WARN_CFLAGS])
AC_SUBST([HARDEN_CFLAGS])
AC_SUBST([HARDEN_LDFLAGS])
AC_SUBST([FUZZ_LDFLAGS])
AM_CONDITIONAL([FUZZ], [test "$enable_fuzz" = yes])
AC_ARG_WITH([systemduserunitdir], [AS_HELP_STRING([--with-systemduserunitdir=DIR],
	[where the user unit goes])], [], [with_systemduserunitdir='${prefix}/lib/systemd/user'])
AC_SUBST([systemduserunitdir], [$with_systemduserunitdir])
AC_ARG_WITH([systemdsystemunitdir], [AS_HELP_STRING([--with-systemdsystemunitdir=DIR],
	[where the system unit goes])], [], [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])

AC_CONFIG_FILES([Makefile peerfs_version.h:data/peerfs_version.h.in
	peerfs_options.h:data/peerfs_options.h.in])
AC_OUTPUT
