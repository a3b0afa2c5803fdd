// Finds http and https URLs in messages, to make links.

const candidate = /(?:https?:\/\/|www\.)[^\s<>"]+/gi;
const pairs = { ")": "(", "]": "[", "}": "{" };

// parts splits a text into {text} and {text, href}. The parts together are the whole text.
export function parts(text) {
  const out = [];
  let at = 0;
  for (const m of text.matchAll(candidate)) {
    const found = trim(m[0]), href = address(found);
    if (!href || /\w/.test(text[m.index - 1] || "")) continue;
    if (m.index > at) out.push({ text: text.slice(at, m.index) });
    out.push({ text: found, href });
    at = m.index + found.length;
  }
  if (at < text.length) out.push({ text: text.slice(at) });
  return out;
}

// trim removes a full stop or a closing bracket at the end, which belong to the sentence.
function trim(found) {
  let s = found;
  for (;;) {
    const last = s[s.length - 1], open = pairs[last];
    if (/[.,;:!?'’»…]/.test(last) || (open && s.split(last).length > s.split(open).length)) s = s.slice(0, -1);
    else return s;
  }
}

function address(found) {
  try {
    const url = new URL(/^www\./i.test(found) ? `https://${found}` : found);
    const web = url.protocol === "https:" || url.protocol === "http:";
    // The part before an @ could look like the host of the URL.
    return web && !url.username && !url.password && (url.hostname.includes(".") || url.hostname === "localhost") ? url.href : "";
  } catch {
    return "";
  }
}
