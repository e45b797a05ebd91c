// SPDX-License-Identifier: MIT
// Confirm an action, run it, and show what its command has printed.

import { withoutCommands } from "./advice.js";
import { call } from "./api.js";
import { closeDialog, isDialogOpen, openDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { count } from "./format.js";
import { redraw, refresh } from "./store.js";
import { button, failure, folded, icon, name } from "./widgets.js";

export const EXIT_PARTLY = 3;

const notice = document.getElementById("notice");

export function clearNotice() {
  patch(notice);
}

const lineView = (line) => el("p", { class: "line" }, typeof line === "string" ? withoutCommands(line) : line);

export function showNotice(tone, title, lines = [], control, details = []) {
  patch(notice, el("div", { class: `notice ${tone}` },
    icon(tone),
    el("div", {},
      el("p", { class: "summary" }, title),
      lines.map(lineView), details.length > 0 && el("div", { "data-key": details.join() }, folded(details.map(lineView)))),
    control,
    button("×", clearNotice, { class: "plain", "aria-label": "Dismiss" })));
}

// A command begins by saying where a path is. Its row says that too, and stays up to date.
export const isResidency = (line) => /: (local|partial|remote) \(.*\)$/.test(line);

// Return true if a line of output leaves the user something to do: it advises a command, or gives
// advice in a second sentence.
export const needsUser = (text) => /: peerfs [a-z]|\. [A-Z]/.test(text);

// Show the warnings of a command that has succeeded. Its output is folded, unless it is one sentence
// or needs the user.
export function showSuccess(title, { output = [], errors = [] }) {
  const lines = output.filter((line) => !isResidency(line));
  const isShown = (line) => output.length === 1 || needsUser(line);
  showNotice("good", title, [...lines.filter(isShown), ...errors], undefined, lines.filter((line) => !isShown(line)));
}

// Return the lines that explain why an action failed, or undefined if it succeeded.
export function errorsOf(result) {
  if (result.error) return [result.error];
  return result.exit ? result.errors : undefined;
}

// Say what a restore lacks if no keeper has confirmed the contents of some files.
export function unconfirmedLine({ unconfirmed, unavailable, keeper }) {
  const lacking = `The contents of ${count(unconfirmed, "restored file")} are not confirmed. `;
  if (unavailable === unconfirmed) return [lacking, name(keeper), " no longer has them. If another computer may have them, connect it."];
  return [lacking, "To finish, connect ", name(keeper), ". If that does not help, also connect the computer that saved them."];
}

export const NO_ANSWER = "the server did not answer, so this may or may not have been done. Look before you try again.";

// "evict" succeeds although the smallest files stay, because they are part of the folder's metadata.
export const hasFreedNothing = ({ arguments: words, exit, output = [] }) =>
  words?.[0] === "evict" && exit === 0 && output.some((line) => /: local \(.*\)$/.test(line));

export const SMALL_FILES_STAY = "Files of up to 1 KiB always stay on every computer.";

function showResult(label, result) {
  const errors = errorsOf(result);
  if (result.unreachable) showNotice("warning", [label, ": no answer"], [NO_ANSWER, result.error]);
  else if (result.exit === EXIT_PARTLY) showNotice("warning", [label, ": not finished"], errors);
  else if (errors) showNotice("error", [label, ": failed"], errors);
  else if (hasFreedNothing(result)) showNotice("warning", [label, ": nothing was freed"], [SMALL_FILES_STAY]);
  else if (result.unconfirmed) showNotice("warning", [label, ": not finished"], [unconfirmedLine(result)]);
  else if (result.left_out) showNotice("good", [label, ": done"], ["Entries that were removed earlier stay in “Removed files”."]);
  else showSuccess([label, ": done"], result);
  refresh({ afterAction: true });
}

// Run an action. Its names and paths are in hexadecimal. label names it in the notice.
// Return whether it succeeded.
export async function act(label, operation, parameters) {
  closeDialog();
  showNotice("note", [label, "…"]);
  const result = await call(operation, parameters);
  showResult(label, result);
  return !errorsOf(result);
}

// Open a dialog with a form, which stays with its input until its action has changed something.
// body(submit) returns the contents, and submit(operation, parameters) runs the action.
export function openActionForm(title, body) {
  let errors;
  async function submit(operation, parameters) {
    const result = await call(operation, parameters);
    errors = result.unreachable ? [NO_ANSWER] : errorsOf(result);
    if (errors && result.exit !== EXIT_PARTLY && isDialogOpen()) return redraw();
    closeDialog();
    return showResult(title, result);
  }
  clearNotice(); // An earlier "done" would seem to be about this dialog.
  openDialog(title, () => [body(submit), errors?.map(failure)]);
}

// Ask before act(). effect says what follows, and verb is on the button.
export function confirmAct({ label, effect, verb, dangerous }, operation, parameters) {
  openDialog([label, "?"], () => [
    el("p", {}, effect),
    el("div", { class: "buttons end" },
      button("Cancel", closeDialog),
      button(verb, () => act(label, operation, parameters),
        { class: dangerous ? "primary danger" : "primary" })),
  ]);
}

document.addEventListener("keydown", ({ key }) => key === "Escape" && clearNotice());
