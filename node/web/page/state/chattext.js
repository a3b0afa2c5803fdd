// @ts-check
// A chat in words: who has a private message, and the whole chat as a text file.
import { clock, fileSize, language, t } from "../i18n.js";

/** @import { Message } from "./chat.js" */

/**
 * @param {Pick<Message, "privacy">} message
 * @returns {string} "" for a message to everyone
 */
export function describePrivacy({ privacy }) {
  if (!privacy) return "";
  if (privacy.hosts) return t("privateToHosts");
  if (privacy.to.length) return t("privateTo", { name: privacy.to[0].name });
  return privacy.others ? t("privateToSeveral", { n: privacy.others }) : t("privateToYou");
}

/**
 * It leaves out what was not sent. Each line of a message is indented, so that none can pass for another message.
 * @param {string} title
 * @param {Message[]} messages
 */
export function chatAsText(title, messages) {
  const lines = [title];
  let lastDay = "";
  for (const message of messages.filter(({ delivery }) => delivery === "" || delivery === "sent")) {
    const { name, marks, text, file, edited } = message, date = new Date(message.timestamp);
    const day = date.toLocaleDateString(language, { dateStyle: "full" });
    if (day !== lastDay) lines.push("", day);
    lastDay = day;
    const facts = [marks, describePrivacy(message), edited && t("edited")].filter(Boolean).join(" · ");
    const body = [
      ...text === file?.name ? [] : text.split(/\r\n|[\n\v\f\r\u0085\u2028\u2029]/),
      ...file ? [t("fileLine", { name: file.name, size: fileSize(file.size) })] : [],
    ];
    lines.push("", `${clock(date)} ${name.replace(/\s/g, " ")}${facts && ` (${facts})`}`);
    lines.push(...body.map((line) => `    ${line}`));
  }
  return `${lines.join("\r\n")}\r\n`;
}
