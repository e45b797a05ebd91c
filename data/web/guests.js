// SPDX-License-Identifier: MIT
// The directories that are shared with guests: list them, invite a guest, and end a share.

import { administered } from "./computers.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { sentence } from "./format.js";
import { baseName, hex, isMounted } from "./paths.js";
import { query, redraw } from "./store.js";
import { badge, button, field, form, muted, name, setting } from "./widgets.js";

const runJob = async (...job) => (await import("./questions.js")).runJob(...job);

// The guest's folder names the share, because two guests can have one name.
const target = (share) => ({ device: hex(share.shared_as), folder: hex(share.shared_as) });

const textOf = ({ text }) => text.replace(/; no delay$/, "; no change is waiting to cross");

const canManage = (overview, folder) => administered(overview).some((one) => one.name === folder);

const chooseDate = async (share) => (await import("./devices.js")).openLastDay(["Change the last day of ", name(share.guest)],
  "After that day, nothing crosses. Nothing is deleted, and a later date resumes the share.",
  target(share), share.until_ms !== undefined);

// An invitation is a secret that no computer stores, so it cannot be shown again.
const inviteAgain = (share) => runJob(`A new invitation for ${share.guest}`, "invite",
  { folder: hex(share.guest_folder), role: hex(share.role), person: hex(share.guest) });

function confirmJob(title, effect, verb, operation, parameters) {
  openDialog(`${title}?`, () => [
    el("p", {}, effect),
    el("div", { class: "buttons end" },
      button("Cancel", closeDialog), button(verb, () => runJob(title, operation, parameters), { class: "primary danger" })),
  ]);
}

const retire = (share) => confirmJob(`End the work of ${share.guest}`,
  "The guest's remaining changes are brought in, and the guest's folder is removed from your computers.",
  "End it", "retire", target(share));

const promote = (share) => confirmJob(`Make ${share.guest} a member`,
  `The guest is invited to the whole folder ${share.folder}, with its history, repositories and .env files.`,
  "Send the invitation", "promote", { person: hex(share.guest), folder: hex(share.folder) });

function controls(share) {
  const isOpen = !share.revoked && share.state !== "lost";
  const control = (label, run) => button(label, () => run(share), { class: "small", "aria-label": `${label}: ${share.guest}` });
  return [
    share.mine && share.state === "active" && control("New invitation", inviteAgain),
    isOpen && control("Last day", chooseDate),
    isOpen && share.mine && share.named && control("Make a member", promote),
    isOpen && control("Revoke", () => runJob(`Revoke ${share.guest}`, "revoke", target(share))),
    control("End the work", retire),
  ];
}

// A guest's own share has no folder, so it gets no controls.
const sharesIn = (folder) => [...folder?.guests ?? [], ...folder?.as_guest ? [folder.as_guest] : []];

export function guestList(overview) {
  const shares = overview.folders.flatMap(sharesIn);
  return shares.length > 0 && el("section", { class: "group guests" },
    el("div", { class: "card-head" }, el("h2", {}, "Guests")),
    el("ul", { class: "card flush settings" }, shares.map((share) =>
      setting(name(share.place), sentence(textOf(share)), canManage(overview, share.folder) && controls(share)))),
    shares.some((share) => canManage(overview, share.folder)) && el("p", { class: "muted remark" },
      "“End the work” brings in the guest's last changes, and then removes the share. ",
      "“Revoke” shuts the guest out at once, such as after a theft. The guest keeps the present files in both cases."));
}

// The page always has this answer. That of a gateway has no guests, and no roles.
const latestOverview = () => query("overview", { first_paint: true });

const isWithin = (path, dir) => path === dir || path.startsWith(`${dir}/`);

const sharesOf = (path) => latestOverview()?.folders?.find((folder) => folder.name === path.folder.name)?.guests ?? [];

// Mark a directory that is shared with guests.
export const guestBadges = (path) => sharesOf(path).filter(({ place, state }) => place === path.text && state === "active")
  .map(({ guest }) => badge(["guest: ", name(guest)], "accent guest"));

// Name the guests of the directory that a path is in.
export const guestRemarks = (path) => sharesOf(path).filter(({ place }) => isWithin(path.text, place))
  .map((share) => el("p", { class: "guests" }, name(share.place), ` is ${textOf(share)}.`));

// Return the sentences, each after a blank, about the guests who get what is restored at a path.
export const restoreWarning = (path) => sharesOf(path)
  .filter(({ place, revoked, state }) => !revoked && state !== "lost" && (isWithin(path.text, place) || isWithin(place, path.text)))
  .map(({ guest }) => ` The guest ${guest} gets what is restored.`).join("");

async function openGuestInvite(path) {
  const { formWithJob, startJob } = await import("./questions.js");
  let started;
  function invite({ person, date, reader }) {
    const terms = { path: path.hex, person: hex(person.trim()), date: hex(date.trim()), role: hex(reader ? "reader" : "writer") };
    started = startJob("Invite a guest", "invite_guest", terms);
    redraw();
  }
  openDialog(["Invite a guest to ", name(baseName(path.text))], () => formWithJob(form("Continue", invite,
    el("p", {}, muted("A guest works in this directory with peerfs, and gets nothing else of the folder.")),
    field("The guest's name", { name: "person" }),
    field("Last day, such as 2027-03-31 or 2w (optional)", { name: "date", required: false }),
    el("label", { class: "choice" }, el("input", { type: "checkbox", name: "reader" }), "The guest only reads")), started));
}

export function guestButton(path) {
  const overview = latestOverview();
  return isMounted(path) && overview?.folders && canManage(overview, path.folder.name) &&
    button("Invite a guest", () => openGuestInvite(path));
}
