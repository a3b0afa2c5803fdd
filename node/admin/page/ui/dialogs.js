// @ts-check
// The question before a drain, and the explanation of a participant's placement.
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import { button } from "../../../web/page/ui/widgets.js";
import { Explanation } from "../state/explanation.js";
import { condition } from "../state/nodes.js";
import { count } from "../state/text.js";
import { scores } from "./room.js";
import { spellBidiControls, toggleButtons } from "./widgets.js";

/** @import { Overview } from "../state/overview.js" */

/** The other nodes that the question before a drain names. */
const TARGET_LIMIT = 3;

/**
 * The focus starts on the button that changes nothing.
 * @param {string} title
 * @param {() => import("../../../web/page/ui/elements.js").Child} body
 * @param {{verb: string, run: () => unknown}} [action]
 */
function open(title, body, action) {
  openDialog(title, ({ close }) => [
    h("div", { id: "dialog-body" }, body()),
    h("p", { class: "buttons" },
      button(action ? "Cancel" : "Close", { id: "cancel", autofocus: true }, close),
      action && button(action.verb, { id: "confirm", class: "act" }, () => {
        close();
        action.run();
      })),
  ], { id: "dialog", "aria-label": spellBidiControls(title) }, spellBidiControls);
}

/**
 * @param {Overview} overview
 * @param {import("../client/types.js").NodeStatus} node
 */
export function confirmDrain(overview, { name, participants, restart_risk: risk }) {
  const nodes = overview.state.status?.nodes ?? [], affected = count(participants, "participant");
  const others = nodes.filter((other) => other.name !== name && condition(other) === "serving");
  const targets = others.length > TARGET_LIMIT ? "other nodes" : others.map((other) => other.name).join(" or ");
  const consequence = others.length === 0
    ? `No other node is accepting participants: the ${affected} on ${name} will stay there, and no one will be able ` +
      "to join through it."
    : `${affected} will move to ${targets}, a few at a time, without leaving their meetings. ${name} will not accept ` +
      "new participants until you undrain it.";
  open(`Drain ${name}?`,
    () => [h("p", {}, consequence), risk && h("p", { class: "tag poor" }, `Do not stop it afterwards: ${risk}.`)],
    { verb: `Drain ${name}`, run: () => overview.drain(name, false) });
}

/**
 * @param {Overview} overview
 * @param {string} room
 * @param {import("../client/types.js").Participant} participant
 */
export async function explainPlacement(overview, room, { identity, name, node, region }) {
  const regions = [...new Set(overview.state.status?.nodes?.flatMap((other) => other.region || []))].sort();
  const explanation = new Explanation(room);
  await explanation.load(region);
  if (document.querySelector("dialog[open]")) return; // a second click, while the first was loading
  open(`Why ${name || identity} is on ${node}`, () => placement(explanation, node, regions));
}

/**
 * @param {Explanation} explanation
 * @param {string} node the participant's
 * @param {string[]} regions
 */
function placement(explanation, node, regions) {
  const { region, costs, error } = explanation.state, best = costs.find(({ refused }) => !refused)?.node;
  if (error) return h("p", {}, error);
  return [
    h("p", {}, best === node ? `${node} has the lowest cost for participants from ${region}.`
      : `Right now, ${best ?? "no node"} would have the lowest cost for participants from ${region}. Participants ` +
        "stay on the node they joined unless it drains, fails or is overloaded, or another region is much nearer."),
    h("p", {}, "From ", toggleButtons(regions, region, (other) => explanation.load(other)).map((b) => [b, " "])),
    scores(costs, node),
    h("p", { class: "small" }, "Costs are in milliseconds of latency; penalties are expressed as equivalent latency."),
  ];
}
