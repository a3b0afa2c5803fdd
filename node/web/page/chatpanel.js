// The chat beside the tiles.
import { clock, t } from "./i18n.js";
import { element } from "./dom.js";
import { parts } from "./weblinks.js";
import { put } from "./tile.js";

const $ = (id) => document.getElementById(id);
const KEPT = 500; // messages on the page

export class ChatPanel {
  // onSay sends a text and returns whether that worked.
  constructor(onSay, gone, onDelete) {
    this.onDelete = onDelete;
    this.deleted = new Set(); // keys of rows; a copy from the history can arrive later
    this.unread = 0;
    this.rows = new Map(); // by sender and id, for edits
    const on = (id, kind, act) => $(id).addEventListener(kind, act, { signal: gone });
    on("text", "keydown", (event) => {
      if (event.key === "Enter" && !event.shiftKey && !event.isComposing) {
        event.preventDefault();
        this.submit(onSay);
      }
    });
    on("say", "submit", (event) => {
      event.preventDefault();
      this.submit(onSay);
    });
  }

  submit(onSay) {
    const text = $("text").value.trim();
    if (text && onSay(text)) $("text").value = "";
    $("text").focus();
  }

  permit(write, moderate) {
    $("say").hidden = !write;
    $("chat-closed").hidden = write;
    this.moderates = moderate;
    for (const button of $("messages").querySelectorAll(".from button")) button.hidden = !moderate;
  }

  remove({ id, from }) {
    const key = `${from}/${id}`, row = this.rows.get(key);
    if (row?.contains(document.activeElement)) $("messages").focus();
    row?.remove();
    this.rows.delete(key);
    this.deleted.add(key);
  }

  drawToggle() {
    const open = !$("chat").hidden, toggle = $("chat-toggle");
    if (open) this.unread = 0;
    toggle.classList.toggle("unread", this.unread > 0);
    put(toggle.querySelector("span"), this.unread ? t("unreadChat", { n: this.unread }) : t("showChat"));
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
    const date = new Date(timestamp || Date.now());
    when.dateTime = date.toISOString();
    when.textContent = clock(date);
    head.append(element("bdi", {}, mine ? t("you", { name }) : name), " ", element("span", { className: "mark" }, marks), " ");
    head.append(when, edited ? ` (${t("edited")})` : "");
    head.append(element("button", {
      type: "button", hidden: !this.moderates, ariaLabel: t("deleteMessageOf", { name }),
      onclick: () => this.onDelete({ id, identity: from }),
    }, t("deleteMessage")));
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
    if ($("chat").hidden && !mine) this.unread++;
    this.drawToggle();
  }

  mark(row, delivery) {
    row.dataset.delivery = delivery;
    row.querySelector(".delivery")?.remove();
    if (delivery !== "sent") row.firstElementChild.append(element("span", { className: "delivery" }, { pending: t("chatPending"), failed: t("chatForbidden") }[delivery]));
  }

  hasUnsent() { return Boolean($("messages").querySelector("[data-delivery=failed]")); }

  clearMessages() {
    $("messages").replaceChildren();
    $("chat-empty").hidden = false;
    this.unread = 0;
    this.rows.clear();
  }

  clear() {
    this.clearMessages();
    $("text").value = "";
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
