// @ts-check
// The side panels. At most one is open; the focus moves into it, and returns to the toolbar when it closes.
import { byId } from "./dom.js";
import { reachable } from "./toolbar.js";

/** @type {Record<string, {entry: string, exit: string}>} the IDs that receive the focus, by the panel's ID */
const panels = {
  people: { entry: "people-title", exit: "people-toggle" },
  chat: { entry: "text", exit: "chat-toggle" },
  transcript: { entry: "transcript-title", exit: "more" },
  network: { entry: "network-title", exit: "more" },
};

export class Panels {
  current = "";
  #onChange;

  /**
   * @param {() => void} onChange
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(onChange, signal) {
    this.#onChange = onChange;
    for (const id of Object.keys(panels)) {
      byId(`${id}-toggle`).addEventListener("click", () => this.open(this.current === id ? "" : id), { signal });
      byId(`${id}-close`).addEventListener("click", () => this.open(""), { signal });
      byId(id).addEventListener("keydown", (event) => {
        if (event.key === "Escape") this.open("");
      }, { signal });
    }
    signal.addEventListener("abort", () => this.#show(""));
  }

  /** @param {string} id a panel, or "" for none */
  open(id) {
    const focus = panels[id]?.entry ?? panels[this.current]?.exit;
    this.#show(id);
    if (focus) reachable(focus).focus();
    this.#onChange();
  }

  /** @param {string} current */
  #show(current) {
    this.current = current;
    for (const id of Object.keys(panels)) {
      byId(id).hidden = id !== current;
      byId(`${id}-toggle`).ariaExpanded = String(id === current);
    }
    for (const log of document.querySelectorAll("aside:not([hidden]) [role=log]")) log.scrollTop = log.scrollHeight;
  }
}
