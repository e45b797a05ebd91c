// SPDX-License-Identifier: MIT
// A path is {text, hex}: what the page shows, and the bytes by which the server knows it.

const SLASH = "2f";

export const hex = (text) =>
  [...new TextEncoder().encode(text)].map((byte) => byte.toString(16).padStart(2, "0")).join("");

// Return the path in an object from the server, whose key is "path", "name" or "mount".
export const pathOf = (object, key) => ({ text: object[key], hex: object[`${key}_hex`] });

// The daemon also knows a folder by its name, which works without a mount.
export const rootOf = (folder) =>
  (folder.mount ? pathOf(folder, "mount") : { text: folder.name, hex: hex(folder.name) });

// Only the local page has absolute paths, and only those can be pinned or restored.
export const isMounted = (path) => path.hex.startsWith(SLASH);

export const childOf = (dir, entry) =>
  ({ text: `${dir.text}/${entry.name}`, hex: dir.hex + SLASH + entry.name_hex });

export const baseName = (text) => text.slice(text.lastIndexOf("/") + 1);

// List the directories that lead to a relative path, which starts with a slash. Each has its name
// as text, and its relative path as hex.
export function stepsTo(path) {
  const names = path.text.split("/").slice(1);
  const bytes = path.hex.match(/../g) ?? [];
  const ends = bytes.flatMap((byte, i) => (byte === SLASH && i > 0 ? [2 * i] : []));
  return names.map((text, i) => ({ text, hex: path.hex.slice(0, ends[i]) }));
}
