// SPDX-License-Identifier: MIT
// The daemon lists the members of each folder. This groups them by computer.

import { el } from "./dom.js";
import { age, count } from "./format.js";
import { badge, field, icon, muted, name } from "./widgets.js";

const NAMED_FOLDERS = 2;
const SHORT_ID = 16;

export const isReachable = (member) => member.self || member.connected || member.route === "relayed";

// Return when any member last had contact with a computer, or 0.
export const contactOf = (member) => member.last_contact_ms ?? member.last_seen_ms;

export const shortId = ({ device }) => device.slice(0, SHORT_ID);

// A guest's folder is shown as its share, unless the user has mounted it.
export const ownFolders = ({ folders }) => folders.filter((folder) => !folder.guest_of || folder.last_mount);

// Return the folders in which this device can invite and remove others.
export const administered = ({ folders }) =>
  folders.filter((folder) => folder.role === "admin" && !folder.bucket?.read_only);

// A computer is its best-connected membership, with the list of all its "members".
function groupByDevice(members) {
  const groups = new Map();
  for (const member of members) groups.set(member.device, [...groups.get(member.device) ?? [], member]);
  const byConnection = (a, b) => b.connected - a.connected || isReachable(b) - isReachable(a) || contactOf(b) - contactOf(a);
  return [...groups.values()]
    .map((group) => ({ ...[...group].sort(byConnection)[0], members: group.sort((a, b) => a.folder.localeCompare(b.folder)) }))
    .sort((a, b) => b.self - a.self || a.name.localeCompare(b.name));
}

export const computersOf = ({ peers }) => groupByDevice(peers.filter((peer) => !peer.sheet && peer.role !== "none"));

// Return the computers that are in none of the folders any more.
export const formerComputersOf = ({ peers }) => groupByDevice(peers.filter((peer) => !peer.sheet && !peer.self))
  .filter(({ members }) => members.every(({ role }) => role === "none"));

export const computerIcon = ({ members }) => icon(members.every(({ role }) => role === "helper") ? "helper" : "device");

// A reinstalled computer often has the name of its predecessor.
export const computerName = (computer, all) => [
  name(computer.name),
  all.some((other) => other !== computer && other.name === computer.name) && [" ", muted(shortId(computer).slice(0, 6))],
];

export function presenceOf(computer) {
  if (computer.self) return muted("this computer");
  if (computer.is_unknown) return muted("unknown");
  if (isReachable(computer)) return el("span", { class: "state here" }, "connected");
  return el("span", { class: "state elsewhere" },
    contactOf(computer) ? `offline, seen ${age(contactOf(computer))}` : "offline");
}

// The daemon's verdicts, the worst first, each with its text and whether it means behind.
const PROGRESS = [
  ["lacks_changes", "It has not confirmed all changes", true],
  ["lacks_files", "It has not confirmed all files", true],
  ["unknown", "It is not known what it has", false],
  ["complete", "Has all changes known here", false],
];

// Say whether another computer has everything, and name its worst folders unless they are all.
export function progressOf(computer) {
  if (computer.self || computer.is_unknown) return undefined;
  const { members } = computer;
  const having = (state) => members.filter(({ progress = "unknown" }) => progress === state);
  const [state, text, isBehind] = PROGRESS.find(([one]) => having(one).length > 0);
  const worst = having(state);
  return el("div", { class: "tags" },
    isBehind && badge("behind", "warning"),
    muted(text, worst.length < members.length && [" in ", listFolders(worst)], ".",
      !isReachable(computer) && " It may have work that it has not sent."));
}

export const personOf = ({ members }) => members.find((member) => member.person && !member.person_unknown)?.person ?? "";

// Make a field that proposes the known names, so that a person's computers get the same one.
export const personField = (overview, label, attributes) => [
  field(label, { name: "person", list: "persons", autocomplete: "off", dir: "auto", required: false, ...attributes }),
  el("datalist", { id: "persons" },
    [...new Set(computersOf(overview).map(personOf))].map((value) => value && el("option", { value }))),
];

// Return pairs of a person and her computers. Those without a person's name come first.
export const byPerson = (computers) => [...new Set(computers.map(personOf))].sort((a, b) => a.localeCompare(b))
  .map((person) => [person, computers.filter((computer) => personOf(computer) === person)]);

function listFolders(members) {
  const names = members.map(({ folder }) => folder);
  return names.length > NAMED_FOLDERS ? count(names.length, "folder") : name(names.join(" and "));
}

export function copiesKeptBy({ members }, { folders }) {
  const kept = members.filter(({ keeper }) => keeper);
  if (members.every(({ role }) => role === "helper")) return "stores encrypted data";
  if (!kept.length) return "files on demand";
  if (folders.length === 1) return "keeps a full copy";
  return kept.length === folders.length ? "keeps everything" : ["keeps ", listFolders(kept)];
}

export const isReachableFromOutside = ({ self, members }, { folders }) =>
  (self ? folders.some((folder) => folder.self_outside) : members.some((member) => member.outside));
