// SPDX-License-Identifier: MIT
// The overview: for each folder, whether it is safe, its problems, its space and its transfers.

import { act, confirmAct } from "./actions.js";
import { el } from "./dom.js";
import { bytes, capital, number } from "./format.js";
import { hex } from "./paths.js";
import { problemList } from "./problems.js";
import { ratesPanel } from "./rates.js";
import { spacePanel } from "./space.js";
import { button, empty, icon, muted, name, problem } from "./widgets.js";

// The tone and the words for a folder's "copies_verdict". Without a remark, the keepers are named.
const COPIES = {
  unknown: ["note", "Checking…", ""],
  not_safe: ["warning", "Not safe", "some of it is not known to be on a keeper"],
  unconfirmed: ["warning", "Not confirmed lately", "a keeper is away"],
  kept_here: ["note", "Kept here", "no other device keeps everything"],
  few_keepers: ["warning", "Too few keepers"],
  one_keeper: ["note", "One full copy"],
  safe: ["good", "Safe"],
};
const JOBS = {
  asking: ["warning", "waiting for your answer", "Continue"],
  running: ["note", "working…", "Show"],
  done: ["good", "finished", "Show"],
  failed: ["error", "did not finish", "Show"],
};

function verdict(folder) {
  const worst = folder.problems[0]?.severity ?? "note";
  let tone = worst;
  if (worst === "note" && folder.problems.some((p) => p.recent)) tone = "warning";
  else if (worst === "note" && folder.safety?.safe) tone = "good";
  return el("p", { class: `verdict ${tone}` }, icon(tone), capital(folder.verdict_text));
}

// Show a command whose dialog was closed, or is in another tab.
function pendingJob({ job, title, state }) {
  const [severity, text, label] = JOBS[state];
  const open = async () => (await import("./questions.js")).openJob(title, { job });
  return problem({ severity, text: `${title}: ${text}` },
    el("div", { class: "fixes" }, button(label, open, { class: "small", "data-key": job })));
}

const fact = (label, value, remark) =>
  el("div", {}, el("dt", {}, label), el("dd", {}, el("strong", {}, value), muted(remark)));

function filesFact({ role, files, size, local }) {
  if (role === "helper") return fact("Files", "Encrypted", "this device cannot read them");
  return fact("Files", number(files), size ? `${bytes(size)}; ${bytes(local)} here` : "");
}

function safetyFact({ role, files, keeps, safety, other_members: others, copies_verdict: copies }) {
  if (role === "helper" || role === "none" || !files) return undefined;
  const [tone, text, remark] = COPIES[copies];
  const lacks = (member) => safety?.lacking?.some(({ device }) => device === member.device);
  const names = others.filter((member) => member.keeper && !member.silent && !lacks(member)).map((member) => member.name);
  const keepers = ["kept by ", name([...(keeps ? ["this device"] : []), ...names].join(", "))];
  const reason = keeps && copies === "not_safe" ? "some of it is not known to be on another keeper" : remark;
  return fact("Your data", el("span", { class: tone }, text), reason ?? keepers);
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

function settings(folder) {
  const { name: title, paused, keeps, mount, mount_hex: path, role } = folder;
  const verb = paused ? "Resume" : "Pause";
  const keep = async () => (await import("./questions.js")).runJob(`Keep all of ${title} here`, "keep", { path, what: hex("all") });
  const onDemand = () => confirmAct({
    label: `Store ${title} on demand`,
    effect: "This device stops being a keeper, so the folder has one full copy less.",
    verb: "Stop keeping",
    dangerous: true,
  }, "keep", { path, what: hex("none") });
  return el("div", { class: "buttons" },
    button(verb, () => act(`${verb} ${title}`, verb.toLowerCase(), { folder: hex(title) }), { class: "small" }),
    Boolean(mount) && role !== "reader" &&
      button(keeps ? "Store on demand" : "Keep everything here", keeps ? onDemand : keep, { class: "small" }),
    button("Settings", async () => (await import("./settings.js")).openSettings(folder), { class: "small" }));
}

const folderCard = (folder, overview, isOpen) =>
  el("article", { class: "card folder", "data-key": folder.name },
    heading(folder),
    problemList(overview, overview.digest.filter(({ folders }) => folders.length === 1 && folders[0] === folder.name), folder.name),
    isOpen && [
      el("dl", { class: "facts" }, safetyFact(folder), filesFact(folder), devicesFact(folder)),
      el("div", { class: "panels" }, spacePanel(folder), ratesPanel(folder)),
      settings(folder),
    ]);

const addFolder = (home) => el("div", { class: "buttons" },
  button("Create a folder", async () => (await import("./setup.js")).openCreate(home)),
  button("Join a folder", async () => (await import("./setup.js")).openJoin(home)));

export function overviewView({ overview }) {
  const { folders, digest, home, jobs, unopened = [] } = overview;
  const pending = el("ul", { class: "problems jobs" }, jobs.map(pendingJob));
  if (!folders.length && !unopened.length) {
    return [pending, el("div", { class: "card" }, empty("dir", "No folders yet", addFolder(home)))];
  }
  const shared = [...digest.filter((message) => message.folders.length > 1), ...overview.device_problems];
  return [
    pending,
    shared.length > 0 && el("div", { class: "card", "data-key": "shared" }, problemList(overview, shared, "")),
    unopened.map((folder) => folderCard(folder, overview, false)),
    folders.map((folder) => folderCard(folder, overview, true)),
    addFolder(home),
  ];
}
