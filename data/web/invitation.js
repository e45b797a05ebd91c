// SPDX-License-Identifier: MIT
// Show a printed invitation, with its QR code and how long it works.

import { act } from "./actions.js";
import { withoutCommands } from "./advice.js";
import { el, svg } from "./dom.js";
import { sentence } from "./format.js";
import { hex } from "./paths.js";
import { button, copyable, problem } from "./widgets.js";

const QUIET_ZONE = 4; // modules

function qrCode(rows) {
  const size = rows.length + 2 * QUIET_ZONE;
  const squares = rows.flatMap((row, y) => [...row].map((module, x) =>
    (module === "1" ? `M${x + QUIET_ZONE} ${y + QUIET_ZONE}h1v1h-1z` : "")));
  return svg("svg",
    { class: "qr", viewBox: `0 0 ${size} ${size}`, role: "img", "aria-label": "The invitation as a QR code" },
    svg("path", { d: squares.join("") }));
}

export function invitationView({ folders, text, qr }, warnings, isForServer) {
  const cancel = () => act("Cancel the invitations", "uninvite", { folder: folders.map(hex) });
  return el("div", { class: "invitation", "data-key": text },
    qr && !isForServer && qrCode(qr),
    el("p", {}, isForServer ? "On the server, run this as the user of its daemon:" : "On the new computer, choose “Join a folder”, and paste this:"),
    copyable(isForServer ? `peerfs join ${text}` : text),
    el("p", { class: "muted" },
      "It works once, within 24 hours, for anybody who has it. Send it privately."),
    isForServer && el("p", {}, "Then open the server under “Computers”, and choose “Keep a full copy” for each folder."),
    el("ul", { class: "problems" },
      warnings.map((warning) => problem({ severity: "warning", text: sentence(withoutCommands(warning)) }))),
    el("div", { class: "buttons end" }, button("Cancel all invitations", cancel)));
}
