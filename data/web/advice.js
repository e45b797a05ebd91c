// SPDX-License-Identifier: MIT
// Messages are written for a terminal. Where one advises a command that has a button in a fixed
// form, name the button instead, and say who has it if this user does not. Any other sentence stays as
// it is. Only the wording changes: the text of a message never triggers an action.

import { capital } from "./format.js";

const IN_SETTINGS = "in the folder's settings";
const UNDER_GUESTS = "under “Guests” in the overview";
// The first row that matches a command's arguments applies. A command with an option has a button
// only if a row names that option.
const CONTROLS = [
  [/^recovery --print --paper --replace$/, "choose “Replace my recovery paper” under “Computers”"],
  [/^recovery --print --paper$/, "see “Recovery” under “Computers”"],
  [/^recovery --print .*--replace\b/, "choose “Replace the owner key” in the overview"],
  [/^recovery --print --owner\b/, `choose “Print an owner key” ${IN_SETTINGS}`],
  [/^recovery --print [^-]\S*$/, `choose “Print a recovery key” ${IN_SETTINGS}`],
  [/^recovery --restore (DIR )?--at HOST$/, "choose “Join a folder”, then “Use a recovery paper instead”"],
  [/^recovery --trust\b/, "choose “Trust that recovery paper” in the overview"],
  [/^resolve\b/, "open “Conflicts”"],
  [/^invite \S+ --to \S+ --with-history$/, `choose “Make a member” ${UNDER_GUESTS}`],
  [/^invite \S+ --to \S+$/, "choose “Share a folder” under “Computers”"],
  [/^join --offer\b/, "choose “Accept” in the overview"],
  [/^keep .* all --helper \S+$/, "open that server under “Computers”, and choose “Keep a full copy”"],
  [/^leave \S+ --keep-files$/, `choose “Leave the folder” ${IN_SETTINGS}, and “Keep the files”`],
  [/ --/, undefined],
  [/^(status|accept|reject|mount|autostart on|daemon start)\b/, "see the overview"],
  [/^(devices|peers)\b(?! add| remove)/, "open “Computers”"],
  [/^conflicts\b/, "open “Conflicts”"],
  [/^changes$/, "open “Activity”"],
  [/^create\b/, "choose “Create a folder”"],
  [/^join\b/, "choose “Join a folder”"],
  [/^invite\b/, "choose “Add a computer”"],
  [/^revoke \S+ \S+$/, "choose “Stop sharing” or “Lost or stolen” under “Computers”"],
  [/^revoke\b/, "choose “Lost or stolen” under “Computers”"],
  [/^retire\b/, "choose “No longer used” under “Computers”"],
  [/^role\b/, "choose “Change role” under “Computers”"],
  [/^until\b/, "choose “End date” under “Computers”"],
  [/^label\b/, "choose “Name its person” under “Computers”"],
  [/^own id\/\S+ yes$/, "choose “It is mine” under “Computers”"],
  [/^own\b/, "open that computer under “Computers”"],
  [/^keep .* all$/, `choose “Keep a full copy” ${IN_SETTINGS}`],
  [/^keep .* none$/, `choose “Store on demand” ${IN_SETTINGS}`],
  [/^pause\b/, `choose “Pause” ${IN_SETTINGS}`],
  [/^resume\b/, `choose “Resume” ${IN_SETTINGS}`],
  [/^leave\b/, `choose “Leave the folder” ${IN_SETTINGS}`],
  [/^config \w+ folder\.\S+\.cache_size\b/, `choose “Cache size” ${IN_SETTINGS}`],
  [/^limit\b/, `choose “Rate limits” ${IN_SETTINGS}`],
  [/^config set device\.dht\b/, "use the switch “Away from home” under “Computers”"],
  [/^store move\b/, "choose “Move to a larger disk” in the overview"],
  [/^pin\b/, "choose “Always Keep Here” in its details"],
  [/^ignore apply\b/, "choose “Share it” in its details, or “Apply the ignore rules” in the overview"],
  [/^unpin\b/, "choose “Stop Keeping Here” in its details"],
  [/^evict\b/, "choose “Free Space” in its details"],
  [/^du\b/, "open the folder's “Space”"],
  [/^(holders|versions|restore)\b/, "open the details of a file"],
];
// These apply first if the command names a guest and the guest's folder.
const GUEST_CONTROLS = [
  [/ --/, undefined],
  [/^retire\b/, `choose “End the work” ${UNDER_GUESTS}`],
  [/^revoke\b/, `choose “Revoke” ${UNDER_GUESTS}`],
  [/^until\b/, `choose “Last day” ${UNDER_GUESTS}`],
];
// Each role has the parts of the page that the earlier roles have.
const ROLES = ["gateway", "reader", "writer", "admin"];
// The parts for which the first role that has them is not "reader".
const PARTS = {
  admin: ["“Add a computer”", "“Share a folder”", "“Change role”", "“End date”", "“Name its person”", "“Stop sharing”",
    "“Lost or stolen”", "“No longer used”", "open that server", "“Print an owner key”", "“Print a recovery key”",
    "“Replace the owner key”", UNDER_GUESTS],
  writer: [`“Keep a full copy” ${IN_SETTINGS}`, "“Store on demand”", "“Share it”"],
  gateway: ["the details of a file", "“Finish the restore”"],
};
// Match an introduction and its command. The command extends to the end of the sentence, but a quoted
// argument may contain a full stop.
const ADVICE = /([^.:]*): (peerfs (?:'[^']*'|[^'.]|\.(?! |$))+)\.?/g;
// Match one command and nothing else, and capture its arguments.
const ONE_COMMAND = /^peerfs ((?:'[^']*'|[^',:;&|])*)$/;
// Only two forms of introduction stay a correct sentence when a control takes the command's place. The
// first ends in "run", and perhaps a place: "If it is yours, run there". The second only states a
// purpose, and perhaps who can do it: "To undo it, on an admin".
const RUN_FORM = /^(\s*|.*, |(?:.*\s)?(?:can|then|or|and|first) )run(?: here)?,?( there| on [^,]+)?$/i;
const PURPOSE_FORM = /^(?:\s*|.*\. )To (?!.*\brun\b)[^,.]+(?:, on an? [\w ]+)?$/;
// Match an introduction that refers to another computer. That computer may have no screen, so the
// message keeps the command too.
const ELSEWHERE = /\bthere\b|\bon (an?|another|that|each|every|one|the other)\b/i;
// A message for several folders has the placeholder FOLDER at the end of the path.
const SHOW_DISK = /^df -h (.*?)(?:FOLDER)?('?)$/;

// The page of a gateway has only the files, and its user cannot run a command on the server.
let isGateway = location.protocol === "https:";
let folders = [];

// Word all later advice for the user whose overview this is.
export function adviseFor(overview) {
  if (!overview?.folders) return;
  isGateway = Boolean(overview.files_only);
  ({ folders } = overview);
}

const argumentsOf = (command) => (command.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replace(/^'|'$/g, ""));

// Return the user's rank in the folder that a command names, or else the highest one in any folder.
function rankFor(command) {
  if (isGateway) return ROLES.indexOf("gateway");
  const words = argumentsOf(command).slice(2);
  const named = folders.filter(({ name, mount }) => words.some((word) => word === name || (mount && `${word}/`.startsWith(`${mount}/`))));
  const ranks = (named.length ? named : folders).map(({ role }) => ROLES.indexOf(role));
  return ranks.length ? Math.max(ROLES.indexOf("reader"), ...ranks) : ROLES.indexOf("admin");
}

// Return the role that has the parts which a text names, or undefined if the user has them.
function missingRole(text, command) {
  const role = Object.keys(PARTS).find((one) => PARTS[one].some((part) => text.includes(part))) ?? "reader";
  return ROLES.indexOf(role) > rankFor(command) ? role : undefined;
}

function namesGuest(command) {
  const [, , guest, ...rest] = argumentsOf(command);
  return folders.flatMap(({ guests }) => guests ?? []).some((share) => share.guest === guest && rest.includes(share.shared_as));
}

// Return the words for the control that does a command's job, or undefined if there is none.
function controlFor(command) {
  const [, words] = command.match(ONE_COMMAND) ?? [];
  return words && [...namesGuest(command) ? GUEST_CONTROLS : [], ...CONTROLS].find(([pattern]) => pattern.test(words))?.[1];
}

// Join the words that introduce a command with the name of its control. Return undefined if the
// command has none, or if the introduction has no fixed form.
export function instruction(introduction, command) {
  if (SHOW_DISK.test(command) && introduction.endsWith(" shown by")) {
    return `${introduction.replace(/shown by$/, "that holds")} ${command.replace(SHOW_DISK, "$1$2")}.`;
  }
  const control = controlFor(command);
  if (!control) return undefined;
  const role = !ELSEWHERE.test(introduction) && missingRole(control, command);
  const holder = role ? ` on ${role === "admin" ? "an" : "a"} ${role}` : "";
  if (PURPOSE_FORM.test(introduction)) return `${introduction}, ${control}${holder}.`;
  const [isRun, lead, place = ""] = introduction.match(RUN_FORM) ?? [];
  return isRun && `${lead}${lead.trim() ? control : capital(control)}${place || holder}.`;
}

// The button "Undo" runs "peerfs reject", whose output says "rejected".
const withButtonVerbs = (text) => text.replace(/^rejected(?= the changes from)/, "undid");

export const withControls = (text) => withButtonVerbs(text).replace(ADVICE, (whole, introduction, command) => {
  const words = instruction(introduction, command);
  if (!words) return whole;
  if (!ELSEWHERE.test(introduction)) return words;
  return `${words.slice(0, -1)}, or run${whole.slice(introduction.length)}`;
});

// Options, settings and commands that no single control replaces. Each pattern includes the words
// around them, so that it leaves the names of files alone.
const TERMS = [
  [/\bAdding --force\b/g, "Going on anyway"],
  [/\b(or|To recover the rest,) add --force\b/g, "$1 go on anyway"],
  [/\b(than|exceeds|fit in|free space in|reached|fill|[Rr]aise) (?:folder\.\S+\.)?cache_size\b/g, "$1 the cache size"],
  [/\. cache_size is\b/g, ". The cache size is"],
  [/^cannot set folder\.\S+\.(?:lan_)?(?:up|down) to /, "cannot set the rate to "],
  [/^cannot set folder\.\S+\.cache_size to /, "cannot set the cache size to "],
  [/^cannot set folder\.\S+\.keep_free to /, "cannot set the reserved space to "],
  [/^cannot set folder\.\S+\.keep_versions to /, "cannot set the length of the history to "],
  [/until another has verified its full copy\. To free the space now, .*/,
    "until a computer with a full copy is connected and has verified it. The space is then freed by itself."],
  [/^(cannot merge .*)\. To see its sides, run: peerfs conflicts$/, "$1. Keep one of the versions, or keep both."],
  [/ See cache_size and keep_free\./g, ` See “Cache size” ${IN_SETTINGS}, and the free space of the disk.`],
  [/Try again after: peerfs wait .* --copies \d+$/, "Try again when they have fetched the files."],
  [/Run on that computer: peerfs wait --pulled$/, "Leave both computers connected, and try again later."],
  [/ To wait (for them|until it has everything), run: peerfs wait [^&]*$/, ""],
  [/(being fetched)\. Run: peerfs wait .* --pulled$/, "$1 in the background"],
  [/\. Run: peerfs wait [^&]*$/, ". Try again later."],
  [/: peerfs label DEVICE PERSON$/, ": choose “Name its person” under “Computers”."],
  [/replace it: peerfs recovery --print --owner \S+$/, `replace it: choose “Print an owner key” ${IN_SETTINGS}.`],
  [/List the members with "peerfs devices", and remove the lost ones with "peerfs revoke"\./,
    "Open “Computers”, and choose “Lost or stolen” for each computer that is lost."],
  [/run this on another computer: peerfs pin \S+ && peerfs wait \S+ --pulled$/,
    "choose “Keep a full copy” on another computer, and wait until it has everything."],
  [/run: peerfs keep \S+ all && peerfs wait \S+ --pulled$/,
    `choose “Keep a full copy” ${IN_SETTINGS}, and wait until this computer has everything.`],
  [/Run: peerfs keep \S+ none && peerfs wait \S+ --copies 1$/, `First choose “Store on demand” ${IN_SETTINGS}.`],
  [/Copy out the files with "peerfs export" first, then run: peerfs leave \S+ --force$/,
    "To save the files, start again and choose “Keep the files”."],
  [/Run: peerfs leave \S+ --force --keep-files$/, "To keep the files without it, choose “Leave anyway”."],
  [/To finish, restore it again later\./, "To finish, choose “Finish the restore” in its details later."],
];
const fitsUser = (replacement) => !replacement.includes("“") || !missingRole(replacement, "");
const withoutTerms = (text) => TERMS.reduce((result, [pattern, replacement]) =>
  (fitsUser(replacement) ? result.replace(pattern, replacement) : result), text);

const forGateway = (text) => text.replace(ADVICE, (whole, introduction, command) => {
  const control = controlFor(command);
  return control && !missingRole(control, command) ? whole : " Ask the person who runs this server.";
});

export const withoutCommands = (text) => withControls(withoutTerms(isGateway ? forGateway(text) : text));
