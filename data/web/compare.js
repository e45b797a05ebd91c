// SPDX-License-Identifier: MIT
// Show two versions of a text side by side.

import { diffRows } from "./diff.js";
import { el } from "./dom.js";
import { count } from "./format.js";
import { linkTo } from "./preview.js";
import { query } from "./store.js";
import { failure, forScreenReaders, loading, muted } from "./widgets.js";

const SIZE_MAX = 1 << 20; // as in the server
const CONTEXT = 3; // unchanged lines around a change
const ROWS_MAX = 1000;
const EXIT_FALSE = 4;

let last = {}; // the diff is not computed again for each drawing

// Each line keeps its end, so that a difference in line ends is found too.
const linesOf = (text) => text.match(/[^\n]*\n|[^\n]+/g) ?? [];

const withoutEnd = (line) => line.replace(/\r?\n$/, "").replaceAll("\r", "\\r");

// Mark the part of a line that lies between what it has in common with the other line.
function marked(line, other) {
  const [own, theirs] = [[...withoutEnd(line)], [...withoutEnd(other)]];
  const shorter = Math.min(own.length, theirs.length);
  let [head, tail] = [0, 0];
  while (head < shorter && own[head] === theirs[head]) head++;
  while (head + tail < shorter && own.at(-1 - tail) === theirs.at(-1 - tail)) tail++;
  const part = (from, to) => own.slice(from, to).join("");
  return [part(0, head), el("mark", {}, part(head, own.length - tail)), part(own.length - tail)];
}

function endRemark(line) {
  if (line.endsWith("\r\n")) return muted(" (CR LF)");
  return !line.endsWith("\n") && muted(" (no line end)");
}

function cells(line, index, other, side) {
  if (line === undefined) return el("td", { colspan: 2, class: "gap" });
  const changed = line !== other;
  return [
    el("td", { class: changed ? `line-number ${side}` : "line-number" }, String(index + 1)),
    changed
      ? el("td", { class: side }, forScreenReaders("changed: "), marked(line, other ?? ""), endRemark(line))
      : el("td", {}, withoutEnd(line)),
  ];
}

const remark = (text) => el("tr", {}, el("td", { colspan: 4, class: "skipped" }, text));

// Keep the rows near a change, and replace each run of other rows by its length.
function fold(rows) {
  const folded = [];
  rows.forEach((row, i) => {
    const near = rows.slice(Math.max(0, i - CONTEXT), i + CONTEXT + 1);
    if (near.some(({ changed }) => changed)) folded.push(row);
    else if (typeof folded.at(-1) === "number") folded[folded.length - 1]++;
    else folded.push(1);
  });
  return folded;
}

function diffBody(leftText, rightText) {
  if (last.leftText !== leftText || last.rightText !== rightText) {
    const [a, b] = [linesOf(leftText), linesOf(rightText)];
    last = { leftText, rightText, a, b, rows: fold(diffRows(a, b)) };
  }
  const { a, b, rows } = last;
  return el("tbody", {},
    rows.slice(0, ROWS_MAX).map((row) => (typeof row === "number"
      ? remark(count(row, "identical line"))
      : el("tr", {},
        cells(a[row.left], row.left, b[row.right], "left"),
        cells(b[row.right], row.right, a[row.left], "right")))),
    rows.length > ROWS_MAX && remark("There are more differences than this page shows."));
}

export const cannotCompare = (why) => el("p", { class: "muted centred" }, `Cannot compare: ${why}.`);

// The path only names the file in a message.
const textOf = ({ file, inode, version }) => query("contents", { path_hex: file.hex, inode, version }, { once: true });

// Return true for a picture, a recording or a PDF file, which needs no remark that it is no text.
export const isMedia = (side) => /^(image|audio|video)\/|pdf$/.test(linkTo(side.file, side)?.media_type ?? "");

// Return true if the server has found that a side is no text, or has a media type for it.
export const isBinary = (side) => isMedia(side) || (side.size <= SIZE_MAX && textOf(side)?.exit === EXIT_FALSE);

// Compare two sides of a conflict. Each has title, file, inode, version and size.
export function comparison(left, right) {
  if (Math.max(left.size, right.size) > SIZE_MAX) return cannotCompare("the file is too large");
  const answers = [left, right].map(textOf);
  const failed = answers.find((answer) => answer?.error);
  if (failed) return failed.exit === EXIT_FALSE ? cannotCompare(failed.error) : failure(failed.error);
  if (answers.includes(undefined)) return loading();
  return el("table", { class: "diff" },
    el("colgroup", {}, [left, right].map(() => [el("col", { class: "narrow" }), el("col")])),
    el("thead", {}, el("tr", {},
      [left, right].map((side) => el("th", { colspan: 2, scope: "colgroup" }, side.title())))),
    diffBody(answers[0].lines, answers[1].lines));
}
