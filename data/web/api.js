// SPDX-License-Identifier: MIT
// The token, and requests to the server.

// The token of the local page lasts as long as its tab, and that of a login until it expires.
// Unlike a cookie, neither is sent to another port, or with a request that another site makes.
const storage = location.protocol === "https:" ? localStorage : sessionStorage;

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
      error: storage === sessionStorage && !signal?.aborted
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

// Exchange a password or a code for the token. Return the error, if any.
export async function logIn(secret) {
  const { token, error } = await post("login", secret);
  if (token) storage.setItem("token", token);
  return error;
}

export async function logOut() {
  const answer = call("logout");
  storage.removeItem("token");
  const { error } = await answer;
  if (error) alert(`This browser is logged out, but the addresses of its downloads may still work: ${error}`);
  location.reload();
}

let codeError;

// Return the reason why the code in the address has not logged in, if it has not.
export const failedCode = () => codeError;

// A code works once. The browser names itself, so that it can ask again if the answer gets lost.
async function useGatewayCode(code) {
  if (!storage.getItem("browser")) storage.setItem("browser", crypto.getRandomValues(new Uint32Array(4)).join("-"));
  for (;;) {
    const { token, error, unreachable } = await post("login", { code, browser: storage.getItem("browser") },
      AbortSignal.timeout(CODE_TIMEOUT_MS));
    if (token) storage.setItem("token", token);
    if (!unreachable) return error;
    await new Promise((resolve) => { setTimeout(resolve, CODE_PAUSE_MS); });
  }
}

// Move the token, or the code that gives it, out of the address bar.
export async function takeToken() {
  const [, kind, value] = location.hash.match(/^#(token|code)=(\w+)$/) ?? [];
  const isGateway = storage !== sessionStorage;
  if (!kind || (isGateway && kind !== "code")) return false;
  if (isGateway) codeError = await useGatewayCode(value); // Until then, reloading tries again.
  history.replaceState({}, "", "#overview");
  if (isGateway) return true;
  if (kind === "code") await logIn({ code: value });
  else storage.setItem("token", value);
  return true;
}
