// SPDX-License-Identifier: MIT
// The daemon lists the members of each folder. This groups them by computer.

import { el } from "./dom.js";
import { age, count } from "./format.js";
import { icon, muted, name } from "./widgets.js";

const NAMED_FOLDERS = 2;
const SHORT_ID = 16;

export const isReachable = (member) => member.self || member.connected || member.route === "relayed";

export const shortId = ({ device }) => device.slice(0, SHORT_ID);

// Return the folders in which this device can invite and remove others.
export const administered = ({ folders }) =>
  folders.filter((folder) => folder.role === "admin" && !folder.bucket?.read_only);

// A computer is its best-connected membership, with the list of all its "members".
function groupByDevice(members) {
  const groups = new Map();
  for (const member of members) groups.set(member.device, [...groups.get(member.device) ?? [], member]);
  const byConnection = (a, b) => b.connected - a.connected || isReachable(b) - isReachable(a) || b.last_seen_ms - a.last_seen_ms;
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
    computer.last_seen_ms ? `offline, seen ${age(computer.last_seen_ms)}` : "offline");
}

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
