# SPDX-License-Identifier: MIT
LINT = scripts/check-layers scripts/check-pure scripts/check-size scripts/check-style scripts/check-man \
	scripts/check-vectors scripts/check-lint
EXTRA_DIST += $(LINT) scripts/check scripts/check-results scripts/check-stages scripts/check-workspace scripts/chaos scripts/external scripts/external.expected scripts/fuzz scripts/mutate scripts/mutate.equivalent scripts/spelling \
	scripts/build-released scripts/copy-sources scripts/release scripts/distro-tree scripts/fetch-garage scripts/fetch-nettools scripts/fetch-promtool scripts/install scripts/cppcheck.known scripts/lint-exempt scripts/quickstart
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
tidy:
	printf '%s\n' $(TIDY_FILES) | xargs -P 2 -I '{}' \
		$(CLANG_TIDY) --quiet --warnings-as-errors='*' $(TIDY_OPTIONS) '$(srcdir)/{}' -- \
		$(DEFS) $(VECTORS_CPPFLAGS) -std=gnu23 $(TIDY_CFLAGS) \
		-pthread $(FUSE_CFLAGS) $(SODIUM_CFLAGS) $(LMDB_CFLAGS) $(ZSTD_CFLAGS) $(UV_CFLAGS)
cppcheck:
	cppcheck -q -j 2 --std=c11 --inline-suppr --error-exitcode=1 --suppress=missingIncludeSystem \
		'-Djson_array_foreach(a,i,x)=while((x=json_array_get(a,i=0)))' \
		'-Djson_object_foreach(o,k,x)=while((x=json_object_get(o,k="")))' --force \
		--suppressions-list=$(srcdir)/scripts/cppcheck.known \
		--enable=warning,portability,performance -I$(srcdir)/src $(srcdir)/src
.PHONY: lint tidy cppcheck
