// SPDX-License-Identifier: MIT
// The modal dialog, and the full-screen overlay below it. The browser keeps the focus inside the
// upper one, and closes it on Escape.

import { el, patch } from "./dom.js";
import { closeOverlay } from "./route.js";
import { redraw } from "./store.js";
import { button } from "./widgets.js";

const dialog = document.getElementById("dialog");
const overlay = document.getElementById("overlay");
const messages = document.getElementById("messages");
let current, overlaid, focused;

// Show a dialog. body() returns its contents, and is called again whenever the page is drawn.
export function openDialog(title, body, style = "") {
  dialog.close();
  dialog.replaceChildren();
  dialog.className = style;
  current = { title, body };
  focused = undefined;
  dialog.showModal();
  redraw();
  if (!focused) dialog.querySelector("button").focus();
}

export const closeDialog = () => dialog.close();

export const isDialogOpen = () => dialog.open;

// The overlay stays open for as long as the view calls this whenever it is drawn.
export function showOverlay(children) {
  overlaid = children;
}

function drawOverlay() {
  patch(overlay.firstChild, overlaid);
  const top = overlaid ? overlay : document.body;
  if (messages.parentNode !== top) top.append(messages);
  if (!overlaid) overlay.close();
  else if (!overlay.open) overlay.showModal();
  overlaid = undefined;
}

overlay.addEventListener("cancel", (event) => {
  event.preventDefault();
  closeOverlay();
});

// Only the fields of a form count, because other ones are replaced while the user works on them.
const firstField = () => [...dialog.querySelectorAll("form[data-fixed] :is(input, textarea, select):enabled")]
  .find((one) => one.offsetParent);

export function drawDialog() {
  drawOverlay();
  if (!dialog.open) return;
  patch(dialog,
    el("div", { class: "dialog-head" },
      el("h2", { id: "dialog-title" }, current.title),
      button("×", closeDialog, { class: "plain", "aria-label": "Close" })),
    current.body());
  const wanted = dialog.querySelector("[data-focus]") ?? firstField(); // it gets the focus when it appears
  if (wanted !== focused) wanted?.focus();
  focused = wanted;
}

// If the first half of a double tap opens or closes a dialog, the second would hit another control.
const DOUBLE_TAP = { ms: 500, pixels: 30 };
let lastTap;
addEventListener("click", (event) => {
  if (!event.detail) return; // It comes from the keyboard.
  const tap = { at: event.timeStamp, x: event.clientX, y: event.clientY, shown: dialog.open && current };
  const isDouble = lastTap && tap.at - lastTap.at < DOUBLE_TAP.ms &&
    Math.hypot(tap.x - lastTap.x, tap.y - lastTap.y) < DOUBLE_TAP.pixels;
  if (isDouble && tap.shown !== lastTap.shown) {
    event.preventDefault();
    event.stopPropagation();
  } else {
    lastTap = tap;
  }
}, { capture: true });

dialog.addEventListener("close", () => {
  if (!dialog.open) {
    dialog.replaceChildren(); // this stops audio and video
    current = undefined; // it may hold a recovery key
  }
  redraw();
});
