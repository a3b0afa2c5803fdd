// @ts-check
// The field in which the user writes a chat message. It stays in place while they may not write, with their draft and
// the focus.
import { byId } from "./dom.js";
import { t } from "./i18n.js";
import { put } from "./tile.js";

/** Other pages cut a message at SIZE_LIMIT bytes. */
const LENGTH_LIMIT = 8000, SIZE_LIMIT = 16 << 10;

/**
 * Returns how many characters must go from the end of a message, or 0.
 * @param {string} text
 */
export function excessOf(text) {
  const { read } = new TextEncoder().encodeInto(text.slice(0, LENGTH_LIMIT), new Uint8Array(SIZE_LIMIT));
  return [...text.slice(read)].length;
}

export class Composer {
  #field = /** @type {HTMLTextAreaElement} */ (byId("text"));
  #send;

  /**
   * @param {(text: string) => boolean} send returns whether that has worked
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(send, signal) {
    this.#send = send;
    this.#field.addEventListener("input", () => this.#checkLength(), { signal });
    this.#field.addEventListener("keydown", (event) => {
      if (event.key === "Enter" && !event.shiftKey && !event.isComposing) this.#submit(event);
    }, { signal });
    byId("say").addEventListener("submit", (event) => this.#submit(event), { signal });
    signal.addEventListener("abort", () => {
      this.#field.value = "";
      this.#checkLength();
    });
  }

  /** @param {boolean} allowed */
  permit(allowed) {
    this.#field.readOnly = !allowed;
    byId("send").ariaDisabled = String(!allowed);
    byId("chat-closed").hidden = allowed;
  }

  /** @returns {boolean} whether the message fits */
  #checkLength() {
    const n = excessOf(this.#field.value.trim());
    put(byId("chat-too-long"), n ? t("chatTooLong", { n }) : "");
    this.#field.ariaInvalid = n ? "true" : null;
    return !n;
  }

  /** @param {Event} event */
  #submit(event) {
    event.preventDefault();
    this.#field.focus();
    const text = this.#field.value.trim(), fits = this.#checkLength();
    if (!text || !fits) return;
    const sent = this.#send(text);
    if (sent) this.#field.value = "";
  }
}
