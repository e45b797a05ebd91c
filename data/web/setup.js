// SPDX-License-Identifier: MIT
// Create a folder, join one, and invite with a code. Each runs its command as a job of the server.

import { act } from "./actions.js";
import { call } from "./api.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { capital } from "./format.js";
import { hex } from "./paths.js";
import { query, redraw } from "./store.js";
import { button, failure, field, form, muted, name, problem } from "./widgets.js";

const POLL_MS = 500;

const buttons = (...children) => el("div", { class: "buttons end" }, children);
const large = (text) => el("p", { class: "words" }, text);

// Return what a job has printed, with "exit" once it has ended and "error" if it has failed.
function stateOf({ job, error }) {
  const answer = error ? { error } : query("job", { job }, { everyMs: POLL_MS }) ?? {};
  const failed = answer.exit ? answer.printed?.error ?? "the command was cancelled" : undefined;
  return { ...answer.printed, exit: answer.exit, error: answer.error ?? failed };
}

const cancel = ({ job }) => buttons(button("Cancel", () => {
  call("job", { job, cancel: true });
  closeDialog();
}, { "data-key": "cancel" }));

const choice = (attributes, title, meaning) => el("label", { class: "choice" },
  el("input", attributes), el("span", {}, el("strong", {}, title), " ", muted(meaning)));

const placeFields = () => [
  field("Directory on this device", { name: "path", placeholder: "~/Documents" }),
  choice({ type: "checkbox", name: "adopt" }, "Share the files that are in it (--adopt).",
    "The originals are kept beside it, as NAME.before-peerfs."),
  el("fieldset", {}, el("legend", {}, "What this device stores"),
    choice({ type: "radio", name: "store", value: "keep", checked: true }, "Everything.",
      "Your files are safe once two devices do that."),
    choice({ type: "radio", name: "store", value: "on-demand" }, "On demand.",
      "Files are downloaded when you open them.")),
];

function progress(started, { exit, fingerprint, messages = [], warnings = [] }) {
  if (exit === 0) {
    return [
      messages.map((line) => el("p", {}, capital(line))),
      el("ul", { class: "problems" }, warnings.map((text) => problem({ severity: "warning", text }))),
      buttons(button("Done", closeDialog),
        button("Mount it at every login", () => act("Turn on autostart", "autostart", {}), { class: "primary" })),
    ];
  }
  return [
    fingerprint && [el("p", {}, "Answer yes on the other device if it shows:"), large(fingerprint.join(" "))],
    el("p", { class: "loading muted" }, "Working… This continues if you close the page."),
    !started.adopts && cancel(started),
  ];
}

function openSetup(verb, home, fields) {
  let started;
  async function submit({ folder = "", code, at = "", path, adopt, store }) {
    const typed = path.trim();
    started = await call(verb.toLowerCase(), {
      path: hex(typed.startsWith("/") ? typed : `${home}/${typed.replace(/^~(\/|$)/, "")}`),
      folder: hex(folder.trim()), code, at: hex(at.trim()), adopt: Boolean(adopt), [store]: true,
    });
    started.adopts = Boolean(adopt);
    redraw();
  }
  openDialog(`${verb} a folder`, () => {
    const state = started && stateOf(started);
    return [
      el("div", { hidden: Boolean(state && !state.error) }, form(verb, submit, fields(), placeFields())),
      state && (state.error ? failure(state.error) : progress(started, state)),
    ];
  });
}

export const openCreate = (home) => openSetup("Create", home,
  () => field("Name", { name: "folder", placeholder: "docs" }));

export const openJoin = (home) => openSetup("Join", home, () => [
  field("Code or invitation from the other device",
    { name: "code", placeholder: "7-apple-zebra", autocomplete: "off" }),
  field("Its address, if it is on another network", { name: "at", required: false }),
]);

export async function openPairing(folder, role) {
  const started = await call("pair", { folder: hex(folder.name), role: hex(role) });
  const answer = (label, value, style) =>
    button(label, () => call("job", { job: started.job, answer: value }), { class: style, "data-key": label });
  openDialog(`Invite a device to ${folder.name}`, () => {
    const { error, exit, code, device, address, fingerprint } = stateOf(started);
    if (error) return failure(error);
    if (exit === 0) return [el("p", {}, name(device), " is joining."), buttons(button("Done", closeDialog))];
    if (fingerprint) {
      return [
        el("p", {}, el("strong", {}, name(device)), ` at ${address} has entered the code. Check that it shows:`),
        large(fingerprint.join(" ")),
        buttons(answer("Refuse", false), answer(`Let it join as ${role}`, true, "primary")),
      ];
    }
    return [
      el("p", {}, "On the other device, choose “Join a folder” or run peerfs join. Enter this within ten minutes:"),
      large(code ?? "…"),
      cancel(started),
    ];
  });
}
