// @ts-check
// What the chair decides about a poll when it opens, beside who may vote.
import { Store } from "../../../../web/page/state/store.js";

/**
 * @typedef {object} Place where the chair is
 * @property {boolean} groupsOpen
 * @property {boolean} inGroup
 * @property {boolean} webinar
 */

/**
 * @typedef {object} State
 * @property {string} audience
 * @property {string} majority "" for that of the meeting's rules
 */

/** @extends {Store<State>} */
export class Terms extends Store {
  /**
   * A poll that is opened in a group stays there, unless the chair says otherwise.
   * @param {import("./results.js").Poll} poll
   * @param {Place} place
   */
  constructor({ kind }, place) {
    super({ audience: place.inGroup ? "room" : "everyone", majority: "" });
    this.place = place;
    const limited = [...place.groupsOpen ? ["room"] : [], ...kind === "quick" ? [] : ["voters"]];
    this.audiences = ["everyone", ...limited];
  }
}
