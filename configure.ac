# SPDX-License-Identifier: MIT
AC_PREREQ([2.71])
AC_INIT([peerfs], [0.12.0])
AC_CONFIG_SRCDIR([src/base/err.h])
AC_CONFIG_AUX_DIR([build-aux])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects dist-xz no-dist-gzip])
AM_SILENT_RULES([yes])
AC_CONFIG_MACRO_DIR([m4])

# PEERFS_ADVICE(GROUPS): set $advice to the command that installs the missing packages, if any.
# A library that is installed but too old has no such command.
AC_DEFUN([PEERFS_ADVICE], [advice=$("$srcdir/scripts/packages" $1)
advice=${advice:+"
  To install what is missing, run:
    $advice"}])

AS_IF([test -z "$CC"], [CC=$("$srcdir/scripts/compiler" ${host_alias:+--target "$host_alias"}) || {
	PEERFS_ADVICE([build optional])
	AC_MSG_ERROR([there is no suitable C compiler.$advice])
}])
AS_IF([! "$srcdir/scripts/compiler" --check $CC],
	[AC_MSG_ERROR([$CC is missing or too old: peerfs needs GCC 16 or clang 22.
  Without CC, configure looks for them. docs/install.md says where to get them.])])
AC_USE_SYSTEM_EXTENSIONS
AC_PROG_CC
# without "u": binutils built for reproducible archives ignores it, and says so each time
AC_SUBST([ARFLAGS], [cr])
AM_PROG_AR
AC_PROG_RANLIB
AC_PROG_MKDIR_P
# The second argument keeps newer versions of this macro from stopping without our advice.
m4_ifdef([PKG_PROG_PKG_CONFIG], [PKG_PROG_PKG_CONFIG([0.29], [:])],
	[m4_fatal([pkg-config is missing. To see the command that installs it, run: scripts/packages])])

missing=
AS_IF([test -z "$PKG_CONFIG"], [missing=", pkg-config"])
# PEERFS_NEED(VARIABLE, MODULE): gather what is missing, to tell it all at once
AC_DEFUN([PEERFS_NEED], [PKG_CHECK_MODULES([$1], [$2],
	[$1_CFLAGS=$(AS_ECHO(["$$1_CFLAGS"]) | sed 's/-I/-isystem /g')], [missing="$missing, $2"])])
PEERFS_NEED([FUSE], [fuse3 >= 3.10])
PEERFS_NEED([SODIUM], [libsodium >= 1.0.18])
PEERFS_NEED([XXHASH], [libxxhash >= 0.8])
PEERFS_NEED([INIH], [inih])
PEERFS_NEED([LMDB], [lmdb >= 0.9.24])
PEERFS_NEED([ZSTD], [libzstd >= 1.4.8])
PEERFS_NEED([JANSSON], [jansson >= 2.13])
PEERFS_NEED([UV], [libuv >= 1.40])
PEERFS_NEED([SECCOMP], [libseccomp >= 2.5])
PEERFS_NEED([MICROHTTPD], [libmicrohttpd >= 0.9.72])
PEERFS_NEED([SYSTEMD], [libsystemd >= 241])
PEERFS_NEED([EXPAT], [expat >= 2.2])
PEERFS_NEED([GNUTLS], [gnutls >= 3.7.2])
PEERFS_NEED([QRENCODE], [libqrencode])
PEERFS_NEED([ZLIB], [zlib])
# A sanitizer cannot see what the assembly code of libgcrypt reads and writes.
AC_ARG_WITH([gcrypt], [AS_HELP_STRING([--without-gcrypt],
	[encrypt with libsodium alone (only with --enable-sanitize)])])
AS_IF([test "$with_gcrypt" != no], [PEERFS_NEED([GCRYPT], [libgcrypt >= 1.9])
	have_gcrypt=1], [have_gcrypt=0])
AC_SUBST([have_gcrypt])
AC_CHECK_LIB([unistring], [u8_casefold], [:], [missing="$missing, libunistring"])
AS_IF([test -n "$missing"], [PEERFS_ADVICE([build optional])
	AC_MSG_ERROR([
  missing or too old: ${missing@%:@, }$advice
  If your distribution's are too old, use the portable tarball (docs/install.md).])])

# gcc cannot follow xxHash's demands for inlining at -Og, and no macro tells xxHash of that level.
AS_CASE([" $CFLAGS "], [*" -Og "*], [XXHASH_CFLAGS="$XXHASH_CFLAGS -DXXH_NO_INLINE_HINTS=1"])

PKG_CHECK_MODULES([CMOCKA], [cmocka >= 1.1.5], [have_cmocka=yes], [have_cmocka=no])
AM_CONDITIONAL([CMOCKA], [test "$have_cmocka" = yes])
# cmocka 2 deprecates assert_in_range(), but 1.1 lacks its replacement.
PKG_CHECK_EXISTS([cmocka >= 2], [CMOCKA_CFLAGS="$CMOCKA_CFLAGS -DCMOCKA_DISABLE_DEPRECATION_WARNINGS"])

omitted=
# PEERFS_OPTIONAL(OPTION, VARIABLE, MODULES, PART): $with_OPTION becomes "yes" if PART can be built.
# Missing modules are an error only after --with-OPTION.
AC_DEFUN([PEERFS_OPTIONAL], [
AC_ARG_WITH([$1], [AS_HELP_STRING([--without-$1], [build without $4])], [], [with_$1=check])
AS_IF([test "$with_$1" != no], [PKG_CHECK_MODULES([$2], [$3], [with_$1=yes],
	[AS_IF([test "$with_$1" = yes], [PEERFS_ADVICE([optional])
		AC_MSG_ERROR([--with-$1 needs $3.$advice])])
	omitted="$omitted
  building without $4: it needs $3"])])])
PEERFS_OPTIONAL([curl], [CURL], [libcurl >= 7.87], [peerfs-s3 (S3 buckets)])
PEERFS_OPTIONAL([reach], [NGTCP2], [libngtcp2 >= 0.12 libngtcp2_crypto_gnutls],
	[peerfs-reach (device.dht)])
AM_CONDITIONAL([CURL], [test "$with_curl" = yes])
AM_CONDITIONAL([REACH], [test "$with_reach" = yes])

AC_ARG_ENABLE([werror], [AS_HELP_STRING([--enable-werror], [warnings are errors])])
AC_ARG_ENABLE([lto], [AS_HELP_STRING([--enable-lto], [optimize the daemon at link time])])
AC_ARG_ENABLE([sanitize], [AS_HELP_STRING([--enable-sanitize@<:@=address,undefined|thread@:>@],
	[build with sanitizers])], [], [enable_sanitize=no])
AC_ARG_ENABLE([fuzz], [AS_HELP_STRING([--enable-fuzz], [libFuzzer targets, sanitized (needs clang)])])
AS_IF([test "$enable_fuzz" = yes && test "$enable_sanitize" = no], [enable_sanitize=yes])
AS_IF([test "$enable_sanitize" = yes], [enable_sanitize=address,undefined])
AS_IF([test "$with_gcrypt" = no && test "$enable_sanitize" = no],
	[AC_MSG_ERROR([libgcrypt is required. Only a build with --enable-sanitize may leave it out.])])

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
# clang counts assert(!"what cannot be") as a conversion.  Unlike gcc, it also warns if the
# initializer of a named member leaves its last fields zero.
PEERFS_TRY([-Wstring-conversion])
WARN_CFLAGS=$(AS_ECHO(["$WARN_CFLAGS"]) |
	sed 's/-Wstring-conversion/-Wno-string-conversion -Wno-missing-field-initializers/')
# Since version 15, gcc clears only the first member of a union for {0}, and no padding.  The code
# compares, hashes and stores some structs as bytes.
PEERFS_TRY([-fzero-init-padding-bits=all])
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
	HARDEN_CFLAGS="-fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero"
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
		AC_MSG_ERROR([$CC lacks the sanitizer's library. For clang, Debian has it in libclang-rt-22-dev.])])
	CFLAGS=$save_CFLAGS
])
# Only an array that is declared with [] may extend past its struct, so that all others are checked.
HARDEN_CFLAGS="$HARDEN_CFLAGS -fstrict-flex-arrays=3"
AS_IF([test "$enable_fuzz" = yes], [
	AC_MSG_CHECKING([whether $CC knows -fsanitize=fuzzer])
	save_CFLAGS=$CFLAGS
	CFLAGS="$CFLAGS -fsanitize=fuzzer-no-link"
	AC_COMPILE_IFELSE([AC_LANG_PROGRAM()], [AC_MSG_RESULT([yes])], [AC_MSG_RESULT([no])
		AC_MSG_ERROR([--enable-fuzz needs clang: ./configure CC=clang-22 --enable-fuzz])])
	CFLAGS=$save_CFLAGS
	HARDEN_CFLAGS="$HARDEN_CFLAGS -fsanitize=fuzzer-no-link"
	FUZZ_LDFLAGS="-fsanitize=fuzzer"
])
# Each object also has ordinary code, with which all other programs are linked.  That is much
# faster, and the unit tests rely on ld --wrap, which link-time optimization bypasses.
AS_IF([test "$enable_lto" = yes], [
	AC_MSG_CHECKING([how $CC optimizes at link time])
	save_CFLAGS=$CFLAGS
	for kind in thin auto; do # The first is clang's, and the second is gcc's.
		CFLAGS="$save_CFLAGS -flto=$kind -ffat-lto-objects"
		AC_LINK_IFELSE([AC_LANG_PROGRAM()], [LTO_CFLAGS="-flto=$kind -ffat-lto-objects"; break])
	done
	CFLAGS=$save_CFLAGS
	AC_MSG_RESULT([${LTO_CFLAGS:-not at all}])
	AS_IF([test -z "$LTO_CFLAGS"],
		[AC_MSG_ERROR([$CC cannot optimize at link time. Leave out --enable-lto.])])
	NO_LTO_FLAGS="-fno-lto -fno-fat-lto-objects"
])
AC_SUBST([LTO_CFLAGS])
AC_SUBST([NO_LTO_FLAGS])
AS_IF([test "$enable_werror" = yes], [WARN_CFLAGS="$WARN_CFLAGS -Werror"])
AC_SUBST([WARN_CFLAGS])
AC_SUBST([HARDEN_CFLAGS])
AC_SUBST([HARDEN_LDFLAGS])
AC_SUBST([FUZZ_LDFLAGS])
AM_CONDITIONAL([FUZZ], [test "$enable_fuzz" = yes])
# Below a home directory, systemd does not look in lib/.
AS_CASE([$prefix], [*/.local | */.local/], [user_units='${datadir}/systemd/user'],
	[user_units='${prefix}/lib/systemd/user'])
AC_ARG_WITH([systemduserunitdir], [AS_HELP_STRING([--with-systemduserunitdir=DIR],
	[where the user unit goes])], [], [with_systemduserunitdir=$user_units])
AC_SUBST([systemduserunitdir], [$with_systemduserunitdir])
AC_ARG_WITH([systemdsystemunitdir], [AS_HELP_STRING([--with-systemdsystemunitdir=DIR],
	[where the system unit goes])], [], [with_systemdsystemunitdir='${prefix}/lib/systemd/system'])
AC_SUBST([systemdsystemunitdir], [$with_systemdsystemunitdir])

AC_CONFIG_FILES([Makefile peerfs_version.h:data/peerfs_version.h.in
	peerfs_options.h:data/peerfs_options.h.in])
AC_OUTPUT

AS_IF([test -n "$omitted"], [PEERFS_ADVICE([optional])
	AC_MSG_WARN([optional libraries are missing or too old:$omitted$advice])])
