// @ts-check
// A chat in words: who has a private message, and the whole chat as a text file.
import { clock, fileSize, language, t } from "../i18n.js";
import { tagged } from "./namesakes.js";

/** @import { Message } from "./chat.js" */

/**
 * Returns the value {names} of a text.
 * @param {{name: string, tag?: string}[]} readers
 */
export const namesOf = (readers) => ({ names: [...new Set(readers.map(tagged))].join(", ") });

/**
 * @param {Pick<Message, "privacy">} message
 * @returns {string} "" for a message to everyone
 */
export function describePrivacy({ privacy }) {
  if (!privacy) return "";
  if (privacy.hosts) return t("privateToHosts");
  if (privacy.to.length) return t("privateTo", { name: tagged(privacy.to[0]) });
  return privacy.others ? t("privateToSeveral", { n: privacy.others }) : t("privateToYou");
}

/**
 * @param {Message} message
 * @returns {string} what the user must know about the delivery of their message, or ""
 */
export function describeDelivery({ delivery, privacy, origin, file }) {
  const names = namesOf(privacy?.to.filter(({ status }) => status !== "confirmed") ?? []);
  if (delivery === "pending") return t("chatPending");
  if (delivery === "unconfirmed") return t("privateUnconfirmed", names);
  if (delivery === "forwarded") return t("privateForwarded", names);
  if (delivery !== "failed") return "";
  if (origin?.fileName && !file) return t("uploadInterrupted", { name: origin.fileName });
  return privacy ? t("privateMissed", names) : t("chatMissed");
}

/**
 * It leaves out what was not sent. Each line of a message is indented, so that none can pass for another message.
 * @param {string} title
 * @param {Message[]} messages
 */
export function chatAsText(title, messages) {
  const lines = [title];
  let lastDay = "";
  for (const message of messages.filter(({ delivery }) => ["", "sent", "forwarded"].includes(delivery))) {
    const { marks, text, file, edited } = message, name = tagged(message), date = new Date(message.timestamp);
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
