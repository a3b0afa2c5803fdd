// Generates the steps of a burst from its seed.
import { seeded } from "../lib/random.mjs";

export const REGIONS = ["paris", "lyon", "marseille"];
export const IDENTITIES = ["ada", "bo", "cleo", "dan", "eve"];
export const AGENT = "agent";
/** The participants with LiveKit's Python SDK. python/worker.py sets the options of the agent. */
export const PROGRAMS = {
  pia: { singlePeerConnection: false, microphone: true },
  quin: { singlePeerConnection: true, microphone: false },
  [AGENT]: { microphone: true },
};

/** With this seed, the nodes start on the last release. */
export const UPGRADE_SEED = 1;
// The first seeds apply one fault to each node in turn.
const ROLLING = {
  [UPGRADE_SEED]: { op: "upgrade", severity: "orderly" },
  2: { op: "drain", severity: "orderly" },
  3: { op: "kill", severity: "crash" },
  4: { op: "restart", severity: "orderly" },
};
const ROLLING_DURATION_MS = 2000;

// Faults start within FAULT_WINDOW_MS, so most overlap. Actions continue while clients fail over.
const FAULT_WINDOW_MS = 2500;
const ACTION_WINDOW_MS = 5000;
const ACTIONS_PER_BURST = 10;
const FAULTS = { kill: 3, freeze: 2, drain: 2, stop: 1, partition: 2, oneWay: 1, cutSocket: 3 };
const ACTIONS = {
  reload: 6, leave: 2, toggleMute: 6, togglePublication: 6,
  hostMute: 6, setRole: 6, setMetadata: 4, sendData: 4, roomMetadata: 2, claimPIN: 2, move: 2, remove: 1, deleteRoom: 1,
};

/**
 * @typedef {object} Step
 * @property {number} at milliseconds since everyone joined
 * @property {string} op a key of FAULTS or ACTIONS, or an op of ROLLING
 * @property {string} identity the participant who acts or is affected
 * @property {string} node the node that fails, or that the backend prefers
 * @property {string} peer another node
 * @property {number} [duration] of a fault, in milliseconds
 * @property {boolean} variant chooses between two forms of an action
 */

/**
 * @typedef {object} Schedule
 * @property {number} seed
 * @property {Record<string, {region: string, entry: string, singlePeerConnection: boolean, sources: string[]}>} users by identity
 * @property {Record<string, {region: string, entry: string}>} programs by identity
 * @property {Step[]} steps in order
 * @property {boolean} rolling each step starts once the cluster and the participants have recovered from the previous
 *   one
 * @property {"orderly" | "crash" | "overlapping"} severity selects the guarantees for the Python participants
 */

/**
 * @param {number} seed with an odd seed, the whole meeting starts on one node
 * @returns {Schedule}
 */
export function generate(seed) {
  const { below, pick, weighted } = seeded(seed);

  const home = pick(REGIONS);
  const users = Object.fromEntries(IDENTITIES.map((identity, i) => {
    const region = seed % 2 ? home : REGIONS[i % REGIONS.length];
    const sources = [["microphone", "camera"], ["microphone"], ["microphone"], ["camera"], []][i];
    return [identity, { region, entry: pick([region, ...REGIONS]), singlePeerConnection: below(3) > 0, sources }];
  }));
  const step = (ops, window, node = pick(REGIONS)) => (
    { at: below(window), op: weighted(ops), identity: pick(IDENTITIES), node, peer: pick(REGIONS.filter((r) => r !== node)), variant: below(2) > 0 });
  const faults = Array.from({ length: 2 + below(2) }, (_, i) => ({ ...step(FAULTS, FAULT_WINDOW_MS, i === 0 ? home : undefined), duration: 1500 + below(4000) }));
  const actions = Array.from({ length: ACTIONS_PER_BURST }, () => step(ACTIONS, ACTION_WINDOW_MS));
  const programs = Object.fromEntries(Object.keys(PROGRAMS).map((identity, i) => {
    const region = seed % 2 ? home : REGIONS[i];
    return [identity, { region, entry: identity === AGENT ? region : pick([region, ...REGIONS]) }];
  }));
  if (seed in ROLLING) {
    const { op, severity } = ROLLING[seed];
    const steps =
      [home, ...REGIONS.filter((r) => r !== home)].map((node) => ({ op, node, duration: ROLLING_DURATION_MS }));
    return { seed, users, programs, steps, rolling: true, severity };
  }
  return { seed, users, programs, steps: [...faults, ...actions].sort((a, b) => a.at - b.at), rolling: false,
    severity: "overlapping" };
}
