// SPDX-License-Identifier: MIT
/* test_no_space.c - a folder that does not fit gives one message, with the remedies that apply */
#include "base/bytes.h"
#include "cli/status/diagnose.h"
#include "cli/status/digest.h"
#include "cli/status/wording.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define KEEPER(name, more)                                                                         \
	"{'name':'" name "','device':'" name "','keeper':true,'connected':true" more "}"
#define FULL_NAS KEEPER("nas", ",'store_problem':'full'")
#define MEMBERS(list) "'other_members':[" list "]"
#define SUM "'files':2,'bytes':1000"
#define SAFETY(facts) ",'safety':{'whole':true,'counted':true," facts "}"
#define ONLY_HERE SAFETY("'unkept':{'kept_here':{" SUM "}}")
#define ONLY_ON_DESK SAFETY("'copies':1,'only_on':[{'name':'desk','device':'desk'," SUM "}]")
#define STOPPED ",'keeps':true,'keepers':1,'no_room':true,'streaming':'keep_free'"
#define ERASABLE(facts) ",'erasable':[{'folder':'old films'," facts "}]"
#define AWAY "{'name':'laptop','device':'laptop','why':'absent','admin':'nas'}"
#define IF_ERASED(facts) ",'retained_if_erased':{" facts ",'members':[" AWAY "]}"
#define FULL_HERE MEMBERS(KEEPER("desk", "")) STOPPED ONLY_ON_DESK
#define HERE_COMMANDS                                                                              \
	"peerfs status --verbose films;peerfs store move films DIR;"                               \
	"peerfs config set folder.films.keep_free SIZE;peerfs keep films none;"
/* On the other device, "films" may be the name of somebody else's folder. */
#define THERE_COMMANDS "peerfs status;peerfs store move films DIR;"
#define HISTORY(held) ",'space':{'total':1000,'history':900,'retained':{" held "}}"
#define COSTLIEST ",'space':{'costliest':[{'path':'run/last.pt'},{'path':'raw cut.mov'}]}"
#define COSTLIEST_TEXT "the most space: run/last.pt, 'raw cut.mov'."
#define LOW_CACHE MEMBERS(KEEPER("desk", "")) ",'keepers':1,'no_room':true" SAFETY("'copies':2")
#define LOW_COMMANDS "peerfs config set folder.films.keep_free SIZE;peerfs store move films DIR;"

static const struct {
	const char *facts, *outline;
	const char *text; /* a part of the first message, or of the label of one of its fixes */
	const char *commands;
} cases[] = {
	{MEMBERS(FULL_NAS) ",'keeps':true" ONLY_HERE, "keeper_full warning;",
	 "nas is full, and the folder does not fit: 2 files (1000 bytes) have no second "
	 "copy",
	 THERE_COMMANDS},
	{MEMBERS(FULL_NAS) SAFETY("'unkept':{'this_device_only':{" SUM "}}")
		 ERASABLE("'device':'nas','bytes':500"),
	 "keeper_full warning;", "in old films may take much of its space", THERE_COMMANDS},
	{MEMBERS(FULL_NAS) ",'keeps':true" ONLY_HERE ERASABLE(
		 "'device':'nas','bytes':500,'held':500"),
	 "keeper_full warning;", "in old films may take much of its space", THERE_COMMANDS},
	{MEMBERS(FULL_NAS) ",'keeps':true" ONLY_HERE ERASABLE("'device':'nas','bytes':499"),
	 "keeper_full warning;", "Free some space there", THERE_COMMANDS},
	{MEMBERS(FULL_NAS) SAFETY("'unkept':{'unconfirmed':{" SUM "}}"),
	 "keeper_full warning;no_keeper warning;", "nas is full, and has stopped copying",
	 THERE_COMMANDS},
	{MEMBERS(FULL_NAS "," KEEPER("desk", "")) ",'keeps':true" SAFETY("'copies':1"),
	 "keeper_full note;", "nas is full, and has stopped copying", "peerfs status;"},
	{MEMBERS(KEEPER("desk", "")) STOPPED ONLY_ON_DESK, "not_copying error;",
	 "The folder does not fit: 2 files", HERE_COMMANDS},
	{MEMBERS(KEEPER("desk", "")) STOPPED ONLY_ON_DESK ERASABLE("'bytes':900,'held':800"),
	 "not_copying error;", "no second copy", HERE_COMMANDS "peerfs gc 'old films' --force;"},
	{MEMBERS(KEEPER("desk", "")) STOPPED ONLY_ON_DESK ERASABLE("'bytes':900,'held_recent':450"),
	 "not_copying error;", "To erase about 450 bytes of",
	 HERE_COMMANDS "peerfs gc 'old films' --older-than 0;"},
	{MEMBERS(KEEPER("desk", ""))
		 STOPPED ONLY_ON_DESK ERASABLE("'bytes':900,'held':51,'held_recent':400"),
	 "not_copying error;", "replacements may have no second copy",
	 HERE_COMMANDS "peerfs gc 'old films' --older-than 0 --force;"},
	{MEMBERS(KEEPER("desk", "")) ",'keepers':1,'disk_full':true" SAFETY("'copies':2")
		 HISTORY("'held_recent':900"),
	 "disk_full error;", "replacements may have no second copy",
	 "peerfs evict PATH;df -h '';peerfs store move films DIR;"
	 "peerfs gc films --older-than 0 --force;"},
	{FULL_HERE ERASABLE("'bytes':900,'held':800,'has_last_readable':true"),
	 "not_copying error;", "last readable versions",
	 HERE_COMMANDS "peerfs restore --unreadable 'old films';"},
	{FULL_HERE ERASABLE("'bytes':900,'held_recent':100,'has_last_readable':true"),
	 "not_copying error;", "about 800 bytes",
	 HERE_COMMANDS "peerfs gc 'old films' --older-than 0;"},
	{LOW_CACHE HISTORY("'held_recent':900,'has_last_readable':true"), "low_space warning;",
	 "last readable versions", LOW_COMMANDS "peerfs restore --unreadable films;"},
	{MEMBERS(KEEPER("desk", ""))
		 SAFETY("'copies':2") ",'space':{'retained':{'has_last_readable':true},"
				      "'undelivered':[{'name':'desk','overdue':true}]}",
	 "undelivered note;", "last readable versions",
	 "peerfs restore /m --at 1970-01-01T00:00:00.000Z --to \"$(mktemp -d)\";"
	 "peerfs restore --unreadable films;"},
	{FULL_HERE ERASABLE("'bytes':900" IF_ERASED("'unacknowledged':900")), "not_copying error;",
	 "cannot be erased until laptop connects", HERE_COMMANDS},
	{FULL_HERE ERASABLE("'bytes':900,'held_recent':900" IF_ERASED("'last_deletions':900")),
	 "not_copying error;", "cannot be erased until laptop connects", HERE_COMMANDS},
	{FULL_HERE ERASABLE("'bytes':900" IF_ERASED("'unacknowledged':200,'conflicts':100")),
	 "not_copying error;", "about 600 bytes",
	 HERE_COMMANDS "peerfs gc 'old films' --older-than 0;"},
	{FULL_HERE ERASABLE("'bytes':900" IF_ERASED("'mass_changes':900")), "not_copying error;",
	 "stopped copying", HERE_COMMANDS},
	{MEMBERS(KEEPER("desk", "") "," AWAY) STOPPED ONLY_ON_DESK ERASABLE("'bytes':900"),
	 "not_copying error;", "before an absent computer was last connected",
	 HERE_COMMANDS "peerfs gc 'old films' --older-than 0;"},
	{MEMBERS(KEEPER("desk", ""))
		 SAFETY("'copies':2") ",'space':{'thinned_early':{'file_count':1,'files':[]}}",
	 "thinned_early note;", "has erased old versions;", "peerfs status --verbose films;"},
	{MEMBERS(KEEPER("desk", "")) ",'working_set_no_space':2" SAFETY("'copies':2"),
	 "cache_full note;", "the current contents of 2 recently used files do not fit",
	 "peerfs du films;"},
	{LOW_CACHE, "low_space warning;", "no free space beyond keep_free", LOW_COMMANDS},
	{LOW_CACHE COSTLIEST, "low_space warning;", COSTLIEST_TEXT, LOW_COMMANDS},
	{FULL_HERE COSTLIEST, "not_copying error;", COSTLIEST_TEXT, HERE_COMMANDS},
	{MEMBERS(KEEPER("desk", "")) ",'keepers':1,'disk_full':true" SAFETY("'copies':2") COSTLIEST,
	 "disk_full error;", COSTLIEST_TEXT,
	 "peerfs evict PATH;df -h '';peerfs store move films DIR;"
	 "peerfs gc films --older-than 0;"},
	{LOW_CACHE HISTORY(""), "low_space warning;", "To erase removed files",
	 LOW_COMMANDS "peerfs gc films --older-than 0;"},
	{MEMBERS("") STOPPED ",'keepers':0", "not_copying error;", "stopped copying",
	 "peerfs status --verbose films;peerfs store move films DIR;"
	 "peerfs config set folder.films.keep_free SIZE;"},
	{MEMBERS(KEEPER("desk", "")) STOPPED ONLY_ON_DESK, "not_copying error;",
	 "If one full copy is enough", HERE_COMMANDS},
	{MEMBERS(KEEPER("desk", "")) STOPPED ",'keepers':2" ONLY_ON_DESK, "not_copying error;",
	 "If other computers keep the files", HERE_COMMANDS},
	{MEMBERS(KEEPER("desk", "")) STOPPED ",'outgrown':true" SAFETY("'copies':2"),
	 "outgrown note;", "no longer fits on this computer", "peerfs keep films none;"},
};

/* Diagnose a folder.  Its facts are JSON with single quotes. */
static json_t *folder_of(const char *name, const char *facts)
{
	char text[1024];

	(void)snprintf(text, sizeof(text),
		       "{'name':'%s','role':'admin','mount':'/m','members':3,'connected':1,%s}",
		       name, facts);
	for (char *at = text; (at = strchr(at, '\''));)
		*at = '"';
	json_t *folder = json_loads(text, 0, NULL);

	assert_non_null(folder);
	diagnose_folder(folder, json_object_get(folder, "other_members"));
	return folder;
}

static void each_case_has_its_messages(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *status =
			json_pack("{s:[o]}", "folders", folder_of("films", cases[i].facts));
		json_auto_t *messages = digest_of_status(status);
		json_auto_t *outline = json_string(""), *commands = json_string("");
		const json_t *first = json_array_get(messages, 0);
		json_auto_t *words = json_sprintf("%s;%s", field_text(first, "text"),
						  field_text(first, "detail"));
		const json_t *fixes = json_object_get(first, "fixes");

		for (size_t k = 0; k < json_array_size(messages); k++)
			wording_append(outline, "%s %s;",
				       field_text(json_array_get(messages, k), "id"),
				       field_text(json_array_get(messages, k), "severity"));
		for (size_t k = 0; k < json_array_size(fixes); k++) {
			wording_append(commands, "%s;",
				       field_text(json_array_get(fixes, k), "command"));
			wording_append(words, ";%s", field_text(json_array_get(fixes, k), "text"));
		}
		assert_string_equal(json_string_value(outline), cases[i].outline);
		assert_string_equal(json_string_value(commands), cases[i].commands);
		if (!strstr(json_string_value(words), cases[i].text))
			fail_msg("case %zu: %s", i, json_string_value(words));
	}
}

static void two_folders_on_one_keeper_give_one_message(void **state)
{
	json_auto_t *status = json_pack("{s:[o, o]}", "folders", folder_of("films", cases[0].facts),
					folder_of("music", cases[0].facts));
	json_auto_t *messages = digest_of_status(status);

	(void)state;
	assert_int_equal(json_array_size(messages), 1);
	assert_string_equal(field_text(json_array_get(messages, 0), "text"),
			    "4 files (1.9 KiB) are without a second copy, because nas is full");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_case_has_its_messages),
		cmocka_unit_test(two_folders_on_one_keeper_give_one_message),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
