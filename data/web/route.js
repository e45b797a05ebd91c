// SPDX-License-Identifier: MIT
// The place in the page is in its address, as "#VIEW?KEY=VALUE&...", so Back and Reload work.

export function currentRoute() {
  const [view, search] = location.hash.slice(1).split("?");
  return { ...Object.fromEntries(new URLSearchParams(search)), view };
}

export function link(view, parameters = {}) {
  const search = String(new URLSearchParams(Object.entries(parameters).filter(([, v]) => v)));
  return search ? `#${view}?${search}` : `#${view}`;
}
