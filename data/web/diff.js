// SPDX-License-Identifier: MIT
// Compare two lists of lines, by the greedy algorithm of Myers ("An O(ND) Difference Algorithm and
// Its Variations", 1986). A point (x, y) means that x lines of a and y lines of b are consumed, and
// diagonal k has the points with x - y = k.

const EDITS_MAX = 2000; // this bounds the time and the memory

// Return the diagonal from which the furthest path with d edits reaches diagonal k. before has the
// furthest x on each diagonal after d - 1 edits.
const cameFrom = (before, d, k) =>
  (k === -d || (k !== d && before(k - 1) < before(k + 1)) ? k + 1 : k - 1);

// Return the furthest x by diagonal for each number of edits, or undefined if there are too many.
function search(a, b) {
  const rounds = [];
  for (let d = 0; d <= EDITS_MAX; d++) {
    const before = rounds.at(-1) ?? (() => 0);
    const furthest = new Int32Array(d + 1);
    rounds.push((k) => furthest[(k + d) / 2]);
    for (let k = -d; k <= d; k += 2) {
      const from = cameFrom(before, d, k);
      let x = before(from) + (from < k ? 1 : 0);
      while (x < a.length && x - k < b.length && a[x] === b[x - k]) x++;
      furthest[(k + d) / 2] = x;
      if (x >= a.length && x - k >= b.length) return rounds;
    }
  }
  return undefined;
}

// List the pairs of indexes of the common lines, in order.
function commonLines(a, b) {
  const rounds = search(a, b) ?? [];
  const pairs = [];
  let k = a.length - b.length;
  for (let d = rounds.length - 1; d >= 0; d--) {
    const before = rounds[d - 1] ?? (() => 0);
    const from = cameFrom(before, d, k);
    const start = before(from) + (from < k ? 1 : 0);
    for (let x = rounds[d](k) - 1; x >= start; x--) pairs.push([x, x - k]);
    k = from;
  }
  return pairs.reverse();
}

// Return the rows of a side-by-side view as {left, right, changed}, where left and right are
// indexes, or undefined for a gap. Texts that differ too much are compared line by line.
export function diffRows(a, b) {
  const rows = [];
  let [x, y] = [0, 0];
  for (const [nextX, nextY] of [...commonLines(a, b), [a.length, b.length]]) {
    while (x < nextX || y < nextY) {
      const [left, right] = [x < nextX ? x++ : undefined, y < nextY ? y++ : undefined];
      rows.push({ left, right, changed: a[left] !== b[right] });
    }
    if (x < a.length) rows.push({ left: x++, right: y++, changed: false });
  }
  return rows;
}
