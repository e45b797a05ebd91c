// SPDX-License-Identifier: MIT
// Create directories, and rename, move and delete entries.

import { call } from "./api.js";
import { errorOf, labelOf, runBatch } from "./batch.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, count } from "./format.js";
import { omissionRemark } from "./local.js";
import { baseName, childOf, hex, isMounted, pathOf, splitPath, stepsTo } from "./paths.js";
import { link } from "./route.js";
import { query, redraw, refresh } from "./store.js";
import { button, failure, field, form, icon, loading, muted, name } from "./widgets.js";

// Ask for a name until use(name) succeeds.
function askName(title, verb, initial, use) {
  let error;
  async function submit({ entry }) {
    const text = entry.trim();
    if (entry === initial) error = undefined;
    else if (/^\.{0,2}$|\//.test(text)) error = "a name cannot be empty, “.” or “..”, or contain “/”";
    else ({ error } = await use(text));
    if (!error) closeDialog();
    refresh({ afterAction: true });
    redraw();
  }
  openDialog(title, () => [
    form(verb, submit, field("Name", { name: "entry", value: initial, dir: "auto", autocomplete: "off" })),
    error && failure(error),
  ]);
  const input = document.querySelector("[name=entry]");
  input.focus();
  input.setSelectionRange(0, initial.replace(/(.)\.\w+$/, "$1").length);
}

export const newDirectoryButton = (dir) => dir.folder.uploads && button("New directory", () =>
  askName("New directory", "Create", "", (text) => call("mkdir", { path_hex: dir.hex + hex(`/${text}`) })));

let renamed; // the path that the user has last tried to rename

export const wasRenamed = (path) => path.hex === renamed;

export const renameButton = (path) => path.folder.edits && button("Rename", () => {
  const [parent, old] = splitPath(path);
  askName(["Rename ", name(baseName(path.text))], "Rename", old, async (text) => {
    renamed = path.hex;
    const result = await call("rename", { path_hex: path.hex, to_hex: parent + hex(`/${text}`) });
    if (result.error) renamed = undefined;
    return result;
  });
});

// Return a directory with its subdirectories, which a sorted listing has first.
function subdirectories(at) {
  const entries = [];
  for (;;) {
    const page = query("list_sorted", { path_hex: at, skip: entries.length, hide_dots: true }, { once: true });
    if (!page || page.error) return page;
    entries.push(...page.entries.filter(({ type }) => type === "dir"));
    if (!page.more || page.entries.at(-1)?.type !== "dir") return { dir: pathOf(page, "path"), entries };
  }
}

// All items are in one directory. The server replaces nothing at the destination.
function openMove(items) {
  const { folder } = items[0].path, [from] = splitPath(items[0].path);
  let to = from;
  const goTo = (label, at, attributes) => button(label, () => {
    to = at;
    redraw();
  }, { "data-key": at, ...attributes });
  const moved = (path) => to + path.hex.slice(from.length);
  const move = () => runBatch(items,
    { verb: "Move", operation: "rename", parametersOf: ({ path }) => ({ path_hex: path.hex, to_hex: moved(path) }) },
    { verb: "Move back", operation: "rename", parametersOf: ({ path }) => ({ path_hex: moved(path), to_hex: path.hex }) });
  openDialog([labelOf("Move", items), " to"], () => {
    const { dir, entries, error } = subdirectories(to) ?? {};
    if (!dir) return error ? failure(error) : loading();
    const steps = stepsTo({ text: dir.text.slice(folder.root.text.length), hex: to.slice(folder.root.hex.length) });
    const choices = entries.map((entry) => childOf(dir, entry))
      .filter((choice) => !items.some(({ path }) => path.hex === choice.hex));
    return [
      el("nav", { class: "crumbs", "aria-label": "Destination" }, [{ text: folder.name, hex: "" }, ...steps].map((step, i) => [
        i > 0 && muted("/"),
        goTo(name(step.text), folder.root.hex + step.hex, { class: "link", "aria-current": i === steps.length && "true" }),
      ])),
      el("div", { class: "destinations" },
        choices.map((choice) => goTo([icon("dir"), name(baseName(choice.text))], choice.hex)),
        !choices.length && el("p", { class: "muted centred" }, "No directories here")),
      el("div", { class: "buttons end" },
        button("Cancel", closeDialog), button("Move here", move, { class: "primary", disabled: to === from })),
    ];
  });
}

export const moveButton = (items) => items[0].path.folder.edits && button("Move", () => openMove(items));

// The stamp identifies the contents that the user has seen. The server deletes no others.
const DELETE = { verb: "Delete", operation: "delete", parametersOf: ({ path, stamp }) => ({ path_hex: path.hex, stamp }) };
const RESTORE = { verb: "Restore", operation: "put_back", parametersOf: ({ path }) => ({ path_hex: path.hex }) };

// The page deletes only what can be restored. Say how to go on with a directory that has other files.
function localFilesAdvice({ path, error }) {
  if (!error.includes("ignored files")) return undefined;
  if (!isMounted(path)) return el("p", {}, "Delete it in the file manager of the computer that serves this page.");
  const { name: folder, root } = path.folder;
  return [
    omissionRemark(path, "The history leaves"),
    el("p", {}, "To keep them in the history, share them first. To lose them for good, delete the directory in your file manager."),
    el("div", { class: "buttons" },
      el("a", { class: "button", href: link("files", { folder, dir: path.hex.slice(root.hex.length) }) }, "Open ", name(baseName(path.text)))),
  ];
}

function confirmDelete(items) {
  const seen = [];
  for (const item of items) {
    const found = item.entry.type === "file" ? { ...item.entry, files: 1 }
      : query("delete", { path_hex: item.path.hex, dry_run: true }, { once: true });
    if (!found) return loading();
    seen.push({ ...found, ...item });
  }
  const refused = seen.filter(({ error }) => error);
  if (items.length === 1 && refused.length) return [failure(refused[0].error), localFilesAdvice(refused[0])];
  const sum = (key) => seen.reduce((total, item) => total + (item[key] ?? 0), 0);
  const amount = `${count(sum("files"), "file")} (${bytes(sum("size"))})`;
  const effect = items.length > 1
    ? `This deletes ${amount} on every computer. You can restore them from “Removed files” until their history expires.`
    : [items[0].entry.type === "dir" && `It holds ${amount}. `,
      "It is deleted on every computer. You can restore it from “Removed files” until its history expires."];
  return [
    el("p", {}, effect),
    refused.map((item) => [el("p", { class: "failure" }, icon("error"), el("span", {}, "Cannot delete ", errorOf(item))), localFilesAdvice(item)]),
    el("div", { class: "buttons end" }, button("Cancel", closeDialog),
      button("Delete", () => runBatch(seen, DELETE, RESTORE),
        { class: "primary danger", disabled: refused.length === items.length })),
  ];
}

// Each item has the entry of a listing.
export const deleteButton = (items) => items[0].path.folder.edits &&
  button("Delete", () => openDialog([labelOf("Delete", items), "?"], () => confirmDelete(items)), { class: "danger" });
