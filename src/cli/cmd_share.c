// SPDX-License-Identifier: MIT
/* cmd_share.c - the commands that create a folder, invite to one and join one */
#include "base/text.h"
#include "base/values.h"
#include "cli/client/client.h"
#include "cli/client/locate.h"
#include "cli/client/peek.h"
#include "cli/families.h"
#include "cli/members/create/create.h"
#include "cli/members/invite/invitations.h"
#include "cli/members/invite/invite.h"
#include "cli/members/invite/until.h"
#include "cli/members/join/join.h"
#include "cli/members/join/join_input.h"
#include "cli/members/offering.h"
#include "cli/members/paper/paper_folders.h"
#include "cli/members/paper/recovery_offer.h"
#include "cli/members/share/guest_release.h"
#include "cli/members/share/share.h"
#include "cli/members/sudo_guard.h"
#include "cli/status/show_guests.h"
#include "cli/term/confirm.h"
#include "cli/term/output.h"
#include "os/field.h"

#define MOVE_HELP                                                                                  \
	"With --adopt, remove each original once its copy is verified and safely stored. This "    \
	"needs little free space."
#define KEEP_HELP "Keep a full copy of the folder on this computer"
#define ON_DEMAND_HELP "Store only the files that are used on this computer"
#define STORE_HELP "Put the folder's data into DIR, for example on a larger disk"
#define OWN_MISUSE "--own needs a code, --print or --out, and no --role or --uses"
#define BOTH_CHOICES "--keep and --on-demand cannot be combined"

static enum setup_choice choice_of(const struct call *call)
{
	if (command_flag(call, "keep"))
		return SETUP_KEEP;
	return command_flag(call, "on-demand") ? SETUP_ON_DEMAND : SETUP_UNDECIDED;
}

/* Return whose the computers of an offer are.  The least trusted one counts. */
static enum share_recipient recipient_of_offer(const json_t *computers)
{
	enum share_recipient recipient = SHARE_TO_OWN;

	for (size_t i = 0; i < json_array_size(computers); i++) {
		const json_t *computer = json_array_get(computers, i);

		if (offering_is_trusted(computer))
			continue;
		if (field_flag(computer, "colleague"))
			return SHARE_TO_OTHER;
		recipient = SHARE_TO_UNKNOWN;
	}
	return recipient;
}

/* Return a new array of the computers that are trusted, or of the others. */
static json_t *select_trusted(const json_t *computers, bool is_trusted)
{
	json_t *selected = json_array();

	for (size_t i = 0; i < json_array_size(computers); i++)
		if (offering_is_trusted(json_array_get(computers, i)) == is_trusted)
			(void)json_array_append(selected, json_array_get(computers, i));
	return selected;
}

static enum exits settle_offer(struct share_request *share, const json_t *computers)
{
	const enum share_recipient known = recipient_of_offer(computers);
	const json_t *only = json_array_size(computers) == 1 ? json_array_get(computers, 0) : NULL;
	char name[MEMBER_NAME_MAX + 3];

	(void)snprintf(name, sizeof(name), "\"%s\"", field_text(only, "name"));
	share->recipient = known;
	share->names_person = known == SHARE_TO_OTHER;
	if (!share->terms.role && only && field_is(only, "role", "reader"))
		share->terms.role = "reader";
	const enum exits x = share_settle(share, only ? name : "each of them");

	if (x)
		return x;
	const bool has_said_no = known == SHARE_TO_UNKNOWN && share->recipient == SHARE_TO_OTHER;

	if (only && has_said_no)
		offering_note_member(field_text(only, "device"), false);
	return EXIT_DONE;
}

/* Make the offers of "create --to".  Adopted files can have secrets, as those of any folder. */
static enum exits offer_created(const char *name, const json_t *computers)
{
	json_auto_t *folders = json_pack("[s]", name), *own = select_trusted(computers, true);
	json_auto_t *others = select_trusted(computers, false);
	struct share_request share = {.folders = folders, .can_ask = confirm_is_typed()};
	enum exits x = settle_offer(&share, computers);

	/* The user's own computers get the original, even if the others get less or nothing. */
	const bool is_withheld = x || json_array_size(share.guests);

	if (is_withheld && json_array_size(own) && offering_send(name, own))
		x = EXIT_PARTLY;
	if (x)
		output_warn("to share it, run: peerfs invite %s --to DEVICE", output_quote(name));
	else
		x = offering_send_all(folders, is_withheld ? others : computers);
	share_conclude(&share);
	return x;
}

static enum exits run_create(const struct call *call)
{
	const char *first = call->args[0];
	const bool is_dir = call->count == 1 && (first[0] == '.' || strchr(first, '/'));
	const struct invite_join given = {.name = is_dir ? NULL : first,
					  .dir = is_dir ? first : command_arg(call, 1),
					  .store = command_value(call, "store"),
					  .choice = choice_of(call),
					  .adopt = command_flag(call, "adopt"),
					  .move = command_flag(call, "move"),
					  .paper = command_flag(call, "paper"),
					  .no_paper = command_flag(call, "no-paper"),
					  .like = command_value(call, "like"),
					  .offer_to = command_value(call, "to"),
					  .offer = offer_created};

	if (!given.dir && (given.adopt || !first[0] || !confirm_is_typed()))
		return command_misuse(call->command, "missing argument DIR");
	if (given.move && !given.adopt)
		return command_misuse(call->command, "--move needs --adopt");
	if (command_flag(call, "keep") && command_flag(call, "on-demand"))
		return command_misuse(call->command, BOTH_CHOICES);
	if (given.paper && given.no_paper)
		return command_misuse(call->command, "--paper cannot be combined with --no-paper");
	if (given.like && (given.offer_to || given.paper))
		return command_misuse(call->command,
				      "--like cannot be combined with --to or --paper");
	return create_run(&given);
}

static bool manages_invitations(const struct call *call)
{
	return command_flag(call, "list") || command_flag(call, "revoke") ||
	       command_flag(call, "cancel");
}

static enum exits manage_invitations(const struct call *call, const json_t *folders)
{
	const char *id = command_value(call, "cancel");
	const bool lists = command_flag(call, "list");

	if (lists + (id != NULL) + command_flag(call, "revoke") + command_flag(call, "for") > 1)
		return command_misuse(call->command,
				      "--list, --cancel, --revoke and --for cannot be combined");
	if (command_flag(call, "until"))
		return command_misuse(call->command, "--until needs a new invitation");
	return lists ? invitations_list(folders) : invitations_cancel(folders, id);
}

/* Return true unless an option selects another job than showing a code. */
static bool shows_code(const struct call *call)
{
	static const char *const others[] = {"print",  "out",    "qr", "list",
					     "cancel", "revoke", "to"};

	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (command_flag(call, others[i]))
			return false;
	return true;
}

/* A QR code holds only the invitation itself. */
static bool prints_text(const struct call *call)
{
	return (command_flag(call, "print") || command_flag(call, "out")) &&
	       !command_flag(call, "qr");
}

/* --all includes the user's private folders, so ask before another person gets them. */
static enum exits confirm_all(const struct call *call, json_t *folders, const char *recipient)
{
	if (!command_flag(call, "all") || !confirm_is_typed())
		return EXIT_DONE;
	return invite_confirm_each(folders, recipient);
}

static enum exits offer(const struct call *call, struct share_request *share, int64_t until_ms)
{
	json_t *folders = share->folders;
	json_auto_t *computers = json_array();
	const char *to = command_value(call, "to");
	enum exits x = offering_find(to, command_value(call, "role"), computers);

	if (!x && !offering_are_own(computers))
		x = confirm_all(call, folders, to);
	if (!x)
		x = settle_offer(share, computers);
	if (x)
		return x;
	for (size_t i = 0; i < json_array_size(computers); i++) {
		field_set_signed(json_array_get(computers, i), "until_ms", until_ms);
		field_set_flag(json_array_get(computers, i), "unlimited",
			       (command_flag(call, "until") || json_array_size(share->guests)) &&
				       !until_ms);
	}
	x = offering_send_all(folders, computers);
	if (!x)
		until_announce(folders, until_ms);
	return x;
}

/* Return an option that makes no sense beside --to, or NULL. */
static const char *find_conflict_with_offer(const struct call *call)
{
	static const char *const others[] = {"print",  "out", "qr",   "list",   "cancel",
					     "revoke", "for", "uses", "expires"};

	for (size_t i = 0; command_flag(call, "to") && i < ARRAY_LEN(others); i++)
		if (command_flag(call, others[i]))
			return others[i];
	return NULL;
}

static enum share_recipient recipient_of_invitation(const struct inviting *i)
{
	if (i->owner == OWN_YES || (i->role && strcmp(i->role, role_text(ROLE_HELPER)) == 0))
		return SHARE_TO_OWN;
	if (i->owner == OWN_NO || i->person || i->uses)
		return SHARE_TO_OTHER;
	return SHARE_TO_UNKNOWN;
}

/* Settle a code or a printed invitation.  A pairing does not ask again whose computer it is. */
static enum exits settle_invitation(struct share_request *share, struct inviting *i)
{
	const enum share_recipient known = recipient_of_invitation(i);

	share->recipient = known;
	share->names_person = i->person != NULL;
	const enum exits x = share_settle(share, "it");
	const bool was_asked = share->recipient != known;

	if (share->recipient == SHARE_TO_OWN && was_asked && i->owner == OWN_ASK)
		i->owner = OWN_YES;
	else if (share->recipient != SHARE_TO_OWN && (was_asked || json_array_size(share->guests)))
		i->owner = OWN_NO;
	return x;
}

static enum exits print_invitation(const struct call *call, struct share_request *share,
				   struct inviting *i)
{
	enum exits x = invite_check(i, true);

	if (x)
		return x;
	if (i->owner == OWN_ASK)
		i->owner = invite_ask_for_owner(false);
	if (i->person || i->owner == OWN_NO)
		x = confirm_all(call, i->folders, i->person ? i->person : "it");
	if (!x)
		x = settle_invitation(share, i);
	return x ? x : invite_issue(i);
}

static enum exits invite(const struct call *call, struct share_request *share,
			 enum own_verdict owner, int64_t until_ms)
{
	json_t *folders = share->folders;
	const bool names_none = !call->count && !command_flag(call, "all");
	const size_t count = json_array_size(folders);
	struct inviting i = {.folders = folders,
			     .until_ms = until_ms,
			     .is_all = command_flag(call, "all"),
			     .is_unnamed = names_none && count > 1 && owner == OWN_YES,
			     .is_implied = names_none && count == 1,
			     .owner = owner,
			     .role = command_value(call, "role"),
			     .expires = command_value(call, "expires"),
			     .uses = command_value(call, "uses"),
			     .person = command_value(call, "for"),
			     .out = command_value(call, "out"),
			     .qr = command_flag(call, "qr")};
	const bool print = command_flag(call, "print");

	if (manages_invitations(call))
		return manage_invitations(call, folders);
	if (command_flag(call, "to"))
		return offer(call, share, until_ms);
	if (print && i.out)
		return command_misuse(call->command, "--print and --out cannot be combined");
	if (print || i.out || i.qr)
		return print_invitation(call, share, &i);
	if (i.expires || i.uses)
		return command_misuse(call->command,
				      "--expires and --uses need --print, --out or --qr");
	enum exits x = invite_check(&i, false);

	if (!x)
		x = settle_invitation(share, &i);
	return x ? x : invite_pair(&i);
}

/* Remove the folders of guests from an array of names.  Each is for one guest alone. */
static void remove_guest_folders(json_t *names)
{
	json_auto_t *status = locate_ask_daemon("status");
	const json_t *folders = json_object_get(status, "folders");

	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *folder = json_array_get(folders, i);

		for (size_t k = json_array_size(names); show_guests_is_hidden(folder) && k-- > 0;)
			if (json_equal(json_array_get(names, k), json_object_get(folder, "name")))
				(void)json_array_remove(names, k);
	}
}

static bool append_name(void *names, const struct located *folder)
{
	(void)json_array_append_new(names, json_string(folder->name));
	return false;
}

/* Several folders are selected without being named only for the user's own computer. */
static enum exits select_folders(const struct call *call, enum own_verdict *owner, json_t **ret)
{
	const bool all = command_flag(call, "all");
	json_auto_t *known = json_array();

	if (all && call->count)
		return command_misuse(call->command, "FOLDER and --all cannot be combined");
	if (all || call->count)
		return invite_select(call->args, call->count, ret);
	(void)locate_each(append_name, known);
	if (!manages_invitations(call))
		remove_guest_folders(known);
	if (json_array_size(known) == 1) {
		*ret = json_incref(known);
		return EXIT_DONE;
	}
	if (*owner == OWN_YES || command_flag(call, "list") || command_flag(call, "cancel"))
		return invite_select(NULL, 0, ret);
	if (!confirm_is_typed() || (!shows_code(call) && *owner != OWN_ASK))
		return command_misuse(call->command, "give either FOLDER or --all");
	return invite_ask_for_folders(shows_code(call), owner, ret);
}

static enum own_verdict decide_owner(const struct call *call)
{
	const char *role = command_value(call, "role");
	struct own_facts facts = {.door = shows_code(call) ? OWN_SHOWS_CODE : OWN_PRINTS,
				  .audience = audience_find(),
				  .has_option = command_flag(call, "own"),
				  .is_for_others =
					  command_flag(call, "for") || command_flag(call, "uses"),
				  .is_piped = !command_flag(call, "out") && audience_is_piped()};

	if (!shows_code(call) && !prints_text(call)) /* Nothing else could carry the answer. */
		return OWN_NOTHING;
	if (role &&
	    (!role_parse(role, &facts.role) || facts.role == ROLE_NONE)) /* Inviting fails. */
		return OWN_NOTHING;
	return own_question_decide(&facts).verdict;
}

static struct share_request make_request(const struct call *call, json_t *folders, int64_t until_ms)
{
	/* The next program of a pipe may be asking for a password on this terminal. */
	const bool is_piped = command_flag(call, "print") && audience_is_piped();
	struct share_request share = {
		.folders = folders,
		.typed = call->count ? call->typed : NULL,
		.can_ask = confirm_is_typed() && !is_piped,
		.terms = {command_value(call, "for"), command_value(call, "role"), until_ms}};

	if (command_flag(call, "guest"))
		share.option = SHARE_AS_GUEST;
	if (command_flag(call, "with-history"))
		share.option = SHARE_WITH_HISTORY;
	return share;
}

static enum exits run_release(const struct call *call)
{
	for (const struct command_option *o = call->command->options; o->name; o++)
		if (command_flag(call, o->name) &&
		    !text_is_one_of(bytes_text(o->name), "release for"))
			return command_misuse(call->command,
					      "--release and --%s cannot be combined", o->name);
	if (call->count)
		return command_misuse(call->command, "--release takes one PATH, and no FOLDER");
	return guest_release_run(command_value(call, "release"), command_value(call, "for"));
}

static enum exits run_invitation(const struct call *call)
{
	json_auto_t *folders = NULL;
	const bool is_own = command_flag(call, "own");
	enum own_verdict owner = decide_owner(call);
	int64_t until_ms;

	if (until_parse(command_value(call, "until"), &until_ms))
		return EXIT_USAGE;
	if (is_own && until_ms)
		return command_misuse(call->command, "--own and --until cannot be combined");
	if (until_ms) /* The user's own computers become admins, which have no date. */
		owner = OWN_NO;
	if (is_own && (command_flag(call, "role") || command_flag(call, "uses")))
		return command_misuse(call->command, OWN_MISUSE);
	if (is_own && !shows_code(call) && !prints_text(call))
		return command_misuse(call->command, OWN_MISUSE);
	if (find_conflict_with_offer(call))
		return command_misuse(call->command, "--to and --%s cannot be combined",
				      find_conflict_with_offer(call));
	if (command_flag(call, "current"))
		return client_fail(
			EXIT_USAGE,
			"nobody was invited: --current no longer makes a copy. For a guest "
			"whose changes cross both ways, use --guest. For a copy that does "
			"not sync, copy the files into a new directory, run \"peerfs create "
			"DIR --adopt\", and invite to that folder.");
	if (command_flag(call, "guest") && command_flag(call, "with-history"))
		return command_misuse(call->command,
				      "--guest and --with-history cannot be combined");
	json_auto_t *paper_before = peek_daemon("paper", NULL);
	const enum exits x = select_folders(call, &owner, &folders);

	if (!call->count && !manages_invitations(call))
		remove_guest_folders(folders);
	struct share_request share = make_request(call, folders, until_ms);
	const enum exits invited =
		x && x != EXIT_PARTLY ? x : invite(call, &share, owner, until_ms);

	const bool has_guests = json_array_size(share.guests) > 0;

	share_conclude(&share);
	if (!has_guests && (!invited || invited == EXIT_PARTLY))
		paper_folders_mention_shared(paper_before);
	if (!has_guests && !invited && !manages_invitations(call))
		recovery_offer_if_due(folders);
	return invited ? invited : x;
}

static enum exits run_invite(const struct call *call)
{
	return command_flag(call, "release") ? run_release(call) : run_invitation(call);
}

static bool is_for_helper(const char *key)
{
	struct invitation i;
	const bool is = !invitation_parse(key, &i) && i.role == ROLE_HELPER;

	explicit_bzero(&i, sizeof(i));
	return is;
}

static enum exits join(const struct call *call, const struct join_input *input)
{
	const struct invite_join j = {.key = input->key,
				      .dir = input->dir,
				      .name = command_value(call, "name"),
				      .store = command_value(call, "store"),
				      .at = command_value(call, "at"),
				      .inviter = input->sender[0] ? input->sender : NULL,
				      .hint = input->list.count ? input->list.at : NULL,
				      .is_claimed = input->list.is_marked_own,
				      .choice = choice_of(call),
				      .no_mount = command_flag(call, "no-mount"),
				      .wait = command_flag(call, "wait"),
				      .adopt = command_flag(call, "adopt"),
				      .move = command_flag(call, "move")};

	if (j.adopt && !j.dir)
		return command_misuse(call->command, "--adopt needs a directory");
	if (j.no_mount && j.dir)
		return command_misuse(call->command, "--no-mount takes no directory");
	if (j.move && !j.adopt)
		return command_misuse(call->command, "--move needs --adopt");
	if (!j.no_mount && !is_for_helper(j.key) && sudo_guard_check(j.dir))
		return EXIT_REFUSED;
	return input->list.count > 1 ? join_list(&j, &input->list) : join_run(&j);
}

static enum exits run_join(const struct call *call)
{
	static struct join_input input; /* too large for the stack */
	const char *offered = command_value(call, "offer");
	const char *declined = command_value(call, "decline");
	const bool has_input = call->count || offered || command_flag(call, "file");

	if (declined && has_input)
		return command_misuse(call->command, "--decline takes no invitation or directory");
	if (declined)
		return offering_decline(declined);
	if (command_flag(call, "adopt") && !call->count)
		return command_misuse(call->command, "--adopt needs a directory");
	if (command_flag(call, "keep") && command_flag(call, "on-demand"))
		return command_misuse(call->command, BOTH_CHOICES);
	enum exits x = offered ? join_input_read_offer(call, offered, &input)
			       : join_input_read(call, &input);

	if (!x)
		x = join(call, &input);
	explicit_bzero(&input, sizeof(input));
	return x;
}

static const struct command_option create_options[] = {
	{"adopt", NULL,
	 "Share the files that are already in DIR. The originals are kept in DIR.before-peerfs."},
	{"move", NULL, MOVE_HELP},
	{"keep", NULL, KEEP_HELP},
	{"on-demand", NULL, ON_DEMAND_HELP},
	{"store", "DIR", STORE_HELP},
	{"like", "FOLDER",
	 "Make it a folder for the team of FOLDER: the same people, roles, last days and owner"},
	{"to", "DEVICE,...|none",
	 "Invite these computers (default: on a terminal, your own computers)"},
	{"paper", NULL,
	 "Let your recovery paper cover it (the default on a terminal, if you have one)"},
	{"no-paper", NULL, "Do not let your recovery paper cover it, as for a team's folder"},
	{0},
};

static const struct command_option invite_options[] = {
	{"all", NULL, "Invite to every folder of which this computer is an admin"},
	{"own", NULL,
	 "It is your own computer: it gets your folders, and with a code it becomes an admin"},
	{"role", "reader|writer|admin|helper",
	 "What the new computer may do (default: writer, or admin if you answer that it is your "
	 "own). A helper stores everything and can read nothing."},
	{"to", "DEVICE",
	 "Invite a computer that shares another folder. It accepts without a code."},
	{"print", NULL,
	 "Print an invitation instead of showing a code. Anybody who has it can "
	 "join without confirmation, so keep it secret."},
	{"out", "FILE", "Write the invitation to a new file"},
	{"qr", NULL, "Also show the invitation as a QR code"},
	{"uses", "N", "How many computers may use the invitation (default: 1)"},
	{"expires", "DURATION", "How long the invitation is valid (default: 24h)"},
	{"until", "DATE", "The last day of the new computer's access, such as 2027-03-31 or 2w"},
	{"for", "NAME", "Label the computers that join as this person's"},
	{"guest", NULL,
	 "Share only the current files, with a guest. Changes cross while this computer is on."},
	{"with-history", NULL,
	 "Share the whole folder, with its deleted files and earlier versions"},
	{"release", "PATH",
	 "Let a path that is ignored, or stays on its side, cross to and from the guest that --for "
	 "names"},
	{"current", NULL, "No longer accepted; see --guest"},
	{"list", NULL, "List the open invitations of all admins"},
	{"cancel", "ID", "Cancel one of them"},
	{"revoke", NULL, "Cancel all of them"},
	{0},
};

static const struct command_option join_options[] = {
	{"file", "FILE", "Read the invitation from FILE, or from standard input for -"},
	{"offer", "ID|NAME", "Accept an invitation that was sent to this computer"},
	{"decline", "ID|NAME", "Decline an invitation that was sent to this computer"},
	{"name", "NAME", "Give the folder another name on this computer"},
	{"at", "HOST[:PORT]",
	 "The address of the inviting computer or of a helper, if neither is found"},
	{"no-mount", NULL,
	 "Do not mount the folder. This is the default without DIR if FUSE is unavailable."},
	{"wait", NULL,
	 "If the inviting computer does not answer, wait until the invitation expires"},
	{"adopt", NULL,
	 "Add the files that are already in DIR to the folder. The originals are kept in "
	 "DIR.before-peerfs."},
	{"move", NULL, MOVE_HELP},
	{"keep", NULL, KEEP_HELP},
	{"on-demand", NULL, ON_DEMAND_HELP},
	{"store", "DIR", STORE_HELP},
	{0},
};

const struct command cmd_share_commands[] = {
	{
		.name = "create",
		.arguments = "NAME|DIR [DIR]",
		.usage = "[NAME] DIR [OPTIONS]",
		.summary = "Create a folder and mount it",
		.details = "On a terminal, create shows its plan, which adopts the files in DIR, "
			   "and asks once. To "
			   "continue an adoption that was interrupted, run the same command again.",
		.example = "peerfs create ~/Music\n"
			   "peerfs create ~/footage --like team\n"
			   "peerfs create docs ~/Documents --adopt --keep",
		.options = create_options,
		.run = run_create,
	},
	{
		.name = "invite",
		.arguments = "[FOLDER...]",
		.summary = "Let another computer join a folder",
		.details = "Shows a short code, waits for a computer to enter it, and asks before "
			   "admitting that computer. One code can cover several folders. On "
			   "another network or a VPN, add --at HOST to join, or use a printed "
			   "invitation. If both computers are behind routers, print one, and run "
			   "\"peerfs config set device.dht yes\" on both. That is experimental, "
			   "and uses the BitTorrent DHT, which some workplaces forbid. Or first "
			   "add a server with a public address: run \"peerfs peers add SERVER\" "
			   "here, and let the server join as a helper.",
		.example = "peerfs invite docs\n"
			   "peerfs invite ~/projects/shop\n"
			   "peerfs invite --all\n"
			   "peerfs invite pics --to nas\n"
			   "peerfs invite docs --print --role reader --expires 1w",
		.options = invite_options,
		.run = run_invite,
	},
	{
		.name = "join",
		.arguments = "[CODE|INVITATION] [DIR]",
		.summary = "Join a folder and mount it",
		.details = "Without arguments, join takes a waiting invitation, or else asks for "
			   "the code. On a terminal, it shows its plan and asks once. DIR defaults "
			   "to the inviter's name for the directory or, in a script, to the "
			   "folder's name. With several folders, each gets a directory in DIR, and "
			   "one in that of --store.",
		.example = "peerfs join 7-apple-zebra ~/Documents\n"
			   "peerfs join --file invitation.txt ~/Documents",
		.options = join_options,
		.checks_count = true,
		.run = run_join,
	},
	{0},
};
