// @ts-check
// The message that a host writes to all groups.
import { t } from "../../../../web/page/i18n.js";
import { valuesOf } from "../../../../web/page/state/drafts.js";
import { notify } from "../../../../web/page/state/extension.js";
import { updateCall } from "../loop/incall.js";
import { saveDraft } from "../loop/tasks.js";
import { moderates } from "../role.js";
import { openingOf } from "./overview.js";

/** @import { State } from "./groups.js" */

/** In characters, as on the server. */
export const MESSAGE_LIMIT = 500;

/** @param {Readonly<State>} state */
export const messageForm = (state) => ({ key: "message", stored: { text: "" }, audience: openingOf(state) });

/**
 * @param {Readonly<State>} state
 * @returns {string} empty if there is none
 */
export const unsentMessage = (state) => (moderates(state) ? valuesOf(state, messageForm(state)).text.trim() : "");

/**
 * The groups have closed, and the field has disappeared with them.
 * @param {State} state
 */
export function reportUnsentMessage(state) {
  if (unsentMessage(state)) updateCall(state, notify, t("groupsMessageUnsent"), { important: true });
}

/**
 * A failed attempt may have reached some groups. The next has the same nonce, so that those do not show it twice.
 * @param {State} state
 * @param {string} fresh a random text
 */
export function sendMessage(state, fresh) {
  const text = unsentMessage(state), opening = openingOf(state);
  if (!text) return;
  const nonce = state.unconfirmed?.text === text ? state.unconfirmed.nonce : fresh;
  state.unconfirmed = { text, nonce };
  saveDraft(state, messageForm, ({ client }) => client.post("/groups/message", { text, opening, nonce }),
    (later) => { later.unconfirmed = undefined; });
}
