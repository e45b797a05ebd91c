// SPDX-License-Identifier: MIT
// Numbers, sizes and times as text, in the forms that the peerfs command uses.

const SIZE_UNITS = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
const NEAR_DAYS = ["today", "yesterday"];
const TIME_UNITS = [[86400, "day"], [3600, "hour"], [60, "minute"]];

export const number = (n) => String(n).replace(/\B(?=(\d{3})+$)/g, ",");

export const count = (n, singular, plural = `${singular}s`) =>
  `${number(n)} ${n === 1 ? singular : plural}`;

export function bytes(n) {
  if (n < 1024) return `${Math.floor(n)} ${n === 1 ? "byte" : "bytes"}`;
  let unit = 0;
  for (n /= 1024; n >= 1024; n /= 1024) unit++;
  return `${n < 100 ? (Math.floor(n * 10) / 10).toFixed(1) : Math.floor(n)} ${SIZE_UNITS[unit]}`;
}

// Format a size without rounding, in the shortest form that peerfs accepts.
export function exactBytes(n) {
  const forms = [..."KMGT"].flatMap((letter, i) =>
    [`${n / 1024 ** (i + 1)} ${letter}iB`, `${n / 1000 ** (i + 1)} ${letter}B`]);
  return forms.filter((form) => /^[1-9]\d*(\.\d\d?)? /.test(form))
    .reduce((best, form) => (form.length <= best.length ? form : best), String(n));
}

export const rate = (n) => (n < 1024 ? `${Math.round(n)} B/s` : `${bytes(n)}/s`);

// Format a time in the local zone, to the minute or the second: "today at 06:08".
export function time(ms, withSeconds = false) {
  const date = new Date(ms);
  const local = new Date(ms - date.getTimezoneOffset() * 60000).toISOString();
  const clock = local.slice(11, withSeconds ? 19 : 16);
  const midnight = (when) => new Date(when).setHours(0, 0, 0, 0);
  const day = NEAR_DAYS[Math.round((midnight(Date.now()) - midnight(ms)) / 86400000)];
  return day ? `${day} at ${clock}` : `${local.slice(0, 10)} ${clock}`;
}

export function age(ms) {
  const seconds = (Date.now() - ms) / 1000;
  const [length, unit] = TIME_UNITS.find(([least]) => seconds >= least) ?? [];
  return unit ? `${count(Math.floor(seconds / length), unit)} ago` : "just now";
}

// Capitalize a sentence of our own. Do not use it on one that may start with a name.
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

// Capitalize a line of a command's output, unless its first word looks like a file or host name.
export const sentence = (text) => (/^[a-z]+([\s,:]|\.?$)/.test(text) ? capital(text) : text);
