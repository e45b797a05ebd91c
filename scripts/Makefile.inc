# SPDX-License-Identifier: MIT
LINT = scripts/check-layers scripts/check-pure scripts/check-size scripts/check-style scripts/check-man \
	scripts/check-macros scripts/check-vectors scripts/check-lint
EXTRA_DIST += $(LINT) scripts/check scripts/check-results scripts/check-stages scripts/check-workspace scripts/chaos scripts/external scripts/external.expected scripts/fuzz scripts/mutate scripts/mutate.equivalent scripts/spelling \
	scripts/build-released scripts/copy-sources scripts/release scripts/distro-tree scripts/fetch-garage scripts/fetch-nettools scripts/fetch-promtool scripts/install scripts/analyzer.known scripts/lint-exempt scripts/quickstart
EXTRA_DIST += scripts/list-tags scripts/fetch-bittorrent-dht scripts/fetch-syncthing scripts/packages scripts/compiler
EXTRA_DIST += scripts/check-js scripts/eslint/config.mjs scripts/eslint/package.json scripts/eslint/package-lock.json

# What reads the sources alone (and, for check-pure and check-man, what was built from them).
lint: libcore.a
	@status=0; for script in $(LINT); do \
		srcdir=$(srcdir) $(srcdir)/$$script || test $$? = 77 || status=1; \
	done; exit $$status

# The stage "analysis" of scripts/check runs these.  scripts/check-lint runs a shorter tidy.
CLANG_TIDY = clang-tidy-22
TIDY_FILES = $$(cd $(srcdir) && find src -name '*.c' | sort && \
	find tests bench -name '*.c' | grep -vxFf scripts/lint-exempt)
ANALYZE_FILES = $$(cd $(srcdir) && find src -name '*.c' | sort)
tidy:
	printf '%s\n' $(TIDY_FILES) | xargs -P 2 -I '{}' \
		$(CLANG_TIDY) --quiet --warnings-as-errors='*' $(TIDY_OPTIONS) '$(srcdir)/{}' -- \
		$(DEFS) $(VECTORS_CPPFLAGS) -std=gnu23 $(TIDY_CFLAGS) \
		-pthread $(FUSE_CFLAGS) $(SODIUM_CFLAGS) $(LMDB_CFLAGS) $(ZSTD_CFLAGS) $(UV_CFLAGS)
# Print GCC's warnings, except those in scripts/analyzer.known, and fail if any are left.
# ngtcp2's header uses a name that base/banned.h forbids.
analyze:
	printf '%s\n' $(ANALYZE_FILES) | xargs -P 2 -I '{}' \
		$(COMPILE) -O0 -U_FORTIFY_SOURCE -Wno-error -Wno-stack-usage -Wno-format-truncation \
		$(NGTCP2_CFLAGS) -DBANNED_H -fanalyzer \
		-fdiagnostics-plain-output -c -o /dev/null '$(srcdir)/{}' 2>analyze.log
	! sed -nE 's,^$(srcdir)/([^:]*):([0-9]+).* warning: (.*) \[-Wanalyzer-(.*)\]$$,\1 \4 (line \2: \3),p' \
		analyze.log | grep -vFf $(srcdir)/scripts/analyzer.known
CLEANFILES += analyze.log
.PHONY: lint tidy analyze
