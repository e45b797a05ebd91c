// SPDX-License-Identifier: MIT
// The token, and requests to the server.

// Move the token out of the address bar. Session storage belongs to this tab and this port, unlike
// a cookie.
export function takeToken() {
  const token = location.hash.match(/^#token=(\w+)$/)?.[1];
  if (!token) return false;
  sessionStorage.setItem("token", token);
  history.replaceState(null, "", "#overview");
  return true;
}

// Run an operation. The answer has "error" if it failed.
export async function call(name, parameters = {}) {
  try {
    const response = await fetch(`api/${name}`, {
      method: "POST",
      headers: { Authorization: `Bearer ${sessionStorage.getItem("token")}` },
      body: JSON.stringify(parameters),
    });
    return response.ok ? await response.json() : { error: await response.text() };
  } catch {
    return { error: "the server of this page has stopped. Run: peerfs web" };
  }
}
