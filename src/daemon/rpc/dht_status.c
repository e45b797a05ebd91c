// SPDX-License-Identifier: MIT
/* dht_status.c - see dht_status.h */
#include "daemon/rpc/dht_status.h"
#include "folder/loop/loop_reach.h"
#include "os/field.h"
#include <arpa/inet.h>

static const char *state_text(const struct loop_reach_self *self)
{
	static const char *const programs[] = {[REACH_PROGRAM_OFF] = "off",
					       [REACH_PROGRAM_ABSENT] = "no_program",
					       [REACH_PROGRAM_INCOMPATIBLE] = "other_version"};
	static const char *const states[] = {
		[REACH_DHT_IDLE] = "idle",         [REACH_DHT_STARTING] = "starting",
		[REACH_DHT_ONLINE] = "online",     [REACH_DHT_NO_NETWORK] = "no_network",
		[REACH_DHT_NO_NAMES] = "no_names", [REACH_DHT_UDP_BLOCKED] = "udp_blocked"};

	if (self->program != REACH_PROGRAM_RUNNING)
		return programs[self->program];
	assert((size_t)self->report.dht < ARRAY_LEN(states));
	return states[self->report.dht];
}

static json_t *describe_test(const struct reach_self *report)
{
	static const char *const steps[] = {
		[REACH_TEST_NONE] = "none",       [REACH_TEST_CONTACT] = "contact",
		[REACH_TEST_ADDRESS] = "address", [REACH_TEST_WRITE] = "write",
		[REACH_TEST_READ] = "read",       [REACH_TEST_PASSED] = "passed"};

	assert((size_t)report->test_step < ARRAY_LEN(steps));
	return json_pack("{s:I, s:s, s:b}", "id", (json_int_t)report->test_id, "step",
			 steps[report->test_step], "failed", report->has_test_failed);
}

json_t *dht_status_of_device(struct loop *l)
{
	static const char *const nats[] = {[REACH_NAT_UNKNOWN] = "unknown",
					   [REACH_NAT_STABLE] = "stable",
					   [REACH_NAT_SYMMETRIC] = "symmetric"};
	const struct loop_reach_self self = loop_reach_self(l);
	const uint8_t *ipv4 = self.report.outside.ip + 12;
	char address[INET_ADDRSTRLEN] = "";

	assert((size_t)self.report.nat < ARRAY_LEN(nats));
	if (ipv4[0])
		(void)inet_ntop(AF_INET, ipv4, address, sizeof(address));
	return json_pack("{s:s, s:s, s:s, s:b, s:b, s:b, s:o}", "state", state_text(&self), "nat",
			 nats[self.report.nat], "address", address, "ipv6", self.report.has_ipv6,
			 "wrong_clock", self.report.is_clock_wrong, "confined",
			 self.report.is_confined, "test", describe_test(&self.report));
}

void dht_status_add_member(struct loop *l, const struct device_id *device, bool is_connected,
			   json_t *member)
{
	static const char *const consents[] = {[REACH_CONSENT_UNKNOWN] = "unknown",
					       [REACH_CONSENT_YES] = "yes",
					       [REACH_CONSENT_NO] = "no"};
	static const char *const causes[] = {[REACH_CAUSE_NONE] = "none",
					     [REACH_CAUSE_SEARCHING] = "searching",
					     [REACH_CAUSE_THIS_DEVICE] = "this_device",
					     [REACH_CAUSE_DECLINED] = "declined",
					     [REACH_CAUSE_UNDECIDED] = "undecided",
					     [REACH_CAUSE_DECLINED_HERE] = "declined_here",
					     [REACH_CAUSE_NO_ANSWER] = "no_answer",
					     [REACH_CAUSE_NO_PATH] = "no_path",
					     [REACH_CAUSE_BOTH_SYMMETRIC] = "both_symmetric",
					     [REACH_CAUSE_WRONG_CLOCK] = "wrong_clock"};
	const struct loop_reach_member m = loop_reach_member(l, device);
	const bool is_running = loop_reach_self(l).program == REACH_PROGRAM_RUNNING;
	const enum reach_target_state unreported = is_running ? REACH_SEARCHING : REACH_NO_DHT;
	const enum reach_cause cause = reach_rule_explain(
		m.verdict, m.progress.is_known ? m.progress.state : unreported, m.consent.ours);
	const bool is_absent = m.is_absent || !is_connected;

	field_set_text(member, "dht", consents[m.consent.theirs]);
	field_set_text(member, "search", causes[is_absent ? cause : REACH_CAUSE_NONE]);
}
