// Numbers as an operator reads them. The node leaves out fields that are 0 or empty, and sends 64-bit numbers as
// texts.
export const number = (v) => Number(v ?? 0);

export const milliseconds = (v) => (number(v) === 0 ? "–" : `${number(v) < 10 ? number(v).toFixed(1) : Math.round(v)} ms`);

export const percent = (share) => `${(number(share) * 100).toFixed(number(share) > 0 && number(share) < 0.1 ? 1 : 0)} %`;

/** A bit rate; null is not known yet. */
export const rate = (bits) => (bits === null || bits === undefined ? "–" : `${(bits / 1e6).toFixed(bits >= 1e7 ? 0 : 1)} Mbit/s`);

export const bytes = (v) => {
  let n = number(v), unit = 0;
  const units = ["B", "kB", "MB", "GB", "TB"];
  for (; n >= 1000 && unit < units.length - 1; unit++) n /= 1000;
  return `${n >= 10 || unit === 0 ? Math.round(n) : n.toFixed(1)} ${units[unit]}`;
};

/** A duration with its two largest units. */
export const duration = (ms) => {
  const s = Math.round(number(ms) / 1000), m = Math.floor(s / 60), h = Math.floor(m / 60), d = Math.floor(h / 24);
  if (d > 0) return `${d} d ${h % 24} h`;
  if (h > 0) return `${h} h ${m % 60} min`;
  return m > 0 ? `${m} min` : `${s} s`;
};

export const count = (n, one, many = `${one}s`) => `${number(n)} ${number(n) === 1 ? one : many}`;
