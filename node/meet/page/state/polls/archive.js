// @ts-check
// A meeting's polls outside the call.
import { failure } from "../../../../web/page/i18n.js";
import { ServiceLoop, draftScope } from "../loop/loop.js";
import { poll } from "../loop/polling.js";
import { initialBase } from "../loop/tasks.js";
import { OVERVIEW, initialAgenda, readLists, setPolls } from "./agenda.js";
import { settleEdits } from "./draft.js";
import { settleTicks } from "./recorder.js";
import { dropOpenedTerms } from "./terms.js";

/** @import { Agenda, AgendaIO, Overview } from "./agenda.js" */

/** @typedef {Agenda & {error: string}} Archive with the reason why the last read has failed */

/** In ms. No announcement reaches this screen, and the server refuses a change to what is outdated. */
const READ_INTERVAL = 30_000;

/** @param {Archive} state */
function readOverview(state) {
  poll(state, OVERVIEW, {
    interval: READ_INTERVAL,
    read: (/** @type {AgendaIO} */ { client }) => client.request("GET", "/polls?all"),
    received(later, /** @type {Overview} */ { current, others = [] }) {
      setPolls(later, current ? [...others, current] : others);
      Object.assign(later, { listed: true, error: "" });
    },
    failed(later, err) { later.error = failure(err); },
  });
}

/**
 * It shares its drafts with the call.
 * @param {import("../context.js").MeetingContext} context
 * @param {import("./files.js").FileIO["saveFile"]} saveFile
 * @returns {ServiceLoop<Archive>}
 */
export function startArchive(context, saveFile) {
  const { client, meeting, signal } = context;
  return new ServiceLoop(/** @type {Archive} */ ({ ...initialBase(), ...initialAgenda(), error: "" }), {
    io: { client, meeting, saveFile }, signal, drafts: draftScope(context, "polls"),
    reconcilers: [readOverview, settleTicks, settleEdits, dropOpenedTerms, readLists],
  });
}
