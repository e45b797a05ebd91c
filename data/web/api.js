// SPDX-License-Identifier: MIT
// The token, and requests to the server.

// The token of the local page lasts as long as its tab, and that of a login until it expires.
// Unlike a cookie, neither is sent to another port, or with a request that another site makes.
const storage = location.protocol === "https:" ? localStorage : sessionStorage;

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

// Move the token, or the code that gives it, out of the address bar.
export async function takeToken() {
  const [, kind, value] = location.hash.match(/^#(token|code)=(\w+)$/) ?? [];
  if (!kind || storage !== sessionStorage) return false;
  history.replaceState({}, "", "#overview");
  if (kind === "code") await logIn({ code: value });
  else storage.setItem("token", value);
  return true;
}
