// SPDX-License-Identifier: MIT
// The file browser. It asks for one page of a directory, or of a search, at a time.

import { openDetails } from "./details.js";
import { openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { folderPage, folderTabs } from "./folder.js";
import { number, time } from "./format.js";
import { guestBadges } from "./guests.js";
import { localEntries, localList, omissionRemark } from "./local.js";
import { baseName, childOf, hex, isPhotoOrVideo, kindOf, pathOf, rootOf, showsHidden, stepsTo } from "./paths.js";
import { fixButton } from "./problems.js";
import { recentChanges, removedFiles } from "./recent.js";
import { claimOf, copiesOf, directoryResidency, sizeOf, whereOf } from "./residency.js";
import { link } from "./route.js";
import { isSelecting, selectButton, selectionBar, selector } from "./selection.js";
import { linkList, shareButton, zipButton } from "./share.js";
import { query, UNTIL_ACTION } from "./store.js";
import { withSums } from "./sums.js";
import { grid, thumbnail } from "./thumbnails.js";
import { newDirectoryButton } from "./tidy.js";
import { uploadButton, uploadDropped } from "./upload.js";
import { drawViewer, openViewer, PAGE } from "./viewer.js";
import {
  badge, button, empty, failure, forScreenReaders, icon, iconButton, loading, muted, name, table,
} from "./widgets.js";

const JUMPS_MAX = 100; // pages in each direction that the pager offers
const MATCHES_MAX = 1000; // a search ends there, because all its results are sorted together
const SORTS = { name: "Name", size: "Size", modified: "Modified" };
// The lists that a search filters. Anywhere else, it looks at the present files of the whole folder.
const SEARCHED_LISTS = new Map([["changes", "Search recent changes"], ["removed", "Search removed files"]]);

let last; // the page that stays while another one of the same directory is loading

const linkTo = ({ folder, dir, sort, down, hidden, layout }, changes) =>
  link("files", { folder, dir, sort, down, hidden, layout, ...changes });

const sameList = (route, changes) => linkTo(route, { search: route.search, list: route.list, ...changes });

const skipOf = (route) => Math.max(0, Math.floor(route.skip) || 0);

const stampOf = (folder) => [folder.bundles, folder.pieces].join();

const localStampOf = (folder) => [folder.bundles, folder.ignored_files].join();

const localListOf = ({ route }, dir, local) =>
  localList(dir, local, (path) => linkTo(route, { dir: path.slice(dir.folder.root.hex.length), layout: "" }));

const hasOnlyShared = (local) => !local.entries.length && !local.isPartial && !local.error;

function breadcrumbs({ folder, route }, dir) {
  const relative = { text: dir.text.slice(dir.folder.root.text.length), hex: route.dir ?? "" };
  const steps = [{ text: folder.name, hex: "" }, ...stepsTo(relative)];
  return el("nav", { class: "crumbs", "aria-label": "Path" }, steps.map((step, i) => [
    i > 0 && muted("/"),
    el("a", { href: linkTo(route, { dir: step.hex, layout: "" }),
      "aria-current": i === steps.length - 1 && "page" },
      name(step.text)),
  ]));
}

const openMenu = (route, dir, uploadDir) => openDialog(name(baseName(dir.text)), () => el("div", { class: "menu" },
  uploadDir && [newDirectoryButton(dir), uploadButton(uploadDir, true)],
  zipButton(dir),
  omissionRemark(dir, "The zip leaves"),
  shareButton(dir, "dir"),
  directoryResidency(dir),
  button("Show hidden files", () => location.replace(sameList(route, { hidden: !route.hidden })),
    { role: "switch", "aria-checked": String(Boolean(route.hidden)) })), "narrow");

function toolbar(context, dir, uploadDir, isLocal) {
  const { route } = context;
  const list = SEARCHED_LISTS.has(route.list) && route.list;
  const oninput = ({ target }) => location.replace(linkTo(route, { list, search: target.value }));
  const label = SEARCHED_LISTS.get(list) ?? "Search all names";
  return el("div", { class: "card-head toolbar" },
    breadcrumbs(context, dir),
    el("div", { class: "buttons" },
      el("input", {
        type: "search", placeholder: label, "aria-label": label, value: route.search, dir: "auto", oninput,
      }),
      uploadDir && uploadButton(uploadDir),
      !isLocal && iconButton("more", "More actions", () => openMenu(route, dir, uploadDir))));
}

function sorter(route, sort) {
  const isChosen = sort === (route.sort ?? "name");
  const href = linkTo(route, { sort, down: isChosen ? !route.down : sort !== "name" });
  return el("a", { href, "aria-label": `Sort by ${sort}`, "aria-current": isChosen && "true" },
    SORTS[sort], isChosen && (route.down ? " ▾" : " ▴"));
}

function opener(entry, { route, selectable }, path, label) {
  if (selectable) return selector(entry, selectable, label);
  if (entry.type === "file") return button(label, () => openViewer(entry, skipOf(route)), { class: "link opener" });
  const dir = path.hex.slice(path.folder.root.hex.length);
  return el("a", { class: "opener", href: entry.type === "dir" && linkTo(route, { dir, layout: "" }) }, label);
}

const detailsButton = (entry, path) => iconButton("more", `Details of ${entry.name}`, () => openDetails(path, entry));

function tile(entry, context, dir) {
  const path = childOf(dir, entry), kind = kindOf(entry);
  return el("li", { "data-key": path.hex, title: entry.name },
    opener(entry, context, path, [icon(kind), name(baseName(entry.name)),
      kind === "image" && thumbnail(path, entry, !context.overview.files_only && entry.local >= entry.size)]),
    entry.conflict_copy && badge("conflict", "warning"), guestBadges(path),
    entry.type !== "file" && !context.selectable && detailsButton(entry, path));
}

// After a search, the name of an entry is its path in the folder.
function row(entry, context, dir) {
  const { route } = context;
  const path = childOf(dir, entry);
  const steps = stepsTo(childOf({ text: "", hex: "" }, entry));
  const title = opener(entry, context, path, name(steps.pop().text));
  const parent = steps.length > 0 && el("a", { class: "parent", href: linkTo(route, { dir: steps.at(-1).hex }) },
    steps.map((step) => [name(step.text), "/"]));
  return {
    key: path.hex,
    cells: [
      el("div", { class: "entry" }, icon(kindOf(entry)),
        el("span", {}, title, entry.conflict_copy && badge("conflict", "warning"), claimOf(entry), guestBadges(path), parent)),
      sizeOf(entry),
      muted(time(entry.modified_ms)),
      ...context.overview.files_only ? [] : [whereOf(entry), copiesOf(entry)],
      !context.selectable && detailsButton(entry, path),
    ],
  };
}

// Photos are a grid by default, except where their thumbnails would fill an on-demand desktop.
function entryList(context, dir, entries) {
  const { route, overview: { files_only: filesOnly } } = context;
  const photos = entries.filter((entry) => kindOf(entry) === "image" && (filesOnly || entry.local >= entry.size));
  const isAlbum = photos.length > entries.filter((entry) => !isPhotoOrVideo(entry)).length;
  const isGrid = route.layout ? route.layout === "grid" : isAlbum && !route.search;
  const other = isGrid ? "rows" : "grid";
  const columns = [["Name", "title"], ["Size", "number"], ["Modified"],
    ...filesOnly ? [] : [["On this computer"], ["Copies"]], [forScreenReaders("Actions"), "actions"]];
  const shown = { ...context, selectable: isSelecting(dir) && entries };
  return [
    shown.selectable ? selectionBar(dir, entries) : el("div", { class: "arrange" },
      !route.search && [muted("Sort by"), Object.keys(SORTS).map((sort) => sorter(route, sort)), selectButton(dir)],
      iconButton(other, `Show as ${other}`, () => location.replace(sameList(route, { layout: other, skip: route.skip })))),
    isGrid ? grid(entries.map((entry) => tile(entry, shown, dir)), [dir.hex, route.search, skipOf(route)].join())
      : table("files", columns, withSums(entries, dir).map((entry) => row(entry, shown, dir))),
  ];
}

// total is undefined if it is not known.
function pager(route, more, total) {
  const skip = skipOf(route), pages = [];
  const goTo = (to) => location.assign(sameList(route, { skip: to }));
  const end = Math.min(total ?? skip + 1, skip + JUMPS_MAX * PAGE);
  for (let at = Math.max(0, skip - JUMPS_MAX * PAGE); at < end; at += PAGE) {
    pages.push(el("option", { value: at, selected: at === skip }, total
      ? `${number(at + 1)}–${number(Math.min(at + PAGE, total))} of ${number(total)}` : `Page ${at / PAGE + 1}`));
  }
  return (more || skip > 0) && el("nav", { class: "pager buttons", "aria-label": "Pages" },
    iconButton("previous", "Previous", () => goTo(skip - PAGE), { disabled: !skip }),
    el("select", { "aria-label": "Page", "data-key": skip, onchange: ({ target }) => goTo(target.value) }, pages),
    iconButton("next", "Next", () => goTo(skip + PAGE), { disabled: !more }));
}

const pagedBy = (route) => (items, render) => [
  render(items.slice(skipOf(route), skipOf(route) + PAGE)),
  pager(route, items.length > skipOf(route) + PAGE, items.length),
];

function listing(context, dir, page, ifEmpty) {
  if (!page) return loading();
  if (page.error) return failure(page.error);
  if (!page.entries.length && !page.more && !skipOf(context.route)) return ifEmpty;
  return [entryList(context, dir, page.entries), pager(context.route, page.more, page.total)];
}

// Each answer says where the next one starts. The results so far are shown meanwhile.
// Only the parts that have found something are repeated when the folder changes.
function searchPage({ route, folder }, root, skip) {
  const found = [];
  let answer = { more: true };
  while (answer?.more && found.length < MATCHES_MAX) {
    answer = query("search",
      { path_hex: root.hex, words: route.search, after_hex: answer.after_hex, hide_dots: !showsHidden(route) },
      { once: UNTIL_ACTION, stamp: stampOf(folder), isFinal: ({ entries }) => !entries?.length });
    found.push(...answer?.entries ?? []);
  }
  const { compare } = new Intl.Collator(undefined, { numeric: true });
  const order = (a, b) => (b.type === "dir") - (a.type === "dir") || compare(a.name, b.name);
  const entries = found.sort(order).slice(skip, skip + PAGE);
  return { entries, more: found.length > skip + PAGE, total: found.length, error: answer?.error, isPartial: !answer, isCut: answer?.more };
}

function searchResults(context, root) {
  const { route } = context;
  const page = searchPage(context, root, skipOf(route));
  drawViewer(route, root, (skip) => searchPage(context, root, skip));
  const local = localEntries(root, { words: route.search, showsHidden: showsHidden(route), stamp: localStampOf(context.folder) });
  return [
    listing(context, root, page, !page.isPartial && hasOnlyShared(local) && empty("file", "No name contains that",
      el("a", { class: "button", href: sameList(route, { list: "removed" }) }, SEARCHED_LISTS.get("removed")))),
    page.isCut && el("p", { class: "muted centred" }, `The search has stopped after ${number(page.total)} matches. To find others, add a word.`),
    localListOf(context, root, local),
    (page.isPartial || local.isPartial) && el("p", { class: "loading muted" }, "Searching…"),
  ];
}

function directory(context, root) {
  const { folder, route } = context;
  const path = root.hex + (route.dir ?? "");
  function pageAt(skip) {
    return query("list_sorted",
      { path_hex: path, sort: route.sort, descending: Boolean(route.down), skip, hide_dots: !route.hidden },
      { stamp: stampOf(folder) });
  }
  const answer = pageAt(skipOf(route));
  if (answer || last?.path !== path) last = { path, answer };
  const local = localEntries({ ...root, hex: path }, { stamp: localStampOf(folder) });
  const named = [last.answer, local].find((one) => one?.path);
  const dir = { ...root, ...named ? pathOf(named, "path") : { hex: path } };
  const nothing = hasOnlyShared(local) && empty("dir", "This directory is empty");
  if (local.is_local) return { dir, isLocal: true, body: [nothing, localListOf(context, dir, local)] };
  if (last.answer?.error && local.isPartial) return { dir, body: loading() }; // It may be a local directory.
  drawViewer(route, dir, pageAt);
  return {
    dir,
    body: [listing(context, dir, last.answer, nothing), !answer && last.answer && loading(), localListOf(context, dir, local)],
    uploadDir: root.folder.uploads && hex(folder.name) + (route.dir ?? ""),
  };
}

function chosenList(context, root) {
  const { route } = context;
  if (route.list === "changes") return { body: recentChanges(root, pagedBy(route), showsHidden(route), route.search) };
  if (route.list === "removed") return { body: removedFiles(root, pagedBy(route), showsHidden(route), route.search) };
  if (route.search) return { body: searchResults(context, root) };
  if (route.list === "links") return { body: linkList() };
  return directory(context, root);
}

function mountRemark({ overview, folder }) {
  const mount = !overview.files_only && (fixButton(overview, "MOUNT", folder.name) ?? fixButton(overview, "MOUNT_AT", folder.name));
  return mount && el("div", { class: "unmounted buttons" },
    muted("This folder is not mounted. Programs cannot see it, and files that are only on this computer may not be listed."), mount);
}

export function filesView(context) {
  const { overview, folder } = context;
  if (folder.role === "helper") return folderPage(context, empty("helper", "This computer stores the files encrypted, and cannot read them"));
  const root = rootOf(folder, folder.allowed ?? overview);
  const { dir = root, body, uploadDir, isLocal } = chosenList(context, root);
  const ondrop = (event) => {
    event.preventDefault();
    if (uploadDir) uploadDropped(uploadDir, event.dataTransfer);
  };
  return el("section", { class: "card flush browser", ondrop, ondragover: (event) => event.preventDefault() },
    toolbar(context, dir, uploadDir, isLocal), folderTabs(context, (list) => linkTo(context.route, { list })), mountRemark(context), body);
}
