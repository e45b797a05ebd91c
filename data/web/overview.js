// SPDX-License-Identifier: MIT
// The overview: for each folder, whether it is safe, its problems, its space and its transfers.

import { act, confirmAct } from "./actions.js";
import { el } from "./dom.js";
import { bytes, capital, number } from "./format.js";
import { hex } from "./paths.js";
import { ratesPanel } from "./rates.js";
import { link } from "./route.js";
import { spacePanel } from "./space.js";
import { button, empty, fixes, icon, muted, name, problem } from "./widgets.js";

// The problems that can be fixed in this page.
const DECIDED_HERE = {
  conflicts: "Show the conflicts",
  mass_change: "Decide",
  large_change: "Decide",
  many_deleted: "Decide",
  quarantine: "Decide",
};

function verdict(folder) {
  const worst = folder.problems[0]?.severity ?? "note";
  const tone = worst === "note" && folder.safety?.safe ? "good" : worst;
  return el("p", { class: `verdict ${tone}` }, icon(tone), capital(folder.verdict_text));
}

function problems(list) {
  const fixesOf = (i) => JSON.stringify(list[i]?.fixes);
  // As in "peerfs status", fixes that several problems share follow the last of them.
  const controls = ({ id, folders, fixes: commands }, i) => el("div", { class: "fixes" },
    folders.length > 1 && muted(`Folders: ${folders.join(", ")}`),
    DECIDED_HERE[id] &&
      el("a", { class: "button small", href: link("conflicts", { folder: folders[0] }) }, DECIDED_HERE[id]),
    fixesOf(i) !== fixesOf(i + 1) && fixes(commands));
  return list.length > 0 &&
    el("ul", { class: "problems" }, list.map((one, i) => problem(one, controls(one, i))));
}

const fact = (label, value, remark) =>
  el("div", {}, el("dt", {}, label), el("dd", {}, el("strong", {}, value), muted(remark)));

function filesFact({ role, files, size, local }) {
  if (role === "helper") return fact("Files", "Encrypted", "this device cannot read them");
  return fact("Files", number(files), size ? `${bytes(size)}; ${bytes(local)} here` : "");
}

function safetyFact({ role, checking, safety, files, keeps, other_members: others, problems: list }) {
  const has = (...ids) => list.some(({ id, lapsed }) => !lapsed && ids.includes(id));
  const say = (tone, text, remark) => fact("Your data", el("span", { class: tone }, text), remark);
  if (role === "helper" || role === "none" || !files) return undefined;
  if (checking || !safety) return say("note", "Checking…", "");
  if (has("this_device_only", "no_keeper", "no_holder")) {
    return say("warning", "Not safe", "some of it is not known to be on a keeper");
  }
  if (list.some(({ lapsed }) => lapsed)) return say("warning", "Not confirmed lately", "a keeper is away");
  if (!safety.copies) return say("note", "Kept here", "no other device keeps everything");
  const names = others.filter((member) => member.keeper && !member.silent).map((member) => member.name);
  const keepers = ["kept by ", name([...(keeps ? ["this device"] : []), ...names].join(", "))];
  if (has("few_keepers")) return say("warning", "Too few keepers", keepers);
  return safety.safe ? say("good", "Safe", keepers) : say("note", "One full copy", keepers);
}

function devicesFact({ other_members: others }) {
  const connected = others.filter((member) => member.connected).length;
  return others.length
    ? fact("Other devices", `${connected} of ${others.length}`, "connected")
    : fact("Other devices", "None", "");
}

const heading = (folder) =>
  el("div", { class: "folder-head" },
    el("div", {}, el("h2", {}, folder.name), el("p", { class: "muted" }, name(folder.mount))),
    verdict(folder));

function settings({ name: title, paused, keeps, mount, mount_hex: path, role }) {
  const verb = paused ? "Resume" : "Pause";
  const keep = () => act(`Keep all of ${title} here`, "keep", { path, what: hex("all") });
  const onDemand = () => confirmAct({
    label: `Store ${title} on demand`,
    effect: "This device stops being a keeper, so the folder has one full copy less.",
    verb: "Stop keeping",
    dangerous: true,
  }, "keep", { path, what: hex("none") });
  return el("div", { class: "buttons" },
    button(verb, () => act(`${verb} ${title}`, verb.toLowerCase(), { folder: hex(title) }), { class: "small" }),
    Boolean(mount) && role !== "reader" &&
      button(keeps ? "Store on demand" : "Keep everything here", keeps ? onDemand : keep, { class: "small" }));
}

const folderCard = (folder, digest, isOpen) =>
  el("article", { class: "card folder", "data-key": folder.name },
    heading(folder),
    problems(digest.filter(({ folders }) => folders.length === 1 && folders[0] === folder.name)),
    isOpen && [
      el("dl", { class: "facts" }, safetyFact(folder), filesFact(folder), devicesFact(folder)),
      el("div", { class: "panels" }, spacePanel(folder), ratesPanel(folder)),
      settings(folder),
    ]);

const addFolder = (home) => el("div", { class: "buttons" },
  button("Create a folder", async () => (await import("./setup.js")).openCreate(home)),
  button("Join a folder", async () => (await import("./setup.js")).openJoin(home)));

export function overviewView({ overview: { folders, digest, home, unopened = [] } }) {
  if (!folders.length && !unopened.length) {
    return el("div", { class: "card" }, empty("dir", "No folders yet", addFolder(home)));
  }
  const shared = problems(digest.filter((message) => message.folders.length > 1));
  return [
    shared && el("div", { class: "card" }, shared),
    unopened.map((folder) => folderCard(folder, digest, false)),
    folders.map((folder) => folderCard(folder, digest, true)),
    addFolder(home),
  ];
}
