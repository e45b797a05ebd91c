// SPDX-License-Identifier: MIT
// The entries that exist only on this computer: why they are not shared, and how to share them.

import { call } from "./api.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, count, time } from "./format.js";
import { baseName, childOf, isMounted, kindOf, stepsTo, unhex } from "./paths.js";
import { personalVersions } from "./personal.js";
import { query, redraw, UNTIL_ACTION } from "./store.js";
import { badge, button, failure, forScreenReaders, icon, iconButton, muted, name, table } from "./widgets.js";

const STEP = 100; // rows that "Show more" adds
const NAMED_MAX = 3;
const COLUMNS = [["Name", "title"], ["Size", "number"], ["Modified"], ["Why it is not shared"], [forScreenReaders("Actions"), "actions"]];

let shown = {}; // the list that is on the screen, and its number of rows

// Return the first local entries of a directory, or those below it that match words. Each answer says
// where the next one starts.
export function localEntries(dir, { words, showsHidden, stamp } = {}) {
  if (!isMounted(dir)) return { entries: [] };
  const key = JSON.stringify([dir.hex, words]), entries = [];
  const search = words && { words, hide_dots: !showsHidden && !/(^|[ /])\./.test(words) };
  let answer = { more: true }, first;
  if (shown.key !== key) shown = { key, rows: STEP };
  while (answer?.more && entries.length < shown.rows) {
    answer = query("local_entries", { path_hex: dir.hex, ...search, skip: answer.skip, after_hex: answer.after_hex },
      { once: words && UNTIL_ACTION, stamp });
    first ??= answer;
    entries.push(...answer?.entries ?? []);
  }
  return { ...first, entries, more: answer?.more, error: answer?.error, isPartial: !answer };
}

function reasonOf({ pattern, builtin, sharing }) {
  if (pattern) return ["ignored by ", el("code", {}, name(pattern))];
  if (builtin) return `built-in rule for ${builtin}`;
  return sharing === "apply" ? "no rule ignores it now" : sharing === "parent" ? "its directory is not shared" : "never shared";
}

const OBSTACLES = {
  never: () => "It is useful only on this computer, so it cannot be shared.",
  parent: () => "Its directory is not shared. Share that directory, or move this out of it.",
  nested_rules: () => "To share it, remove that rule from the .peerfsignore in its directory or in one above. Then come back here.",
};

async function addException(folder, { sharing, exception_hex: exception }) {
  const local = sharing === "local_rules";
  const { error, fingerprint, text_hex: text } = await call("rules_get", { folder, local });
  return error ?? (await call("rules_set",
    { folder, local, fingerprint, text: `${unhex(text).replace(/[^\n]$/, "$&\n")}${unhex(exception)}\n` })).error;
}

// "ignore apply" lists what it would share, and asks. It lists only what no rule ignores, so the page
// asks in its place if the rules must change first.
async function share(path, entry) {
  const { questionView, runJob } = await import("./questions.js");
  const title = `Share ${baseName(path.text)}`;
  if (entry.sharing === "apply") return runJob(title, "share_local", { path: path.hex });
  let error, isBusy;
  async function answer(isYes) {
    if (isBusy) return undefined;
    if (!isYes) return closeDialog();
    isBusy = true;
    error = await addException(path.folder.name, entry);
    isBusy = false;
    return error ? redraw() : (await import("./actions.js")).act(name(title), "share_local", { path: path.hex });
  }
  return openDialog(name(title), () => [
    el("p", {}, "To share it, the line ", el("code", {}, name(unhex(entry.exception_hex))), " is added to the rules for ",
      entry.sharing === "local_rules" ? "this computer." : "all computers."),
    error && failure(error),
    questionView({ text: "Add the line, and share it with all members?", default: false }, answer),
  ]);
}

function openLocal(path, entry) {
  const title = baseName(path.text);
  const sharing = () => [
    el("p", {}, "If you share it, every member of the folder can read it."),
    el("div", { class: "buttons end" }, button("Cancel", closeDialog), button("Share it…", () => share(path, entry), { class: "primary" })),
  ];
  openDialog(name(title), () => [
    entry.sealed
      ? el("p", {}, "This file is personal. The other computers store a sealed copy of each save, but other people cannot open it. ",
        el("code", {}, "peerfs why"), " names the computers and papers that can.")
      : el("p", {}, `This is only on this computer. It has no second copy${entry.sealed === undefined ? " and no history" : ""}.`),
    el("p", {}, "Reason: ", reasonOf(entry), entry.rule_file && ` in ${entry.rule_file}`, "."),
    entry.hides && el("p", {}, "It hides a shared entry of the same name. Rename one of them."),
    entry.sealed !== undefined && personalVersions(path),
    OBSTACLES[entry.sharing] ? el("p", {}, OBSTACLES[entry.sharing]()) : entry.sharing && path.folder.edits && !entry.hides && sharing(),
  ]);
}

function row(entry, dir, linkTo) {
  const path = childOf(dir, entry), steps = stepsTo(childOf({ text: "", hex: "" }, entry));
  const label = name(steps.pop().text), open = () => openLocal(path, entry);
  const title = entry.type === "dir" ? el("a", { class: "opener", href: linkTo(path.hex) }, label) : button(label, open, { class: "link opener" });
  const parent = steps.length > 0 &&
    el("a", { class: "parent", href: linkTo(dir.hex + steps.at(-1).hex) }, steps.map((step) => [name(step.text), "/"]));
  return {
    key: path.hex,
    cells: [
      el("div", { class: "entry" }, icon(kindOf(entry)), el("span", {}, title, badge("local", "warning"), entry.sealed && badge("sealed copy"), parent)),
      entry.type === "file" && bytes(entry.size ?? 0),
      muted(time(entry.modified_ms ?? 0)),
      muted(reasonOf(entry)),
      iconButton("more", `Details of ${entry.name}`, open),
    ],
  };
}

// Show the result of localEntries(). linkTo(hex) returns the address of a directory.
export function localList(dir, { entries, more, error }, linkTo) {
  function showMore() {
    shown.rows = entries.length + STEP;
    redraw();
  }
  const remark = entries.some((entry) => entry.sealed)
    ? "These are not shared. Only those marked “sealed copy” have a second copy." : "These are not shared, and have no second copy.";
  return (entries.length > 0 || error) && el("section", { class: "local", "data-key": "local" },
    el("h3", {}, "Only on this computer ", muted(remark)),
    entries.length > 0 && table("files", COLUMNS, entries.map((entry) => row(entry, dir, linkTo))),
    error && failure(error),
    more && el("div", { class: "pager buttons" }, button("Show more", showMore)));
}

// Name the local entries below a shared directory. subject says what leaves them out.
export function omissionRemark(dir, subject) {
  const answer = isMounted(dir) && query("ignored_paths", { path_hex: dir.hex, limit: NAMED_MAX });
  if (!answer?.count) return undefined;
  const names = answer.ignored.map(({ path, directory }) => baseName(path) + (directory ? "/" : ""));
  return el("p", { class: "muted omission" }, `${subject} out ${count(answer.count, "entry that is", "entries that are")} only on this computer: `,
    name(names.join(", ")), answer.count > names.length ? " and more." : ".");
}
