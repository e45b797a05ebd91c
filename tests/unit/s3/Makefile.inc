# SPDX-License-Identifier: MIT
UNIT_TESTS += \
	tests/unit/s3/test_s3_route \
	tests/unit/s3/test_s3_client \
	tests/unit/s3/test_sigv4 \
	tests/unit/s3/test_xml

tests_unit_s3_test_s3_route_LDADD = $(S3_LIBS) $(CMOCKA_LIBS)
tests_unit_s3_test_s3_client_LDADD = $(S3_LIBS) $(CMOCKA_LIBS)
tests_unit_s3_test_sigv4_LDADD = $(S3_LIBS) $(CMOCKA_LIBS)
tests_unit_s3_test_xml_LDADD = $(S3_LIBS) $(CMOCKA_LIBS)
