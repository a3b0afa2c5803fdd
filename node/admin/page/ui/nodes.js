// @ts-check
// The tables of nodes and of regions.
import { button } from "../../../web/page/ui/widgets.js";
import { BUSY, condition, regionsOf, responds, toneOf } from "../state/nodes.js";
import { toggleRegion } from "../state/overview.js";
import { duration, number, percent } from "../state/text.js";
import { confirmDrain } from "./dialogs.js";
import { aside, rowToggle, table, tag } from "./widgets.js";

/** @import { NodeStatus } from "../client/types.js" */
/** @import { Overview } from "../state/overview.js" */

/** @type {Record<string, string>} */
const TONE_MARKS = { down: "■ ", poor: "▲ ", good: "" };

/** @param {number} [cpu] */
const cpuCell = (cpu) => (number(cpu) > BUSY ? tag("poor", percent(cpu)) : percent(cpu));

/** @param {number} [bits] */
const megabits = (bits) => (number(bits) / 1e6).toFixed(number(bits) < 1e8 ? 1 : 0);

/**
 * @param {Overview} overview
 * @param {NodeStatus[]} nodes
 */
export const nodeTable = (overview, nodes) => table(
  ["Node", "State", "#Participants", "#CPU", "#Mbit/s in / out", "#Uptime", "Restart", "Drain"],
  nodes.map((node) => nodeRow(overview, node)));

/**
 * @param {Overview} overview
 * @param {NodeStatus} node
 */
function nodeRow(overview, node) {
  const { name, region = "", raft, participants, restart_risk: risk } = node, selected = overview.state.node === name;
  const state = condition(node) === "draining" && !participants ? "drained" : condition(node);
  const live = responds(node) ? [
    number(participants), cpuCell(node.cpu), `${megabits(node.bits_in)} / ${megabits(node.bits_out)}`,
    duration(node.uptime_ms), risk ? tag("poor", "not now", risk) : tag("good", "safe"),
    // The keys keep a second press of Enter from reaching the other command.
    node.state === "draining" ? button("Undrain", { key: "undrain" }, () => overview.drain(name, true))
      : button("Drain…", { key: "drain" }, () => confirmDrain(overview, node)),
  ] : ["–", "–", "–", "–", "–", ""];
  return {
    key: name, class: [selected && "chosen"],
    cells: [
      [
        rowToggle(name, selected, () => overview.toggleNode(name)),
        !name.startsWith(region) && aside(region),
      ],
      [tag(toneOf(node), state), raft !== "none" && aside(raft)],
      ...live,
    ],
  };
}

/**
 * @param {Overview} overview
 * @param {NodeStatus[]} nodes
 */
export const regionTable = (overview, nodes) => table(
  ["Region", "Serving", "#Participants", "#Max CPU", "#Mbit/s out"],
  regionsOf(nodes).map(({ name, size, serving, tone, load }) => {
    const selected = overview.state.region === name;
    return {
      key: name, class: [selected && "chosen"],
      cells: [
        rowToggle(name, selected, () => overview.update(toggleRegion, name)),
        tag(tone, `${TONE_MARKS[tone]}${serving} of ${size}`),
        ...load ? [load.participants, cpuCell(load.cpu), Math.round(load.bitsOut / 1e6)] : ["–", "–", "–"],
      ],
    };
  }));
