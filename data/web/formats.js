// SPDX-License-Identifier: MIT
// Find out which picture formats this browser can show, without downloading a picture.

import { el } from "./dom.js";
import { redraw } from "./store.js";

const known = new Map();

// A browser takes the source of a <picture> only if it supports the declared type.
function test(type) {
  const image = el("img");
  const picture = el("picture", {}, el("source", { type, srcset: "icon.svg?supported" }), image);
  image.onload = image.onerror = () => {
    known.set(type, { isSupported: image.currentSrc.endsWith("?supported") });
    redraw();
  };
  known.set(type, { picture });
  image.src = "icon.svg";
}

// Return whether the browser can decode a media type, or undefined until that is known.
export function canShow(type) {
  if (["image/jpeg", "image/png"].includes(type)) return true;
  if (!known.has(type)) test(type);
  return known.get(type).isSupported;
}
