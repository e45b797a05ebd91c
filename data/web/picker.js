// SPDX-License-Identifier: MIT
// A field for a directory of this device, which can be typed or picked.

import { call } from "./api.js";
import { el, patch } from "./dom.js";
import { hex, unhex } from "./paths.js";
import { button, failure, field, icon, muted, name } from "./widgets.js";

// Make a typed path absolute. It may be quoted, as a file manager copies it.
export function absolute(text, home) {
  const typed = text.trim().replace(/^(["'])(.*)\1$/, (_, quote, path) => (quote === "'" ? path.replaceAll("'\\''", "'") : path));
  return typed.startsWith("/") ? typed : `${home}/${typed.replace(/^~(\/|$)/, "")}`;
}

// The field draws itself, so it must be in a form().
export function directoryField(label, key, home, attributes) {
  const typed = field(label, { name: key, placeholder: "~/Documents", ...attributes });
  const input = typed.querySelector("input");
  const list = el("div", { class: "picker" });
  let requests = 0;

  async function show(path, isPicked) {
    const request = ++requests;
    const answer = await call("directories", { path_hex: hex(path) });
    if (request !== requests) return;
    const here = answer.error ? path : unhex(answer.path_hex);
    const row = (kind, text, to) => button([icon(kind), name(text)], () => show(to, true));
    const entries = (answer.directories ?? []).sort((a, b) => a.name.localeCompare(b.name));
    if (isPicked) input.value = here;
    patch(list,
      answer.error ? failure(answer.error) : el("strong", {}, name(answer.path)),
      el("div", { class: "menu", "data-key": here },
        here !== "/" && row("previous", "Up", here.replace(/\/[^/]*$/, "") || "/"),
        entries.map((entry) => row("dir", entry.name, `${here}/${unhex(entry.name_hex)}`))),
      muted(answer.truncated && "Not all directories are listed. ", "For a new directory, add its name to the path."));
    list.querySelector("button")?.focus();
  }
  const toggle = () => (list.firstChild ? patch(list) : show(absolute(input.value, home), false));
  return [el("div", { class: "with-button" }, typed, button("Browse…", toggle)), list];
}
