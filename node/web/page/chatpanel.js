// The chat beside the tiles.
import { clock, t } from "./i18n.js";
import { element, icon } from "./dom.js";
import { parts } from "./ui/weblinks.js";
import { put } from "./tile.js";

const $ = (id) => document.getElementById(id);
const KEPT = 500; // messages on the page

export class ChatPanel {
  constructor(onDelete) {
    this.onDelete = onDelete;
    this.deleted = new Set(); // keys of rows; a copy from the history can arrive later
    this.unread = new Set(); // keys of rows
    this.rows = new Map(); // by sender and id, for edits
  }

  permit(moderate) {
    this.moderates = moderate;
    for (const button of $("messages").querySelectorAll(".from button")) button.hidden = !moderate;
  }

  remove({ id, from }) {
    const key = `${from}/${id}`, row = this.rows.get(key);
    if (row?.contains(document.activeElement)) $("messages").focus();
    row?.remove();
    this.rows.delete(key);
    this.deleted.add(key);
    this.unread.delete(key);
    $("chat-empty").hidden = this.rows.size > 0;
    this.drawToggle();
  }

  drawToggle() {
    if (!$("chat").hidden) this.unread.clear();
    const n = this.unread.size;
    put($("chat-count"), n ? String(n) : "");
    $("chat-toggle").ariaLabel = n ? t("unreadChat", { n }) : null;
  }

  add({ id, from, text, timestamp, edited, delivery, earlier }, name, marks, mine) {
    const key = `${from}/${id}`, log = $("messages");
    if (earlier && this.rows.has(key) || this.deleted.has(key)) return;
    if (delivery && this.rows.has(key)) return this.mark(this.rows.get(key), delivery);
    const atEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
    const row = this.rows.get(key) || document.createElement("div");
    const head = document.createElement("p"), body = document.createElement("p"), when = document.createElement("time");
    head.className = "from";
    body.className = "body";
    body.dir = "auto";
    const date = new Date(row.querySelector("time")?.dateTime ?? timestamp);
    when.dateTime = date.toISOString();
    when.textContent = clock(date);
    head.append(element("bdi", {}, mine ? t("you", { name }) : name), " ", element("span", { className: "mark" }, marks), " ");
    head.append(when, edited ? ` (${t("edited")})` : "");
    head.append(element("button", {
      type: "button", className: "icon", hidden: !this.moderates, ariaLabel: t("deleteMessageOf", { name }),
      title: t("deleteMessage"), onclick: () => this.onDelete({ id, identity: from }),
    }, icon("trash")));
    body.append(...parts(text).map(({ text: words, href }) => (href ? link(words, href) : words)));
    row.replaceChildren(head, body);
    row.classList.toggle("mine", mine);
    if (delivery) this.mark(row, delivery);
    const later = earlier && [...log.children].find((other) => other.querySelector("time").dateTime > when.dateTime);
    if (!row.isConnected) log.insertBefore(row, later || null);
    this.rows.set(key, row);
    while (log.children.length > KEPT) {
      const [[first, oldest]] = this.rows;
      this.rows.delete(first);
      oldest.remove();
    }
    $("chat-empty").hidden = true;
    if (atEnd || mine) log.scrollTop = log.scrollHeight;
    if ($("chat").hidden && !mine) this.unread.add(key);
    this.drawToggle();
  }

  mark(row, delivery) {
    row.dataset.delivery = delivery;
    row.querySelector(".delivery")?.remove();
    if (delivery !== "sent") row.firstElementChild.append(element("span", { className: "delivery" }, { pending: t("chatPending"), failed: t("chatForbidden") }[delivery]));
  }

  hasUnsent() { return Boolean($("messages").querySelector("[data-delivery=failed]")); }

  clear() {
    $("messages").replaceChildren();
    $("chat-empty").hidden = false;
    this.unread.clear();
    this.rows.clear();
  }
}

// link opens in a new tab, without the URL of the meeting as referrer.
function link(words, href) {
  const a = document.createElement("a"), hint = document.createElement("span");
  Object.assign(a, { href, target: "_blank", rel: "noopener noreferrer" });
  hint.className = "quiet";
  hint.textContent = ` ${t("newTab")}`;
  a.append(words, hint);
  return a;
}
