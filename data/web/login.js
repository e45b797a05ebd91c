// SPDX-License-Identifier: MIT
// What a gateway shows without a login: how to get one, and the forms for a code and for the shared password.

import { failedCode, logIn, logInWithCode } from "./api.js";
import { el } from "./dom.js";
import { redraw, refresh } from "./store.js";
import { failure, field, form } from "./widgets.js";

// Match the code, alone or in its link. A message may have other text around that.
const CODE = /(?:^\s*|#code=)([0-9a-f]{48})\b/;

let errors; // of the last attempt on this page

function finish(latest) {
  errors = latest;
  redraw();
  if (!errors.code && !errors.password) refresh();
}

async function submitCode({ link }) {
  const [, code] = link.match(CODE) ?? [];
  finish({ code: code ? await logInWithCode(code) : "that is no login code. Copy the whole link, up to its end." });
}

const submitPassword = async ({ password }) => finish({ password: await logIn({ password }) });

export function loginView() {
  const { code, password } = errors ?? { code: failedCode() };
  return el("section", { class: "card login" },
    el("h2", {}, "Your files"),
    el("p", {}, "To log in, scan a new QR code, or paste its link here. This command shows both on the computer that serves the files: ",
      el("code", {}, "peerfs web login PERSON")),
    form("Use the code", submitCode, field("Link or code", { name: "link", autocomplete: "off" })),
    code && el("div", {}, failure(code)),
    el("p", { class: "muted" }, "If you were given a shared password, enter that instead."),
    form("Log in", submitPassword, field("Password", { name: "password", type: "password", autocomplete: "current-password" })),
    password && failure(password));
}
