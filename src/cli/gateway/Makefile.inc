# SPDX-License-Identifier: MIT
libcli_a_SOURCES += \
	src/cli/gateway/gateway_address.c src/cli/gateway/gateway_address.h \
	src/cli/gateway/gateway_certificate.c src/cli/gateway/gateway_certificate.h \
	src/cli/gateway/gateway_facts.c src/cli/gateway/gateway_facts.h \
	src/cli/gateway/gateway_link.c src/cli/gateway/gateway_link.h \
	src/cli/gateway/gateway_link_status.c src/cli/gateway/gateway_link_status.h \
	src/cli/gateway/gateway_list.c src/cli/gateway/gateway_list.h \
	src/cli/gateway/gateway_login.c src/cli/gateway/gateway_login.h \
	src/cli/gateway/gateway_password.c src/cli/gateway/gateway_password.h \
	src/cli/gateway/gateway_rule.c src/cli/gateway/gateway_rule.h \
	src/cli/gateway/gateway_self_signed.c src/cli/gateway/gateway_self_signed.h \
	src/cli/gateway/gateway_status.c src/cli/gateway/gateway_status.h \
	src/cli/gateway/gateway_switch.c src/cli/gateway/gateway_switch.h \
	src/cli/gateway/web_password.c src/cli/gateway/web_password.h \
	src/cli/gateway/web_state.c src/cli/gateway/web_state.h
