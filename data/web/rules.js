// SPDX-License-Identifier: MIT
// Find ignore rules that are valid, but probably match nothing, and propose what was meant.

const QUOTED = /^["'“„‘]([^"“”]+)["'”“’]$/;
const SEPARATOR = /\s*[,;](?:\s+|(?=[*"]))(?![^[]*\])/; // not in a class such as [, ]
const BACKSLASH = /\\(?=[\p{L}\p{N}]|\*\.|$)/gu; // where it is unlikely to be an escape

const CAUSES = {
  quotes: "Quotation marks count as part of the name, and spaces need none.",
  list: "Each pattern needs its own line.",
  backslash: "Directories are separated by a slash, not a backslash.",
  path: "A path starts at the top of the folder.",
  outside: "A rule can only name something inside the folder.",
};

// Correct the common mistakes in one pattern, and add a description of each to causes.
// Return a list with the corrected pattern, or an empty list if it cannot be corrected.
function correct(typed, { home, mount }, causes) {
  const negation = typed.startsWith("!") ? "!" : "";
  const quoted = typed.slice(negation.length);
  const bare = quoted.replace(QUOTED, "$1");
  if (bare !== quoted) causes.add(CAUSES.quotes);
  const pattern = bare.replace(BACKSLASH, "/");
  if (pattern !== bare) causes.add(CAUSES.backslash);
  const path = pattern.replace(/^(~|\.)(?=\/)/, (start) => (start === "~" ? home : mount));
  const isWithin = (dir) => `${path}/`.startsWith(`${dir}/`);
  if (isWithin(mount) && path.length > mount.length + 1) {
    causes.add(CAUSES.path);
    return [negation + path.slice(mount.length)];
  }
  if (isWithin(mount) || isWithin(home)) {
    causes.add(CAUSES.outside);
    return [];
  }
  return [negation + pattern];
}

function examine(line, places) {
  const text = line.trim();
  const isOneName = QUOTED.test(text) || /^!?[~.]?\/[^*]*$/.test(text);
  const parts = isOneName ? [text] : text.split(SEPARATOR).filter(Boolean);
  const causes = new Set(parts.length > 1 ? [CAUSES.list] : []);
  const patterns = parts.flatMap((part) => correct(part, places, causes));
  return { line, cause: [...causes].join(" "), patterns };
}

// Return {line, cause, patterns} for each doubtful line of text. Lines that are also in oldText are
// left alone, as are comments and lines that end in an escaped space. places is {home, mount}.
export function findMistakes(text, oldText, places) {
  const old = new Set(oldText.split(/\r?\n/));
  return text.split("\n")
    .filter((line) => !old.has(line) && !line.startsWith("#") && !line.endsWith("\\ "))
    .map((line) => examine(line, places))
    .filter(({ cause }) => cause);
}

export function applyProposals(text, mistakes) {
  const proposals = new Map(mistakes.map(({ line, patterns }) => [line, patterns.join("\n")]));
  return text.split("\n").map((line) => proposals.get(line) || line).join("\n");
}
