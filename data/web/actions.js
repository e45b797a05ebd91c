// SPDX-License-Identifier: MIT
// Confirm an action, run it, and show what its command has printed.

import { withoutCommands } from "./advice.js";
import { call } from "./api.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el, patch } from "./dom.js";
import { refresh } from "./store.js";
import { button, icon } from "./widgets.js";

const notice = document.getElementById("notice");

export function clearNotice() {
  patch(notice);
}

export function showNotice(tone, title, lines = [], control) {
  patch(notice, el("div", { class: `notice ${tone}` },
    icon(tone),
    el("div", {},
      el("p", { class: "summary" }, title),
      lines.map((line) => el("p", { class: "line" }, typeof line === "string" ? withoutCommands(line) : line))),
    control,
    button("×", clearNotice, { class: "plain", "aria-label": "Dismiss" })));
}

// Return the lines that explain why an action failed, or undefined if it succeeded.
export function errorsOf(result) {
  if (result.error) return [result.error];
  return result.exit ? result.errors : undefined;
}

// Run an action. Its names and paths are in hexadecimal. label names it in the notice.
// Return whether it succeeded.
export async function act(label, operation, parameters) {
  closeDialog();
  showNotice("note", [label, "…"]);
  const result = await call(operation, parameters);
  const errors = errorsOf(result);
  if (errors) showNotice("error", [label, ": failed"], errors);
  else if (result.left_out) showNotice("good", [label, ": done"], ["Entries that were removed earlier stay in “Removed files”."]);
  else showNotice("good", [label, ": done"], [...result.output ?? [], ...result.errors ?? []]);
  refresh({ afterAction: true });
  return !errors;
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
