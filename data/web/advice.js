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
  [/^recovery --print\b/, `choose “Print a recovery key” ${IN_SETTINGS}`],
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
  [/^own\b/, "open that computer under “Computers”"],
  [/^keep .* all$/, `choose “Keep a full copy” ${IN_SETTINGS}`],
  [/^keep .* none$/, `choose “Store on demand” ${IN_SETTINGS}`],
  [/^pause\b/, `choose “Pause” ${IN_SETTINGS}`],
  [/^resume\b/, `choose “Resume” ${IN_SETTINGS}`],
  [/^leave\b/, `choose “Leave the folder” ${IN_SETTINGS}`],
  [/^config \w+ folder\.\S+\.cache_size\b/, `choose “Cache size” ${IN_SETTINGS}`],
  [/^config set device\.dht\b/, "use the switch “Away from home” under “Computers”"],
  [/^store move\b/, "choose “Move to a larger disk” in the overview"],
  [/^pin\b/, "choose “Always Keep Here” in its details"],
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

export const withoutCommands = (text) => withButtonVerbs(text).replace(ADVICE, (whole, introduction, command) => {
  const words = instruction(introduction, command);
  if (!words) return whole;
  if (!ELSEWHERE.test(introduction)) return words;
  return `${words.slice(0, -1)}, or run${whole.slice(introduction.length)}`;
});
