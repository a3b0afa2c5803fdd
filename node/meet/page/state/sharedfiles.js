// @ts-check
// The files behind a link that a host has shared.
import { editionsOf } from "./editions.js";
import { FILE_RECONCILERS, initialFiles, showFiles } from "./files.js";
import { ServiceLoop } from "./loop/loop.js";
import { runTask } from "./loop/tasks.js";

/** @import { FileIO, Files } from "./files.js" */
/** @import { Item } from "./timeline.js" */

/**
 * A link has the files of one call.
 * @param {Files} state
 * @param {{title: string, items: Item[]}} link has at least one item
 */
function listed(state, { title, items }) {
  const sorted = items.toSorted((a, b) => Date.parse(a.started) - Date.parse(b.started)), { started } = sorted[0];
  /** @param {Item["kind"]} kind */
  const ofKind = (kind) =>
    sorted.filter((item) => item.kind === kind).map((item) => editionsOf({ ...item, deletable: false }, []));
  const texts = [...ofKind("minutes"), ...ofKind("transcript")];
  state.meeting = { title, created: started };
  showFiles(state, items, [{ key: "shared", started, recordings: ofKind("recording"), texts }]);
}

/**
 * @param {Files<FileIO>} state
 * @param {string} key the secret part of the link
 */
export function openLink(state, key) {
  runTask(state, ({ client }) => client.request("GET", `/shared/${key}`), listed);
}

/** @param {FileIO} io */
export const startSharedFiles = (io) =>
  new ServiceLoop(initialFiles({ title: "", created: "" }), { io, signal: io.signal, reconcilers: FILE_RECONCILERS });
