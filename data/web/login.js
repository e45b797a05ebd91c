// SPDX-License-Identifier: MIT
// What a gateway shows without a login: how to get one, and the form for the shared password.

import { failedCode, logIn } from "./api.js";
import { el } from "./dom.js";
import { redraw, refresh } from "./store.js";
import { failure, field, form } from "./widgets.js";

let error;

async function submit({ password }) {
  error = await logIn({ password });
  if (error) redraw();
  else refresh();
}

export const loginView = () => el("section", { class: "card login" },
  el("h2", {}, "Your files"),
  failedCode() && failure(failedCode()),
  el("p", {}, "To log in, scan a new QR code. This command shows one on the computer that serves the files: ",
    el("code", {}, "peerfs web login PERSON")),
  el("p", { class: "muted" }, "If you were given a shared password, enter that instead."),
  form("Log in", submit,
    field("Password", { name: "password", type: "password", autocomplete: "current-password" })),
  error && failure(error));
