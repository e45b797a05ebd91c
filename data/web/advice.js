// SPDX-License-Identifier: MIT
// Messages are written for a terminal. Where one advises a command that has a button, name the
// button instead. This changes only words: no text ever becomes an action.

import { capital } from "./format.js";

const IN_SETTINGS = "in the folder's settings";
// The first row that matches the arguments applies. An option has a button only if its row names it.
const CONTROLS = [
  [/^recovery --print\b/, `choose “Print a recovery key” ${IN_SETTINGS}`],
  [/^recovery --restore (DIR )?--at HOST$/, "choose “Join a folder”, then “Use a recovery key instead”"],
  [/^resolve\b/, "open “Conflicts”"],
  [/ --/, undefined],
  [/^(status|accept|reject|mount|autostart on|daemon start)\b/, "see the overview"],
  [/^(devices|peers)\b(?! add| remove)/, "open “Computers”"],
  [/^conflicts\b/, "open “Conflicts”"],
  [/^changes$/, "open “Activity”"],
  [/^create\b/, "choose “Create a folder”"],
  [/^join\b/, "choose “Join a folder”"],
  [/^invite\b/, "choose “Add a computer”"],
  [/^revoke\b/, "choose “Lost or stolen” under “Computers”"],
  [/^retire\b/, "choose “No longer used” under “Computers”"],
  [/^role\b/, "choose “Change role” under “Computers”"],
  [/^own\b/, "open that computer under “Computers”"],
  [/^keep .* all$/, `choose “Keep a full copy” ${IN_SETTINGS}`],
  [/^keep .* none$/, `choose “Store on demand” ${IN_SETTINGS}`],
  [/^pause\b/, `choose “Pause” ${IN_SETTINGS}`],
  [/^resume\b/, `choose “Resume” ${IN_SETTINGS}`],
  [/^leave\b/, `choose “Leave the folder” ${IN_SETTINGS}`],
  [/^config \w+ folder\.\S+\.cache_size\b/, `choose “Cache size” ${IN_SETTINGS}`],
  [/^pin\b/, "choose “Always Keep Here” in its details"],
  [/^unpin\b/, "choose “Stop Keeping Here” in its details"],
  [/^evict\b/, "choose “Free Space” in its details"],
  [/^(holders|versions|restore)\b/, "open the details of a file"],
];
// A command ends with its sentence. Quoted arguments may contain anything.
const ADVICE = /([^.:]*): (peerfs (?:'[^']*'|[^'.]|\.(?! |$))+)\.?/g;
// Such a device may have no screen, and a passing message has no room for both forms.
const ELSEWHERE = /\bthere\b|\bon (an?|another|that|each|one|the other)\b/i;

// Return the words for the control that does a command's job, or undefined if there is none.
function controlFor(command) {
  const [, words] = command.match(/^peerfs ([^;&|]*)$/) ?? [];
  return words && CONTROLS.find(([pattern]) => pattern.test(words))?.[1];
}

// Join the words that introduce a command with the name of its control. Return undefined if the
// command has none.
export function instruction(introduction, command) {
  const control = controlFor(command);
  if (!control) return undefined;
  const lead = capital(introduction.replace(/(^| )run( here)?\b/i, "").replace(/,$/, "").trim());
  if (!lead) return `${capital(control)}.`;
  return `${lead}${/\b(can|then|or|and)$/i.test(lead) ? "" : ","} ${control}.`;
}

// The result of "Undo" uses the name of its command.
const withButtonVerbs = (text) => text.replace(/^rejected(?= the changes from)/, "undid");

export const withoutCommands = (text) => withButtonVerbs(text).replace(ADVICE, (whole, introduction, command) => {
  const replacement = !ELSEWHERE.test(introduction) && instruction(introduction, command);
  return replacement ? introduction.match(/^\s*/)[0] + replacement : whole;
});
