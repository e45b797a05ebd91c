// SPDX-License-Identifier: MIT
// Lay out a recovery paper, which a command prints as comments and rows of words, as a page to print.

import { el } from "./dom.js";

function kindOf(line) {
  if (!line.startsWith("#")) return "pre";
  if (/^# Recovery (key|paper)\b/.test(line)) return "h3";
  return line.startsWith("#  ") ? "code" : "p";
}

// The rows of one key stay together, and so do the lines of a sentence that was wrapped for a terminal.
function continues(block, kind, text) {
  if (block?.kind !== kind) return false;
  if (kind === "pre") return true;
  return kind === "p" && !/[.:]$/.test(block.text) && !/^[A-Z][a-z]/.test(text);
}

// Each comment keeps its "#", without showing it, so that a copy of the text can still be restored.
export function paperView(lines) {
  const blocks = [];
  for (const line of lines.filter((one) => one.replace("#", "").trim())) {
    const kind = kindOf(line), text = kind === "pre" ? line : line.slice(1).trim();
    if (continues(blocks.at(-1), kind, text)) blocks.at(-1).text += `${kind === "pre" ? "\n" : " "}${text}`;
    else blocks.push({ kind, text });
  }
  return el("article", { class: "sheet", translate: "no" }, blocks.map(({ kind, text }) =>
    el(kind, { class: text.endsWith(" here:") && "blank" }, kind !== "pre" && el("span", { class: "marker", "aria-hidden": "true" }, "# "), text)));
}
