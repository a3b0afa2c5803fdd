// @ts-check
// The form before the call: its fields, its message, and the regions to choose from.
import { byRegion, list, probe } from "../client/regions.js";
import { t } from "../i18n.js";

/** @import { Store } from "./store.js" */

/**
 * @typedef {{name: string, room: string, token: string}} Fields
 * @typedef {{region: string, url: string, rtt: number | null}} Region rtt is in ms: null until it is measured, and NaN
 *   if no node has answered
 *
 * @typedef {object} LobbyState
 * @property {boolean} shown
 * @property {Fields} fields
 * @property {(keyof Fields)[]} editable a token is only asked for if it is here
 * @property {keyof Fields | ""} missing the field that the message is about
 * @property {string} message why the last call has ended, or what keeps the user from joining
 * @property {boolean} failed the message is an error
 * @property {boolean} joining
 * @property {boolean} overdue the server should have answered the join by now
 * @property {boolean} otherTab another tab of this browser is in the meeting
 * @property {import("./call.js").Devices} devices
 * @property {string} deviceNotice
 * @property {import("../client/session.js").NodeInfo[]} nodes
 * @property {Region[]} regions
 * @property {string} wantedRegion the user's choice, or that of the URL
 */

/**
 * @param {Pick<LobbyState, "fields" | "editable" | "devices" | "wantedRegion">} start
 * @returns {LobbyState}
 */
export const initialLobby = (start) => ({
  ...start, shown: false, missing: "", message: "", failed: false, joining: false, overdue: false, otherTab: false,
  deviceNotice: "", nodes: [], regions: [],
});

/**
 * @param {LobbyState} state
 * @param {string} message
 * @param {boolean} failed
 */
export function showForm(state, message, failed) {
  Object.assign(state, { shown: true, joining: false, message, failed, deviceNotice: "" });
}

/**
 * @param {LobbyState} state
 * @param {Partial<Fields>} changes
 */
export function editFields(state, changes) {
  Object.assign(state.fields, changes);
  if (state.missing in changes) state.missing = "";
}

/**
 * Starts to join, unless a field is missing.
 * @param {LobbyState} state
 */
export function submitForm(state) {
  const { fields, editable } = state;
  const missing = editable.find((field) => !fields[field].trim()) ?? "";
  Object.assign(state, { missing, message: missing && t(`${missing}Missing`), failed: true, joining: !missing });
}

/**
 * Returns the key of the text that says what a join is waiting for, or "" while it takes its usual time.
 * @param {Readonly<LobbyState>} state
 */
export function delayOf({ joining, overdue, devices: { connection } }) {
  if (joining && connection.phase === "joining" && connection.failures > 0) return "waitingForServer";
  return joining && overdue ? "joinUnanswered" : "";
}

/**
 * @param {Readonly<LobbyState>} state
 * @returns {Region | undefined} the nearest of those that have answered so far
 */
export const nearestRegion = ({ regions }) =>
  regions.filter(({ rtt }) => Number.isFinite(rtt)).sort((a, b) => Number(a.rtt) - Number(b.rtt)).at(0);

/** @param {Readonly<LobbyState>} state */
export const chosenRegion = (state) =>
  state.regions.find(({ region }) => region === state.wantedRegion) ?? nearestRegion(state);

/**
 * Lists the regions, and adds the round-trip time of each when it is known.
 * @param {Store<LobbyState>} lobby
 */
export async function measureRegions(lobby) {
  const nodes = await list(), regions = byRegion(nodes);
  lobby.set({ nodes, regions: regions.map(({ region, url }) => ({ region, url, rtt: null })) });
  await Promise.all(regions.map(async (probed, i) => {
    await probe(probed);
    const { region, url, rtt } = probed;
    lobby.set({ regions: lobby.state.regions.with(i, { region, url, rtt }) });
  }));
}
