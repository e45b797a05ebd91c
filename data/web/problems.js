// SPDX-License-Identifier: MIT
// Lists of problems. The server says which fixes are buttons, and which notes are folded away.

import { el } from "./dom.js";
import { link } from "./route.js";
import { redraw } from "./store.js";
import { button, copyable, muted, problem } from "./widgets.js";

// The fixes that open a dialog of their own. Any other view is a tab.
const DIALOGS = {
  invite: async (folder) => (await import("./invite.js")).openInvite(folder),
  join: async (folder, home) => (await import("./setup.js")).openJoin(home),
  leave: async (folder) => (await import("./settings.js")).openLeave(folder),
  recovery: async (folder) => (await import("./settings.js")).openRecovery(folder),
};

const unfolded = new Set();

function control(overview, message, one) {
  const { view, folder } = one;
  const task = one.subject ? `${one.label}: ${one.subject}` : one.label;
  const label = message.folders?.length > 1 ? `${task} (${folder})` : task;
  if (view && !DIALOGS[view]) return el("a", { class: "button small", href: link(view, { folder }) }, label);
  const run = async () => (view
    ? DIALOGS[view](overview.folders.find(({ name }) => name === folder), overview.home)
    : (await import("./questions.js")).runFix({ ...one, label: task }, message.text));
  return button(label, run, { class: one.dangerous ? "small danger" : "small", "data-key": one.id });
}

// A fix's text introduces a command. Before a button, only a condition is worth showing.
function leadIn({ text }) {
  const words = text.replace(/(^|,? )(run( here)?|with|read)$/i, "").replace(/(^| )To [^,]*$/, "");
  return words ? muted(words.replace(/[^.]$/, "$&:")) : undefined;
}

function fixesOf(overview, message) {
  const purpose = ({ command, buttons: [first] = [] }) => (first ? first.view ?? first.id : command);
  const rows = [], seen = new Set();
  for (const fix of message.fixes) {
    const controls = fix.buttons?.map((one) => control(overview, message, one));
    if (!controls) rows.push([muted(`${fix.text}:`), copyable(fix.command)]);
    else if (!seen.has(purpose(fix))) rows.push([leadIn(fix), controls]);
    seen.add(purpose(fix));
  }
  return rows.map((row) => el("p", { class: "fix" }, row));
}

function listOf(overview, messages) {
  // As in "peerfs status", fixes that several problems share follow the last of them.
  const advice = (i) => JSON.stringify([messages[i]?.folders, messages[i]?.fixes.map((fix) => fix.command)]);
  return messages.length > 0 && el("ul", { class: "problems" }, messages.map((message, i) =>
    problem(message, el("div", { class: "fixes" },
      message.folders?.length > 1 && muted(`Folders: ${message.folders.join(", ")}`),
      advice(i) !== advice(i + 1) && fixesOf(overview, message)))));
}

// key names the list, so that it stays unfolded.
export function problemList(overview, messages, key) {
  const notes = messages.filter((message) => message.folded);
  function toggle() {
    if (!unfolded.delete(key)) unfolded.add(key);
    redraw();
  }
  return [
    listOf(overview, messages.filter((message) => !message.folded)),
    notes.length > 0 && el("div", { class: "notes", "data-key": "notes" },
      button(notes.length === 1 ? "1 note" : `${notes.length} notes`, toggle,
        { class: "link", "aria-expanded": String(unfolded.has(key)) }),
      unfolded.has(key) && listOf(overview, notes)),
  ];
}
