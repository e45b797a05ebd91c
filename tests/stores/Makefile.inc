# SPDX-License-Identifier: MIT
# Stores that earlier versions wrote, and what opens them.
EXTRA_DIST += tests/stores/older.py tests/stores/make.py \
	tests/stores/9b361f2.json tests/stores/9b361f2.tar.xz \
	tests/stores/9c63e08.json tests/stores/9c63e08.tar.xz \
	tests/stores/b30129c.json tests/stores/b30129c.tar.xz \
	tests/stores/f0329d4.json tests/stores/f0329d4.tar.xz \
	tests/stores/bf2e8d3.json tests/stores/bf2e8d3.tar.xz \
	tests/stores/ca2b0ae-rejoined.json tests/stores/ca2b0ae-rejoined.tar.xz \
	tests/stores/3c1fd23.json tests/stores/3c1fd23.tar.xz \
	tests/stores/4ca3018.json tests/stores/4ca3018.tar.xz \
	tests/stores/f84bff7.json tests/stores/f84bff7.tar.xz \
	tests/stores/e0b1e54.json tests/stores/e0b1e54.tar.xz \
	tests/stores/72a983d.json tests/stores/72a983d.tar.xz \
	tests/stores/e70b272.json tests/stores/e70b272.tar.xz \
	tests/stores/bd41f70.json tests/stores/bd41f70.tar.xz \
	tests/stores/363a6d0.json tests/stores/363a6d0.tar.xz \
	tests/stores/26d3823.json tests/stores/26d3823.tar.xz \
	tests/stores/82668a1.json tests/stores/82668a1.tar.xz \
	tests/stores/c52849a.json tests/stores/c52849a.tar.xz \
	tests/stores/5074432.json tests/stores/5074432.tar.xz \
	tests/stores/ff6a0d4.json tests/stores/ff6a0d4.tar.xz \
	tests/stores/ca2b0ae.json tests/stores/ca2b0ae.tar.xz \
	tests/stores/7c7a4a8.json tests/stores/7c7a4a8.tar.xz \
	tests/stores/f0486f0.json tests/stores/f0486f0.tar.xz \
	tests/stores/059cfdb.json tests/stores/059cfdb.tar.xz
EXTRA_DIST += tests/stores/make_states.py $(srcdir)/tests/stores/states/*.tar.xz
