// @ts-check
// The side panels. At most one is open; the focus moves into it, and returns to the toolbar when it closes.
import { announce, byId } from "./dom.js";
import { t } from "./i18n.js";
import { reachable } from "./toolbar.js";

/** The IDs that receive the focus when a panel opens and when it closes, by the panel's ID. */
const BUILT_IN = {
  people: { entry: "people-title", exit: "people-toggle" },
  chat: { entry: "text", exit: "chat-toggle" },
  transcript: { entry: "transcript-title", exit: "more" },
  network: { entry: "network-title", exit: "more" },
};

export class Panels {
  current = "";
  /** @type {Record<string, {entry: string, exit: string}>} */
  #panels = {};
  #onChange;
  #signal;

  /**
   * @param {() => void} onChange
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(onChange, signal) {
    this.#onChange = onChange;
    this.#signal = signal;
    for (const [id, focus] of Object.entries(BUILT_IN)) this.add(id, focus);
    signal.addEventListener("abort", () => this.#show(""));
  }

  /**
   * @param {string} id of an aside, for which the page also has a "-title", and the buttons "-toggle" and "-close"
   * @param {{entry: string, exit: string}} focus as in BUILT_IN
   */
  add(id, focus) {
    const signal = this.#signal;
    this.#panels[id] = focus;
    byId(`${id}-toggle`).addEventListener("click", () => this.open(this.current === id ? "" : id), { signal });
    byId(`${id}-close`).addEventListener("click", () => this.open(""), { signal });
    byId(id).addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.open("");
    }, { signal });
  }

  /** Where the focus goes if its element disappears. */
  get anchor() { return byId(this.#panels[this.current]?.entry ?? "grid"); }

  /** @param {string} id a panel, or "" for none */
  open(id) {
    const focus = this.#panels[id]?.entry ?? this.#panels[this.current]?.exit;
    // Chromium sometimes omits the accessibility event for a hidden panel, and Orca then follows the focus silently.
    if (this.current && !id) {
      announce(t("panelClosed", { name: byId(`${this.current}-title`).textContent }), "polite-announcements");
    }
    this.#show(id);
    if (focus) reachable(focus).focus();
    this.#onChange();
  }

  /** @param {string} current */
  #show(current) {
    this.current = current;
    for (const id of Object.keys(this.#panels)) {
      byId(id).hidden = id !== current;
      byId(`${id}-toggle`).ariaExpanded = String(id === current);
    }
    for (const log of document.querySelectorAll("aside:not([hidden]) [role=log]")) log.scrollTop = log.scrollHeight;
  }
}
