// SPDX-License-Identifier: MIT
// Lists of problems. The server says which fixes are buttons, and which notes are folded away.

import { instruction } from "./advice.js";
import { el } from "./dom.js";
import { link } from "./route.js";
import { redraw } from "./store.js";
import { button, copyable, muted, problem } from "./widgets.js";

const decide = (verb) => async ({ folder, fix, message }) =>
  (await import("./decisions.js")).decideOn(folder, fix.device, message, verb);

// Every "view" of fixes.def. It is a dialog, or a place in the page. A dialog or a place for all
// folders needs only one button in a message.
export const FIX_VIEWS = {
  invite: { isShared: true, open: async ({ overview, folder }) => (await import("./invite.js")).openInvite(overview, folder) },
  join: { isShared: true, open: async ({ overview }) => (await import("./setup.js")).openJoin(overview.home) },
  leave: { open: async ({ folder }) => (await import("./settings.js")).openLeave(folder) },
  recovery: { open: async ({ folder }) => (await import("./settings.js")).openRecovery(folder) },
  owner_key: { open: async ({ folder }) => (await import("./settings.js")).openOwnerKey(folder) },
  replace_key: { open: async ({ folder }) => (await import("./settings.js")).openKeyReplacement(folder) },
  date: { open: async ({ overview, fix }) => (await import("./devices.js")).openDate(overview, fix) },
  keep: { open: decide("accept") },
  undo: { open: decide("reject") },
  conflicts: { isShared: true },
  devices: { isShared: true },
  files: {},
  space: {},
  overview: { isShared: true },
};
// The command of such a fix names one folder, but a computer is lost in all of them.
const REMOVALS = {
  REVOKE: async ({ fix }) => (await import("./removal.js")).revoke(fix),
  RETIRE: async ({ overview, fix }) => (await import("./removal.js")).retire(overview, fix.device),
};
// These concern the membership of one folder, and the device may belong in others.
const ROSTER_DOUBTS = ["access_ended", "void_grant", "doubtful_join", "doubtful_removal"];

const revealed = new Set(); // the commands that the user has asked for
let showsNotes = false;

// An offer is listed in the folder that carries it, which does not concern the user.
const isOffer = (message) => message.id === "offer";

// A command without operands changes a setting of the whole computer. A paper is for all its folders.
const namesFolder = (fix) => Boolean(fix.view) || (fix.action.operands.length > 0 && fix.action.kind !== "TRUST_PAPER");

const removalOf = (fix, message) => fix.device && !ROSTER_DOUBTS.includes(message.id) && REMOVALS[fix.action.kind];

// Buttons with the same purpose do the same.
function purposeOf(fix, message) {
  if (removalOf(fix, message)) return `${fix.action.kind} ${fix.device}`;
  return FIX_VIEWS[fix.view]?.isShared ? fix.view : fix.id;
}

function control(overview, message, fix) {
  const { view, folder } = fix;
  const task = fix.subject ? `${fix.label}: ${fix.subject}` : fix.label;
  const isForOneFolder = purposeOf(fix, message) === fix.id && namesFolder(fix);
  const label = isForOneFolder && message.folders?.length > 1 ? `${task} (${folder})` : task;
  const open = removalOf(fix, message) || FIX_VIEWS[view]?.open;
  if (view === "overview") return undefined; // that is where the problem is shown
  if (view && !open) return el("a", { class: "button small", href: link(view, { folder: isForOneFolder && folder }) }, label);
  const title = isOffer(message) ? { label: message.text } : { label: task, folder: namesFolder(fix) && folder };
  const run = async () => (open
    ? open({ overview, message, fix, folder: overview.folders.find(({ name }) => name === folder) })
    : (await import("./questions.js")).runFix({ id: fix.id, ...title }, message.text));
  return button(label, run, { class: fix.dangerous && fix.label !== "Undo" ? "small danger" : "small", "data-key": fix.id });
}

// A fix's text introduces a command. Before a button, only a condition is worth showing.
function leadIn({ text }) {
  const words = text.replace(/(^|,? )(run( here| on a computer with a full copy)?|with|read)$/i, "").replace(/(^| )To [^,]*$/, "");
  return words ? muted(words.replace(/[^.]$/, "$&:")) : undefined;
}

// Where a fix must be run, by its obstacle.
const PLACES = { admin: "an admin", writer: "a writer", keeper: "a computer with a full copy" };

// Show a fix that needs another device or a terminal. Not every device has the page, so the command
// of a button is available too.
function advice({ text, command, obstacle }) {
  const place = PLACES[obstacle];
  const introduction = place && !text.includes(place.replace(/^an? /, "")) ? `${text}, on ${place}` : text;
  const words = instruction(introduction, command);
  if (!words) return [muted(`${introduction}:`), copyable(command)];
  function reveal() {
    revealed.add(command);
    redraw();
  }
  return [muted(words), revealed.has(command) ? copyable(command) : button("In a terminal", reveal, { class: "link quiet" })];
}

// A message for several folders may repeat a fix for each. Put the repetitions after the first.
function groupedByLabel(fixes) {
  const labelOf = (fix) => fix.buttons?.[0].label ?? fix;
  const rank = (fix) => fixes.findIndex((other) => labelOf(other) === labelOf(fix));
  return [...fixes].sort((a, b) => rank(a) - rank(b));
}

function fixesOf(overview, message) {
  const seen = new Set();
  const isNew = (fix) => !seen.has(purposeOf(fix, message)) && seen.add(purposeOf(fix, message));
  return groupedByLabel(message.fixes).map((fix) => {
    if (!fix.buttons) return fix.obstacle !== "pointless" && el("p", { class: "fix advice" }, advice(fix));
    const controls = fix.buttons.filter(isNew).map((one) => control(overview, message, one));
    return controls.length > 0 && el("p", { class: "fix" }, leadIn(fix), controls);
  });
}

// Make the button of a fix of this kind in a view that lists no problems, if the server offers one.
export function fixButton(overview, kind, folder) {
  const fix = overview.buttons.find((one) => one.action.kind === kind && (!folder || one.folder === folder));
  return fix && control(overview, { text: "" }, fix);
}

function foldersOf({ folders: all, unopened = [] }, message) {
  const { folders = [] } = message;
  return !isOffer(message) && all.length + unopened.length > 1 && folders.length > 0 &&
    el("span", { class: "muted scope" }, `${folders.length > 1 ? "Folders" : "Folder"}: ${folders.join(", ")}`);
}

export function problemList(overview, messages) {
  // As in "peerfs status", fixes that several problems share follow the last of them.
  const fixesAt = (i) => JSON.stringify([messages[i]?.folders, messages[i]?.fixes.map((fix) => fix.command)]);
  return messages.length > 0 && el("ul", { class: "problems" }, messages.map((message, i) =>
    problem({ ...message, severity: message.recent ? "warning" : message.severity, scope: foldersOf(overview, message) },
      el("div", { class: "fixes" }, fixesAt(i) !== fixesAt(i + 1) && fixesOf(overview, message)))));
}

export function noteList(overview, notes) {
  function toggle() {
    showsNotes = !showsNotes;
    redraw();
  }
  return notes.length > 0 && el("div", { class: "notes", "data-key": "notes" },
    button(notes.length === 1 ? "1 note" : `${notes.length} notes`, toggle,
      { class: "link", "aria-expanded": String(showsNotes) }),
    showsNotes && problemList(overview, notes));
}
