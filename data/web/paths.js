// SPDX-License-Identifier: MIT
// A path is {text, hex}: what the page shows, and the bytes by which the server knows it. In the
// file browser it also has its "folder": the name, the root, and the changes that are allowed.

const SLASH = "2f";
// The icons of files that the server gives no media type.
const KINDS = {
  text: /\.(txt|md|rtf|odt|docx?|pages|epub)$/i,
  sheet: /\.(csv|ods|xlsx?|numbers)$/i,
  archive: /\.(zip|tar|t?gz|xz|bz2|zst|7z|rar)$/i,
};

export const hex = (text) =>
  [...new TextEncoder().encode(text)].map((byte) => byte.toString(16).padStart(2, "0")).join("");

export const unhex = (digits) =>
  new TextDecoder().decode(Uint8Array.from(digits.match(/../g) ?? [], (byte) => parseInt(byte, 16)));

// Return the path in an object from the server, whose key is "path", "name" or "mount".
export const pathOf = (object, key) => ({ text: object[key], hex: object[`${key}_hex`] });

// The daemon also knows a folder by its name, which works without a mount.
export function rootOf(folder, { uploads, edits, links }) {
  const root = folder.mount ? pathOf(folder, "mount") : { text: folder.name, hex: hex(folder.name) };
  return { ...root, folder: { name: folder.name, root, uploads, edits, links } };
}

// Only the local page has absolute paths, and only those can be pinned.
export const isMounted = (path) => path.hex.startsWith(SLASH);

export const childOf = (dir, entry) =>
  ({ ...dir, text: `${dir.text}/${entry.name}`, hex: dir.hex + SLASH + entry.name_hex });

export const baseName = (text) => text.slice(text.lastIndexOf("/") + 1);

// List the directories that lead to a relative path, which starts with a slash. Each has its name
// as text, and its relative path as hex.
export function stepsTo(path) {
  const names = path.text.split("/").slice(1);
  const bytes = path.hex.match(/../g) ?? [];
  const ends = bytes.flatMap((byte, i) => (byte === SLASH && i > 0 ? [2 * i] : []));
  return names.map((text, i) => ({ text, hex: path.hex.slice(0, ends[i]) }));
}

// Return the parent in hexadecimal, and the last name without escapes, for editing.
export function splitPath(path) {
  const bytes = path.hex.match(/../g), slash = bytes.lastIndexOf(SLASH);
  return [path.hex.slice(0, 2 * slash), unhex(path.hex.slice(2 * slash + 2))];
}

export const isHidden = (relative) => /(^|\/)\./.test(relative);

// A search includes hidden entries if one of its words starts with a dot.
export const showsHidden = ({ hidden, search = "" }) => Boolean(hidden) || /(^|[ /])\./.test(search);

export function kindOf({ type, name, media_type: mediaType }) {
  if (type !== "file") return type;
  return mediaType?.match(/^(image|video|audio)|pdf$/)?.[0] ??
    Object.keys(KINDS).find((kind) => KINDS[kind].test(name)) ?? type;
}

export const isPhotoOrVideo = (entry) => ["image", "video"].includes(kindOf(entry));
