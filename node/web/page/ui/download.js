// @ts-check
// Offers files to the user as downloads.

/** In ms. The browser does not report when it has read a file. */
const OBJECT_URL_TIMEOUT = 60_000;

/** @param {{name: string, content: Blob | string}} file the content, or its URL */
export function saveFile({ name, content }) {
  const href = typeof content === "string" ? content : URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href, download: name }).click(); // it never enters the document
  if (href !== content) setTimeout(() => URL.revokeObjectURL(href), OBJECT_URL_TIMEOUT);
}
