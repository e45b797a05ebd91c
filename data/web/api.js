// SPDX-License-Identifier: MIT
// The token, and requests to the server.

// The token of the local page lasts as long as its tab, and that of a login until it expires.
// Unlike a cookie, neither is sent to another port, or with a request that another site makes.
const isGateway = location.protocol === "https:";
const storage = isGateway ? localStorage : sessionStorage;

const LOGGED_OUT = ""; // stored in place of the token, so that no cookie brings the login back

const CODE_TIMEOUT_MS = 20000;
const CODE_PAUSE_MS = 1000;

export const authorization = () => `Bearer ${storage.getItem("token")}`;

// Describe an HTTP error. A proxy sends pages of HTML, which are not shown.
export function refusal(status, type, body) {
  const fallback = status === 413 ? "the file is larger than the proxy allows" : `the proxy reports error ${status}`;
  return { error: (type?.startsWith("text/plain") && body.trim()) || fallback, unreachable: status >= 502 && status <= 504 };
}

async function post(path, parameters, signal) {
  try {
    const response = await fetch(path,
      { method: "POST", headers: { Authorization: authorization() }, body: JSON.stringify(parameters), signal });
    if (response.ok) return await response.json();
    return refusal(response.status, response.headers.get("Content-Type"), await response.text());
  } catch {
    return {
      unreachable: true,
      error: !isGateway && !signal?.aborted
        ? "the server of this page has stopped. Run: peerfs web"
        : "the server does not answer",
    };
  }
}

// Run an operation. The answer has "error" if it failed, and "unreachable" during an outage, or
// after timeoutMs if that is given.
export const call = (name, parameters = {}, timeoutMs) =>
  post(`api/${name}`, parameters, timeoutMs && AbortSignal.timeout(timeoutMs));

export const needsLogin = (answer) => answer?.error === "not logged in";

// A browser may clear its storage, so a gateway keeps a copy of the token in a cookie. Bring that
// up to date, or take the token from it. src/cli/web/web_renewal.c explains the requests.
async function renewLogin() {
  const before = storage.getItem("token"), signal = AbortSignal.timeout(CODE_TIMEOUT_MS);
  const { secret } = await post("renew/secret", {}, signal);
  if (!secret) return;
  const { token } = await post(`renew/${secret}/${before === LOGGED_OUT ? "forget" : "login"}`, {}, signal);
  if (token && storage.getItem("token") === before) storage.setItem("token", token);
}

let firstRenewal;

// Renew the login once for each visit. Wait only if the browser has lost its token.
async function resumeLogin() {
  firstRenewal ??= renewLogin();
  if (storage.getItem("token") === null) await firstRenewal;
}

async function keepToken(token) {
  storage.setItem("token", token);
  if (isGateway) await renewLogin();
}

// Exchange a password or a code for the token. Return the error, if any.
export async function logIn(secret) {
  const { token, error } = await post("login", secret);
  if (token) await keepToken(token);
  return error;
}

export async function logOut() {
  const answer = call("logout");
  storage.setItem("token", LOGGED_OUT);
  const { error } = await answer;
  if (error) alert(`This browser is logged out, but the addresses of its downloads may still work: ${error}`);
  location.reload();
}

let codeError;

// Return the reason why the code in the address has not logged in, if it has not.
export const failedCode = () => codeError;

// A code works once. The browser names itself, so that it can ask again if the answer gets lost.
export async function logInWithCode(code) {
  if (!storage.getItem("browser")) storage.setItem("browser", crypto.getRandomValues(new Uint32Array(4)).join("-"));
  for (;;) {
    const { token, error, unreachable } = await post("login", { code, browser: storage.getItem("browser") },
      AbortSignal.timeout(CODE_TIMEOUT_MS));
    if (token) await keepToken(token);
    if (!unreachable) return error;
    await new Promise((resolve) => { setTimeout(resolve, CODE_PAUSE_MS); });
  }
}

// Move the token, or the code that gives it, out of the address bar. Return whether there was one.
export async function takeToken() {
  if (isGateway) await resumeLogin();
  const [, kind, value] = location.hash.match(/^#(token|code)=(\w+)$/) ?? [];
  if (!kind || (isGateway && kind !== "code")) return false;
  if (isGateway) codeError = await logInWithCode(value); // Until then, reloading tries again.
  history.replaceState({}, "", "#overview");
  if (isGateway) return true;
  if (kind === "code") await logIn({ code: value });
  else storage.setItem("token", value);
  return true;
}
