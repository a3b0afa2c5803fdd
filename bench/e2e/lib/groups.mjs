// Assigns each act to the gate (.ci/run) or to one acceptance group (.ci/acceptance).
import { Failure } from "./check.mjs";
import { limits } from "./timings.mjs";

/**
 * The names of each group's acts. A name that ends in a hyphen is a prefix, and the first group that matches has the act.
 * @type {Record<string, string[]>}
 */
export const groups = {
  gate: ["meeting", "demo", "firefox", "hung-node", "service-failover"],
  timings: Object.keys(limits),
  clients: ["pages", "again", "mid-offer", "haste", "backend", "agent", "gated", "secret", "components", "settings", "old-client", "sdk", "sdk-"],
  codecs: ["codecs", "codecs-", "matrix-"],
  service: ["screens-", "service-", "subtitles", "editor-", "speech-engine"],
  minutes: ["installed-minutes"],
  page: ["page-"],
  organisation: ["organisation-"],
  council: ["council-"],
  encryption: ["encryption-"],
  files: ["files-"],
  recording: ["record", "hls"],
  ingress: ["whip", "interop", "ingress"],
  phones: ["phones", "kamailio"],
  network: ["turn", "turn-proxy-", "https", "soak-"],
  monitoring: ["console", "idle", "alerts"],
};

/**
 * Returns the group of an act. It throws for an act that no job would run.
 * @param {string} act
 * @returns {string}
 */
export function groupOf(act) {
  const group = Object.keys(groups).find((g) => groups[g].some((name) => (name.endsWith("-") ? act.startsWith(name) : act === name)));
  if (!group) throw new Failure(`the act "${act}" is in no group: add it to bench/e2e/lib/groups.mjs`);
  return group;
}

/**
 * Returns the acts of a group. It leaves out the cases marked as manual, which need something that no package provides, such
 * as the H.264 plugin that Firefox downloads.
 * @template {{name: string, cases: {manual?: boolean}[]}} Act
 * @param {Act[]} acts
 * @param {string} [group] without one, nothing is left out
 * @returns {Act[]}
 */
export function actsOf(acts, group) {
  if (!group) return acts;
  return acts.filter((act) => groupOf(act.name) === group).map((act) => ({ ...act, cases: act.cases.filter((c) => !c.manual) }));
}
