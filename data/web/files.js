// SPDX-License-Identifier: MIT
// The file browser. It asks for one page of a directory, or of a search, at a time.

import { openDetails } from "./details.js";
import { el } from "./dom.js";
import { time } from "./format.js";
import { childOf, hex, pathOf, rootOf, stepsTo } from "./paths.js";
import { openPreview } from "./preview.js";
import { recentChanges, removedFiles } from "./recent.js";
import { claimOf, copiesOf, residencyButtons, sizeOf, whereOf } from "./residency.js";
import { link } from "./route.js";
import { query, UNTIL_ACTION } from "./store.js";
import { withSums } from "./sums.js";
import { upload, uploadButton, uploadList } from "./upload.js";
import {
  badge, button, empty, failure, fixes, forScreenReaders, icon, loading, muted, name, table,
} from "./widgets.js";

const PAGE = 100; // as in the daemon
const SORTS = { name: "Name", size: "Size", modified: "Modified" };
const LISTS = [["", "Browse"], ["changes", "Recent changes"], ["removed", "Removed files"]];

let last; // the page that stays while another one of the same directory is loading

const linkTo = ({ folder, dir, sort, down }, changes) => link("files", { folder, dir, sort, down, ...changes });

const skipOf = (route) => Math.max(0, Math.floor(route.skip) || 0);

function breadcrumbs({ folder, route }, dir) {
  const relative = { text: dir.text.slice(rootOf(folder).text.length), hex: route.dir ?? "" };
  const steps = [{ text: folder.name, hex: "" }, ...stepsTo(relative)];
  return el("nav", { class: "crumbs", "aria-label": "Path" }, steps.map((step, i) => [
    i > 0 && muted("/"),
    el("a", { href: linkTo(route, { dir: step.hex }), "aria-current": i === steps.length - 1 && "page" },
      name(step.text)),
  ]));
}

function toolbar(context, dir, uploadDir) {
  const { route } = context;
  const oninput = ({ target }) => location.replace(linkTo(route, { search: target.value }));
  const label = "Search all names";
  return el("div", { class: "card-head toolbar" },
    breadcrumbs(context, dir),
    el("div", { class: "buttons" },
      el("input", {
        type: "search", placeholder: label, "aria-label": label, value: route.search, dir: "auto", oninput,
      }),
      uploadDir && uploadButton(uploadDir)));
}

const tabs = (route) => el("nav", { class: "tabs", "aria-label": "Lists" }, LISTS.map(([list, title]) =>
  el("a", { href: linkTo(route, { list }), "aria-current": list === (route.list ?? "") && "page" }, title)));

function heading(route, sort) {
  if (route.search) return SORTS[sort];
  const isChosen = sort === (route.sort ?? "name");
  const href = linkTo(route, { sort, down: isChosen ? !route.down : sort !== "name" });
  return el("a", { href, "aria-label": `Sort by ${sort}`, "aria-current": isChosen && "true" },
    SORTS[sort], isChosen && (route.down ? " ▾" : " ▴"));
}

// After a search, the name of an entry is its path in the folder.
function row(entry, { folder, route }, dir) {
  const path = childOf(dir, entry);
  const steps = stepsTo(childOf({ text: "", hex: "" }, entry));
  const label = name(steps.pop().text);
  const details = () => openDetails(path, entry);
  const open = () => openPreview(path, undefined, () => button("Versions", details));
  const title = entry.type === "dir"
    ? el("a", { href: linkTo(route, { dir: path.hex.slice(rootOf(folder).hex.length) }) }, label)
    : entry.type === "file" ? button(label, open, { class: "link" }) : label;
  const parent = steps.length > 0 && el("a", { class: "parent", href: linkTo(route, { dir: steps.at(-1).hex }) },
    steps.map((step) => [name(step.text), "/"]));
  return {
    key: path.hex,
    cells: [
      el("div", { class: "entry" }, icon(entry.type),
        el("span", {}, title, entry.conflict_copy && badge("conflict", "warning"), claimOf(entry), parent)),
      sizeOf(entry),
      muted(time(entry.modified_ms)),
      whereOf(entry),
      copiesOf(entry),
      el("div", { class: "buttons end" },
        residencyButtons(entry, path, "small wide"),
        button("Details", details, { class: "small", "aria-label": `Details of ${entry.name}` })),
    ],
  };
}

function entryTable(context, dir, entries) {
  const { route, overview: { files_only: filesOnly } } = context;
  const columns = [
    [heading(route, "name"), "title"], [heading(route, "size"), "number"], [heading(route, "modified")],
    [!filesOnly && "On this device"], [!filesOnly && "Copies"], [forScreenReaders("Actions"), "actions"],
  ];
  return table("files", columns, withSums(entries, dir).map((entry) => row(entry, context, dir)));
}

function pager(route, more) {
  const skip = skipOf(route);
  const step = (label, isPossible, to) => el("a", {
    class: "button small",
    href: isPossible && linkTo(route, { search: route.search, list: route.list, skip: to }),
  }, label);
  return (more || skip > 0) && el("nav", { class: "pager buttons end", "aria-label": "Pages" },
    step("First", skip > 0, 0), step("Previous", skip > 0, skip - PAGE), step("Next", more, skip + PAGE));
}

const pagedBy = (route) => (items, render) => [
  render(items.slice(skipOf(route), skipOf(route) + PAGE)),
  pager(route, items.length > skipOf(route) + PAGE),
];

function listing(context, dir, answer) {
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  if (!answer.entries.length && !skipOf(context.route)) return empty("dir", "This directory is empty");
  return [entryTable(context, dir, answer.entries), pager(context.route, answer.more)];
}

// Each answer says where the next one starts. The results so far are shown meanwhile.
function searchResults(context, root) {
  const { route } = context;
  const found = [];
  let answer = { more: true };
  while (answer?.more && found.length <= skipOf(route) + PAGE) {
    answer = query("search", { path_hex: root.hex, words: route.search, after_hex: answer.after_hex },
      { once: UNTIL_ACTION });
    found.push(...answer?.entries ?? []);
  }
  if (answer?.error) return failure(answer.error);
  if (answer && !found.length) return empty("file", "No name contains that");
  const { compare } = new Intl.Collator(undefined, { numeric: true });
  const order = (a, b) => (b.type === "dir") - (a.type === "dir") || compare(a.name, b.name);
  return [
    found.length > 0 && pagedBy(route)(found, (page) => entryTable(context, root, page.sort(order))),
    !answer && el("p", { class: "loading muted" }, "Searching…"),
  ];
}

export function notMounted(folder) {
  const advice = folder.problems.find((problem) => ["not_mounted", "no_mount_point"].includes(problem.id));
  return el("div", { class: "card" }, advice
    ? empty("dir", "This folder is not mounted", fixes(advice.fixes))
    : empty("helper", "A helper cannot read the files that it stores"));
}

function directory(context, root) {
  const { overview, folder, route } = context;
  const path = root.hex + (route.dir ?? "");
  const answer = query("list_sorted",
    { path_hex: path, sort: route.sort, descending: Boolean(route.down), skip: skipOf(route) },
    { stamp: [folder.bundles, folder.pieces].join() });
  if (answer || last?.path !== path) last = { path, answer };
  const dir = last.answer?.path ? pathOf(last.answer, "path") : { text: root.text, hex: path };
  const mayUpload = overview.uploads ?? (Boolean(folder.mount) && folder.role !== "reader");
  return {
    dir,
    body: listing(context, dir, last.answer),
    uploadDir: mayUpload && hex(folder.name) + (route.dir ?? ""),
  };
}

function chosenList(context, root) {
  const { route } = context;
  if (route.search) return { body: searchResults(context, root) };
  if (route.list === "changes") return { body: recentChanges(root, pagedBy(route)) };
  if (route.list === "removed") return { body: removedFiles(root, pagedBy(route)) };
  return directory(context, root);
}

export function filesView(context) {
  if (context.folder.role === "helper") return notMounted(context.folder);
  const root = rootOf(context.folder);
  const { dir = root, body, uploadDir } = chosenList(context, root);
  const ondrop = (event) => {
    event.preventDefault();
    if (uploadDir) upload(uploadDir, event.dataTransfer.files);
  };
  return el("section", { class: "card flush", ondrop, ondragover: (event) => event.preventDefault() },
    toolbar(context, dir, uploadDir), tabs(context.route), uploadList(), body);
}
