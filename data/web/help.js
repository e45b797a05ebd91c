// SPDX-License-Identifier: MIT
// Where the page does the usual tasks, and where the manual is.

import { el } from "./dom.js";
import { link } from "./route.js";
import { setting } from "./widgets.js";

// Each row has a task, how to do it, and the view in which that begins.
const TASKS = [
  ["Make my files safe", "A folder is safe when two computers keep a full copy. Choose “Add a computer”, and enter its code on the other one.",
    "devices", "Computers"],
  ["Get a file back", "Open “Removed files”, or the details of a file for its earlier versions.", "files", "Files"],
  ["Free space", "Remove the originals, or store a folder on demand. Its files stay visible, and are downloaded when you open them.",
    "space", "Space"],
  ["Work without a network", "A full copy always works. Otherwise, choose “Always Keep Here” in the details of a file or directory.",
    "files", "Files"],
  ["Sync away from home", "Use a VPN, add a rented server, or turn on “Away from home” on each computer.", "devices", "Computers"],
  ["Print or replace my recovery paper", "See “Recovery”, below the list of computers.", "devices", "Computers"],
  ["A computer was lost or stolen",
    "On another computer, open the lost one and choose “Lost or stolen”. If that is not possible, choose “Join a folder” on a new one, and use your recovery paper.",
    "devices", "Computers"],
  ["Replace, hand down or sell this computer",
    "Add the new computer first. Then choose “Leave the folder” for each folder. peerfs checks that another computer has everything, and names what stays here.",
    "settings", "Settings"],
];

export const helpView = ({ overview }) => [
  el("h2", { class: "page-title" }, "Help"),
  el("ul", { class: "card flush settings" }, TASKS.map(([task, how, view, title]) =>
    setting(task, how, overview.folders.length > 0 && el("a", { class: "button", href: link(view) }, title)))),
  el("p", { class: "muted" }, "For the manual, run ", el("code", {}, "man peerfs"), " in a terminal. If something does not work, run ",
    el("code", {}, "peerfs doctor"), "."),
];
