// @ts-check
// Who is kept out of the meeting, as its hosts see it: the waiting room, removed participants and the lock.
import { t } from "../../../web/page/i18n.js";
import { decideOnKeys, notify } from "../../../web/page/state/extension.js";
import { command } from "./hoststatus.js";
import { updateCall } from "./loop/incall.js";

/** @import { State } from "./moderation.js" */

/**
 * @typedef {object} Visitor
 * @property {string} id
 * @property {string} name
 * @property {"guest" | "user" | "phone"} role
 * @property {boolean} [external]
 * @property {boolean} [held] a host has sent them out of the meeting
 */

/** @param {Visitor} visitor */
export const describeVisitor = ({ role, external, held }) =>
  t(`visitor_${held ? "held" : external ? "external" : role}`);

/**
 * Leaves out those who were sent out on purpose. They are only brought back from the list, one by one.
 * @param {Visitor[]} waiting
 */
export const knocking = (waiting) => waiting.filter(({ held }) => !held);

/**
 * @param {Visitor[]} waiting
 * @param {Visitor[]} before
 */
export const hasNewKnock = (waiting, before) => knocking(waiting).some(({ id }) => !before.some((v) => v.id === id));

/**
 * Returns the text that draws attention to the waiting room, which names the first who knocks, or "" if it is empty.
 * @param {Visitor[]} waiting
 */
export function describeWaiting(waiting) {
  const n = waiting.length, first = knocking(waiting).at(0);
  if (!first) return n ? t("waitingRoomCount", { n }) : "";
  const name = `${first.name} (${describeVisitor(first)})`;
  return t(n > 1 ? "namedAndOthersWaiting" : "oneWaiting", { name, n: n - 1 });
}

/**
 * Says who is kept out, and for how long.
 * @param {import("./hoststatus.js").Status} status
 * @returns {string} empty if there is no restriction
 */
export function describeRestrictions({ locked, screening, waiting, removed = [] }) {
  const anyoneOut = removed.length > 0 || waiting.some(({ held }) => held);
  const keys = [locked && "restrictionLock", anyoneOut && "restrictionOut", screening && !locked && "restrictionLink"];
  const sentences = keys.flatMap((key) => (key ? [t(key)] : []));
  return sentences.length > 0 ? [...sentences, t("restrictionEnd")].join(" ") : "";
}

/**
 * Spares the user a second question, about the key of someone who comes during a lock.
 * @param {State} state
 * @param {Pick<Visitor, "id" | "name">[]} visitors an ID is the start of an identity
 */
function expectKeys(state, visitors) {
  const expected = visitors.map(({ id, name }) => ({ prefix: `${id}-`, name }));
  updateCall(state, decideOnKeys, { kind: "expect", visitors: expected });
}

/**
 * @param {State} state
 * @param {"admit" | "refuse"} decision
 * @param {Visitor[]} visitors those on screen, so that "all" leaves out one who has arrived since
 */
export function decideOnVisitors(state, decision, visitors) {
  if (decision === "admit") expectKeys(state, visitors);
  command(state, `/${decision}`, { ids: visitors.map(({ id }) => id) });
}

/**
 * @param {State} state
 * @param {Pick<Visitor, "id" | "name">} removed
 */
export function readmit(state, { id, name }) {
  expectKeys(state, [{ id, name }]);
  command(state, "/readmit", { ids: [id] }, (later) => updateCall(later, notify, t("readmitDone", { name })));
}
