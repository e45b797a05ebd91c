// SPDX-License-Identifier: MIT
// The dialog that creates an invitation and shows it as text and as a QR code.

import { act, errorsOf } from "./actions.js";
import { call } from "./api.js";
import { openDialog } from "./dialog.js";
import { el, svg } from "./dom.js";
import { hex } from "./paths.js";
import { runJob } from "./questions.js";
import { redraw } from "./store.js";
import { button, copyable, failure, muted, problem } from "./widgets.js";

const QUIET_ZONE = 4; // modules
const ROLES = {
  writer: "reads and changes files",
  reader: "only reads files",
  helper: "stores and relays encrypted data, and cannot read it",
};

function qrCode(rows) {
  const size = rows.length + 2 * QUIET_ZONE;
  const squares = rows.flatMap((row, y) => [...row].map((module, x) =>
    (module === "1" ? `M${x + QUIET_ZONE} ${y + QUIET_ZONE}h1v1h-1z` : "")));
  return svg("svg",
    { class: "qr", viewBox: `0 0 ${size} ${size}`, role: "img", "aria-label": "The invitation as a QR code" },
    svg("path", { d: squares.join("") }));
}

function invitation(folder, { output: [text], errors: warnings, qr }) {
  const cancel = () => act("Cancel the invitations", "uninvite", { folder: hex(folder.name) });
  return el("div", { class: "invitation", "data-key": text },
    qr && qrCode(qr),
    el("p", {}, "On the new device, run:"),
    copyable(`peerfs join ${text} ~/${folder.name}`),
    el("p", { class: "muted" },
      "It works once, within 24 hours, for anybody who has it. Send it privately."),
    el("ul", { class: "problems" },
      warnings.map((warning) => problem({ severity: "warning", text: warning }))),
    el("div", { class: "buttons end" }, button("Cancel all invitations", cancel)));
}

export function openInvite(folder) {
  let role = "writer";
  let result;

  async function create() {
    result = await call("invite", { folder: hex(folder.name), role: hex(role) });
    redraw();
  }
  // Without a role, the command asks whether the device is the user's own.
  const pair = () => runJob(`Invite a device to ${folder.name}`, "pair",
    { folder: hex(folder.name), role: role === "writer" ? "" : hex(role) });
  const choice = ([value, meaning]) => el("label", { class: "choice" },
    el("input", { type: "radio", name: "role", checked: value === role, onchange: () => { role = value; } }),
    el("span", {}, el("strong", {}, value), " ", muted(meaning)));

  openDialog(`Invite a device to ${folder.name}`, () => {
    if (result && !errorsOf(result)) return invitation(folder, result);
    return [
      el("fieldset", {}, el("legend", {}, "Its role"), Object.entries(ROLES).map(choice)),
      result && errorsOf(result).map(failure),
      el("p", {}, muted("A code works on this network. An invitation is longer, and can be sent in a message.")),
      el("div", { class: "buttons end" },
        button("Create invitation", create),
        button("Show a code", pair, { class: "primary" })),
    ];
  });
}
