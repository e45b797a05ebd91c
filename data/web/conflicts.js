// SPDX-License-Identifier: MIT
// The conflicts of all folders.

import { act, confirmAct, errorsOf } from "./actions.js";
import { cannotCompare, comparison, isBinary, isMedia } from "./compare.js";
import { closeDialog, openDialog } from "./dialog.js";
import { el } from "./dom.js";
import { bytes, capital, number, time } from "./format.js";
import { baseName, hex } from "./paths.js";
import { openPreview, picture } from "./preview.js";
import { link } from "./route.js";
import { query, redraw } from "./store.js";
import { button, empty, failure, forScreenReaders, loading, muted, name } from "./widgets.js";

const PAGE = 50; // as in the server
// In the other kinds of conflict, only the location of one entry is in question.
const KINDS_WITH_SIDES = ["content", "name", "copy", "kept", "renamed"];

let opened; // the key of the expanded conflict; undefined for the first, and null for none
let chosenPair = 0;

const keyOf = (folder, conflict) => `${folder.name} ${conflict.path_hex}`;

// The server lists a conflict for each copy, but "resolve" decides for all copies of a file at once.
const copiesOf = (conflict) => (conflict.with?.path && KINDS_WITH_SIDES.includes(conflict.kind)
  ? conflict.group.filter((one) => one.with?.path_hex === conflict.with.path_hex) : [conflict]);

const isFirstCopy = (conflict, i, list) => !list.slice(0, i).some((earlier) =>
  earlier.path_hex !== conflict.path_hex && copiesOf(earlier).some((copy) => copy.path_hex === conflict.path_hex));

// List the versions in a conflict. "keep" is the argument of "resolve --keep", if there is one.
function sidesOf(conflict, ownName) {
  const { with: other, base } = conflict;
  // The sides of "renamed" are two separate files, and "resolve" removes neither.
  const hasChoice = KINDS_WITH_SIDES.includes(conflict.kind) && conflict.kind !== "renamed" && other?.type !== "dir";
  const titleOfSide = (side) => {
    if (conflict.kind === "renamed-twice") return side === other ? "Other name" : "Present name";
    if (side.type === "dir") return "A directory";
    if ("stored_for" in side) return name(side.stored_for || "An upload");
    if (side.path && other?.path && !("stored_for" in other) && !("stored_for" in conflict) &&
        other.device && other.device === conflict.device) {
      return el("span", {}, name(side.device), " (", name(baseName(side.path)), ")");
    }
    return name(side.device ?? (side === other ? "The other entry" : "This entry"));
  };
  const byName = (side) => ({ ...side, title: () => titleOfSide(side), keep: hasChoice && side.path_hex });
  const isOwn = (side) => side.device === ownName && !("stored_for" in side);
  // Only the two devices that took part can choose a removal.
  const removal = (side) => ({
    ...byName(side),
    keep: isOwn(side) !== isOwn(conflict) && hex(isOwn(side) ? "mine" : "theirs"),
  });
  return [
    other && (other.state ? removal(other) : byName(other)),
    ...copiesOf(conflict).map(byName),
    base && { ...base, title: () => "Earlier version", keep: hex("base"), isBase: true },
  ].filter(Boolean);
}

function sideCard(side, sides, resolve) {
  const path = side.file, others = sides.filter((one) => one !== side && !one.isBase);
  const what = side.isBase ? "the earlier version" : side.state ? "the removal" : "this version";
  const keep = () => resolve(side.keep, side.isBase ? what : [what, " from ", side.title()],
    sides.filter((one) => !one.isBase).length > 2 && others);
  return el("div", { class: "side" },
    el("strong", {}, side.title()),
    side.time_ms !== undefined &&
      muted(`${time(side.time_ms, true)}, ${side.state ?? bytes(side.size)}`),
    muted(side.isBase ? "The file before either computer changed it." : name(side.path?.slice(1))),
    side.version && picture(path, side),
    el("div", { class: "buttons" },
      resolve && side.keep && button([`Keep ${what}`, !side.isBase && forScreenReaders([" from ", side.title()])],
        keep, { class: "small" }),
      side.version && button(["Open", forScreenReaders([" ", side.title()])],
        () => openPreview(path, side, side.title), { class: "small" })));
}

function openMerge(path, title, fingerprint) {
  const label = () => ["Merge ", name(title)];
  const target = { path: path.hex, fingerprint };
  openDialog(label(), () => {
    const result = query("merge_preview", target, { once: true });
    if (!result) return loading();
    return errorsOf(result)?.map(failure) ?? [
      el("p", {}, "This text replaces the file on every computer. Both sides stay in the history."),
      el("pre", { class: "preview", tabindex: 0 }, result.lines),
      el("div", { class: "buttons end" },
        button("Cancel", closeDialog),
        button("Merge", () => act(label(), "merge", target), { class: "primary" })),
    ];
  }, "large");
}

function differences(sides) {
  const versions = sides.filter((side) => side.version), [, second, third] = versions;
  const candidates = versions.flatMap((right, i) => versions.slice(0, i).map((left) => [left, right]));
  const pairs = candidates.map((pair) => (pair[1]?.isBase ? pair.reverse() : pair));
  const choose = (i) => () => {
    chosenPair = i;
    redraw();
  };
  return second && [
    third && el("div", { class: "buttons", role: "group", "aria-label": "Versions to compare" },
      muted("Compare"),
      pairs.map(([left, right], i) => button([left.title(), " and ", right.title()], choose(i),
        { class: "small", "aria-pressed": String(i === chosenPair) }))),
    comparison(...(pairs[chosenPair] ?? pairs[0])),
  ];
}

const repository = ({ tips = [] }, resolve) => [
  el("div", { class: "sides" }, tips.map((tip) => el("div", { class: "side" },
    el("strong", {}, name(tip.device)), muted(name(tip.ref)), el("code", {}, tip.commit)))),
  resolve && el("div", { class: "buttons" },
    button("Keep every tip as a branch", () => resolve(hex("both"), "every tip"), { class: "primary" }),
    button("Keep this computer's", () => resolve(hex("mine"), "this computer's tips")),
    button("Keep the other computer's", () => resolve(hex("theirs"), "the other computer's tips"))),
];

const titleOf = (conflict) =>
  ((conflict.kind === "content" || conflict.kind === "name" || conflict.adopted) && conflict.with?.path) || conflict.path;

function conflictBody(folder, conflict, ownName) {
  const pathTo = (side) => ({ text: folder.mount + side.path, hex: folder.mount_hex + side.path_hex });
  const merge = () => openMerge(pathTo(conflict), baseName(titleOf(conflict)), conflict.fingerprint);
  const confirm = (keep, what, dropped) => confirmAct({
    label: ["Resolve ", name(baseName(titleOf(conflict)))],
    effect: ["This keeps ", what, " on every computer",
      dropped && [", and drops the versions from ", dropped.map((side, i) => [i > 0 && " and ", side.title()])],
      ". Replaced versions stay in the history."],
    verb: "Resolve",
  }, "resolve", { path: pathTo(conflict).hex, keep, fingerprint: conflict.fingerprint });
  const resolve = folder.allowed.edits && confirm; // a reader can only compare
  if (conflict.kind === "git") return repository(conflict, resolve);
  const sides = sidesOf(conflict, ownName).map((side) => ({ ...side, file: pathTo(side.path ? side : conflict) }));
  const isPair = copiesOf(conflict).length === 1;
  const isTwoEntries = KINDS_WITH_SIDES.includes(conflict.kind) && conflict.with?.path;
  const binary = sides.find((side) => side.version && !side.isBase && isBinary(side)), isText = !binary;
  return [
    el("div", { class: "sides" }, sides.map((side) => sideCard(side, sides, resolve))),
    resolve && (isTwoEntries || !sides.some((side) => side.keep && !side.isBase)) && el("div", { class: "buttons" },
      isText && isPair && conflict.version && conflict.with?.version && !conflict.repository && !conflict.adopted &&
        (conflict.base || ![conflict, conflict.with].some((side) => "stored_for" in side)) &&
        button("Merge…", merge, { class: "small" }),
      conflict.emptied_by &&
        button("Bring the files back", () => resolve(hex("base"), "the deleted files"), { class: "small" }),
      button(!isTwoEntries ? "Keep as it is" : isPair ? "Keep both" : "Keep all",
        () => resolve(hex("both"), "everything under its present name"), { class: "small" }),
      isTwoEntries && muted("Each stays under its present name.")),
    isText ? differences(sides) : !isMedia(binary) && cannotCompare("the file is not text in UTF-8"),
  ];
}

function conflictCard(overview, folder, conflict, isOpen) {
  const ownName = overview.peers.find((peer) => peer.self && peer.folder === folder.name)?.name;
  const toggle = () => {
    opened = isOpen ? null : keyOf(folder, conflict);
    chosenPair = 0;
    redraw();
  };
  return el("article", { class: "card conflict", "data-key": keyOf(folder, conflict) },
    el("h2", {}, button(
      [el("strong", {}, name(titleOf(conflict).slice(1))), muted(capital(conflict.what),
        conflict.others && [". It is between the edits of ", name(conflict.others), "."]),
        overview.folders.length > 1 && el("span", { class: "muted scope" }, `Folder: ${folder.name}`)],
      toggle, { class: "plain", "aria-expanded": String(isOpen) })),
    isOpen && conflictBody(folder, conflict, ownName));
}

function pager(folder, skip, total) {
  const step = (label, to) => el("a", {
    class: "button small",
    href: to >= 0 && to < total && link("conflicts", { folder: folder.name, skip: to }),
  }, label);
  return total > PAGE && el("nav", { class: "buttons end", "aria-label": "Pages" },
    muted(`${number(skip + 1)} to ${number(Math.min(skip + PAGE, total))} of ${number(total)}`),
    step("Previous", skip - PAGE), step("Next", skip + PAGE));
}

// The address selects the page of one folder. The others show their first.
function pageOf(folder, route) {
  // Any change in the folder may be one to a side.
  const stamp = [folder.conflicts, folder.bundles, folder.records_held].join();
  const pageAt = (skip) => ({ folder, skip, answer: folder.mount && query("conflicts", { folder: folder.name, skip }, { stamp }) });
  const page = pageAt(route.folder === folder.name && Number(route.skip) > 0 ? Number(route.skip) : 0);
  return page.skip > 0 && page.skip >= page.answer?.total ? pageAt(0) : page;
}

function pageView(overview, { folder, skip, answer }, openKey) {
  if (!folder.mount) {
    return el("div", { class: "card" }, empty("dir", `${folder.name} has conflicts, but is not mounted`,
      el("a", { class: "button", href: link("overview") }, "Go to the overview")));
  }
  if (!answer) return loading();
  if (answer.error) return failure(answer.error);
  return [
    answer.conflicts.filter(isFirstCopy).map((conflict) => conflictCard(overview, folder, conflict, keyOf(folder, conflict) === openKey)),
    pager(folder, skip, answer.total),
  ];
}

export function conflictsView({ overview, route }) {
  const pages = overview.folders.filter((folder) => folder.conflicts).map((folder) => pageOf(folder, route));
  if (!pages.length) {
    return el("div", { class: "card" }, empty("good", "No conflicts",
      muted("If two computers change the same file at once, both versions appear here.")));
  }
  const keys = pages.flatMap(({ folder, answer }) => answer?.conflicts?.map((conflict) => keyOf(folder, conflict)) ?? []);
  const openKey = opened === null || keys.includes(opened) ? opened : keys[0];
  return [el("h2", { class: "page-title" }, "Conflicts"), pages.map((page) => pageView(overview, page, openKey))];
}
