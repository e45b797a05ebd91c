// SPDX-License-Identifier: MIT
// The form that asks for the password of a lasting address.

import { logIn } from "./api.js";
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
  form("Log in", submit,
    field("Password", { name: "password", type: "password", autocomplete: "current-password", autofocus: true })),
  error && failure(error));
