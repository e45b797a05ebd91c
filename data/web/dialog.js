// SPDX-License-Identifier: MIT
// The modal dialog. The browser keeps the focus inside it, and closes it on Escape.

import { el, patch } from "./dom.js";
import { redraw } from "./store.js";
import { button } from "./widgets.js";

const dialog = document.getElementById("dialog");
let current;

// Show a dialog. body() returns its contents, and is called again whenever the page is drawn.
export function openDialog(title, body, style = "") {
  dialog.close();
  dialog.replaceChildren();
  dialog.className = style;
  current = { title, body };
  dialog.showModal();
  redraw();
  dialog.querySelector("button").focus();
}

export const closeDialog = () => dialog.close();

export function drawDialog() {
  if (!dialog.open) return;
  patch(dialog,
    el("div", { class: "dialog-head" },
      el("h2", { id: "dialog-title" }, current.title),
      button("×", closeDialog, { class: "plain", "aria-label": "Close" })),
    current.body());
}

dialog.addEventListener("close", () => {
  if (!dialog.open) dialog.replaceChildren(); // this stops audio and video
  redraw();
});
