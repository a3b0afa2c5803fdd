// @ts-check
// Keeps drafts beyond the screen that shows them. The tab's storage lets them survive a reload and a sign-in, and does
// not leave them to the next user of a shared computer.
import { tabMemory } from "./storage.js";

/** @import { Drafts } from "../state/drafts.js" */

/**
 * @typedef {object} Scope whose drafts they are, and about what
 * @property {string} name includes the user, so that another who signs in does not get them
 * @property {boolean} [secret] they belong to an encrypted meeting, and stay in memory
 */

const PREFIX = "drafts.";

/** @type {Map<string, Drafts>} by scope: those that are secret, or that the storage has refused */
const volatile = new Map();

/**
 * @param {Scope} scope
 * @returns {Drafts}
 */
export const loadDrafts = ({ name }) => volatile.get(name) ?? JSON.parse(tabMemory.get(PREFIX + name) ?? "{}");

/**
 * @param {Scope} scope
 * @param {Drafts} drafts
 */
export function storeDrafts({ name, secret }, drafts) {
  volatile.delete(name);
  tabMemory.remove(PREFIX + name);
  if (!Object.keys(drafts).length) return;
  if (secret || !tabMemory.set(PREFIX + name, JSON.stringify(drafts))) volatile.set(name, drafts);
}

const storedKeys = () => tabMemory.keys().filter((key) => key.startsWith(PREFIX));

/** Reports whether the tab has any draft, on whichever screen. */
export const hasDrafts = () => volatile.size > 0 || storedKeys().length > 0;

/** The user signs out, and has agreed to lose them. */
export function forgetDrafts() {
  volatile.clear();
  for (const key of storedKeys()) tabMemory.remove(key);
}

/** Makes the browser ask before a reload or another page would lose a draft. */
export function guardDrafts() {
  addEventListener("beforeunload", (event) => volatile.size > 0 && event.preventDefault());
}
