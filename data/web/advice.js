// SPDX-License-Identifier: MIT
// Messages are written for a terminal. Where one advises a command that has a button in a fixed
// form, name the button instead. Any other sentence stays as it is. Only the wording changes: the text
// of a message never triggers an action.

import { capital } from "./format.js";

const IN_SETTINGS = "in the folder's settings";
// The first row that matches a command's arguments applies. A command with an option has a button
// only if a row names that option.
const CONTROLS = [
  [/^recovery --print --paper --replace$/, "choose “Replace my recovery paper” under “Computers”"],
  [/^recovery --print --paper$/, "see “Recovery” under “Computers”"],
  [/^recovery --print .*--replace\b/, "choose “Replace the owner key” in the overview"],
  [/^recovery --print --owner\b/, `choose “Print an owner key” ${IN_SETTINGS}`],
  [/^recovery --print [^-]\S*$/, `choose “Print a recovery key” ${IN_SETTINGS}`],
  [/^recovery --restore (DIR )?--at HOST$/, "choose “Join a folder”, then “Use a recovery paper instead”"],
  [/^recovery --trust\b/, "choose “Trust that owner key” in the overview"],
  [/^resolve\b/, "open “Conflicts”"],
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
  [/^(holders|versions|restore)\b/, "open the details of a file"],
];
// Match an introduction and its command. The command extends to the end of the sentence, but a quoted
// argument may contain a full stop.
const ADVICE = /([^.:]*): (peerfs (?:'[^']*'|[^'.]|\.(?! |$))+)\.?/g;
// Match one command and nothing else, and capture its arguments.
const ONE_COMMAND = /^peerfs ((?:'[^']*'|[^',:;&|])*)$/;
// Only two forms of introduction stay a correct sentence when a control takes the command's place. The
// first ends in "run", and perhaps a place: "If it is yours, run there". The second only states a
// purpose, and perhaps who can do it: "To undo it, on an admin".
const RUN_FORM = /^(\s*|.*, |(?:.*\s)?(?:can|then|or|and|first) )run(?: here)?,?( there| on [^,]+)?$/i;
const PURPOSE_FORM = /^(?:\s*|.*\. )To (?!.*\brun\b)[^,.]+(?:, on an? \w+)?$/;
// Match an introduction that refers to another computer. That computer may have no screen, so the
// message keeps the command too.
const ELSEWHERE = /\bthere\b|\bon (an?|another|that|each|every|one|the other)\b/i;
// A message for several folders has the placeholder FOLDER at the end of the path.
const SHOW_DISK = /^df -h (.*?)(?:FOLDER)?('?)$/;

// Return the words for the control that does a command's job, or undefined if there is none.
function controlFor(command) {
  const [, words] = command.match(ONE_COMMAND) ?? [];
  return words && CONTROLS.find(([pattern]) => pattern.test(words))?.[1];
}

// Join the words that introduce a command with the name of its control. Return undefined if the
// command has none, or if the introduction has no fixed form.
export function instruction(introduction, command) {
  if (SHOW_DISK.test(command) && introduction.endsWith(" shown by")) {
    return `${introduction.replace(/shown by$/, "that holds")} ${command.replace(SHOW_DISK, "$1$2")}.`;
  }
  const control = controlFor(command);
  if (!control) return undefined;
  if (PURPOSE_FORM.test(introduction)) return `${introduction}, ${control}.`;
  const [isRun, lead, place = ""] = introduction.match(RUN_FORM) ?? [];
  return isRun && `${lead}${lead.trim() ? control : capital(control)}${place}.`;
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
  [/\b(than|exceeds|fit in|room in|reached|fill|[Rr]aise) (?:folder\.\S+\.)?cache_size\b/g, "$1 the cache size"],
  [/\. cache_size is\b/g, ". The cache size is"],
  [/^cannot set folder\.\S+\.(?:lan_)?(?:up|down) to /, "cannot set the rate to "],
  [/^cannot set folder\.\S+\.cache_size to /, "cannot set the cache size to "],
  [/^cannot set folder\.\S+\.keep_free to /, "cannot set the reserved space to "],
  [/^cannot set folder\.\S+\.keep_versions to /, "cannot set the length of the history to "],
  [/until a keeper has verified its copy\. To free the space now, .*/,
    "until a computer with a full copy is connected and has verified it. The space is then freed by itself."],
  [/^(cannot merge .*)\. To see its sides, run: peerfs conflicts$/, "$1. Keep one of the versions, or keep both."],
  [/ See cache_size and keep_free\./g, ` See “Cache size” ${IN_SETTINGS}, and the free space of the disk.`],
  [/Try again after: peerfs wait .* --copies \d+$/, "Try again when they have fetched the files."],
  [/Run on the keeper: peerfs wait --pulled$/, "Leave both computers connected, and try again later."],
  [/ To wait for them, run: peerfs wait --pulled \S+$/, ""],
  [/run this on another member: peerfs pin \S+ && peerfs wait \S+ --pulled$/,
    "choose “Keep a full copy” on another computer, and wait until it has everything."],
  [/run: peerfs keep \S+ all && peerfs wait \S+ --pulled$/,
    `choose “Keep a full copy” ${IN_SETTINGS}, and wait until this computer has everything.`],
  [/Run: peerfs keep \S+ none && peerfs wait \S+ --copies 1$/, `First choose “Store on demand” ${IN_SETTINGS}.`],
  [/Copy out the files with "peerfs export" first, then run: peerfs leave \S+ --force$/,
    "To save the files, start again and choose “Keep the files”."],
  [/Run: peerfs leave \S+ --force --keep-files$/, "To keep the files without it, choose “Leave anyway”."],
  [/To finish, restore it again later\./, "To finish, choose “Finish the restore” in its details later."],
];
const withoutTerms = (text) => TERMS.reduce((result, term) => result.replace(...term), text);

// The page of a gateway has only the files, and its user cannot run a command on the server.
const isGateway = location.protocol === "https:";
const FILE_COMMAND = /^peerfs (holders|versions|restore)\b/;
export const forGateway = (text) => text.replace(ADVICE, (whole, introduction, command) =>
  (FILE_COMMAND.test(command) && controlFor(command) ? whole : " Ask the person who runs this server."));

export const withoutCommands = (text) => withControls(withoutTerms(isGateway ? forGateway(text) : text));
