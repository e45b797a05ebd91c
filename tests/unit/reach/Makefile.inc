# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/reach/test_mailboxes \
	tests/unit/reach/test_rendezvous \
	tests/unit/reach/test_search
if REACH
UNIT_TESTS += tests/unit/reach/test_tunnel
endif

tests_unit_reach_test_mailboxes_LDADD = $(REACH_LIBS) $(CMOCKA_LIBS)
tests_unit_reach_test_rendezvous_CPPFLAGS = $(VECTORS_CPPFLAGS)
tests_unit_reach_test_rendezvous_LDADD = $(REACH_LIBS) $(CMOCKA_LIBS)
tests_unit_reach_test_search_LDADD = $(REACH_LIBS) $(CMOCKA_LIBS)
tests_unit_reach_test_tunnel_LDADD = $(REACH_LIBS) $(NGTCP2_LIBS) $(GNUTLS_LIBS) $(CMOCKA_LIBS)
