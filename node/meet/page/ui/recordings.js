// @ts-check
// The recordings screen: each call's recording, with its transcript and minutes beside it.
import { t } from "../../../web/page/i18n.js";
import { saveFile } from "../../../web/page/ui/download.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { box, heading, hint, icon } from "../../../web/page/ui/widgets.js";
import { ClipPlayer } from "../media/clips.js";
import { formatDateTime } from "../state/format.js";
import { startRecordings, statusOf } from "../state/recordings.js";
import { attendanceCard } from "./attendance.js";
import { callColumns, cardFeedbacks } from "./filecard.js";
import { hostScreen } from "./hostscreen.js";
import { hostControls, orphanNotices } from "./review.js";
import { linkCards } from "./sharing.js";
import { showScreen } from "./shell.js";

/**
 * @typedef {object} HostView what the views of the screen share
 * @property {import("../state/recordings.js").RecordingsLoop} loop
 * @property {import("../state/context.js").MeetingContext} context
 * @property {ReturnType<typeof cardFeedbacks>} feedbackOf
 */

/**
 * Shows the screen, and keeps it up to date until the user leaves it. It rejects if they may no longer see it.
 * @param {import("../state/context.js").MeetingContext} context
 * @returns {Promise<void>}
 */
export function showRecordings(context) {
  const clips = new ClipPlayer();
  const loop = startRecordings(context, { clips, saveFile, isVisible: () => !document.hidden });
  const view = { loop, context, feedbackOf: cardFeedbacks() };
  return new Promise((resolve, reject) => {
    context.signal.addEventListener("abort", () => {
      clips.close();
      resolve();
    });
    loop.subscribe((state, before) => {
      if (state.refusal) reject(state.refusal);
      else if (state.listing && !before.listing) showScreen(() => recordingsScreen(view));
      if (before.editor && !state.editor) clips.close();
    });
  });
}

/** @param {HostView} view */
function recordingsScreen(view) {
  const { state } = view.loop;
  return hostScreen("recordings", view.context,
    hint(statusOf(state), { role: "status" }),
    orphanNotices(view),
    state.listing?.attendance && attendanceCard(view),
    state.items.length === 0 && box("card centred",
      box("emblem", icon("recorder")), heading("h2", t("noRecordings")), hint(t("noRecordingsHint"))),
    box("stack loose", state.calls.map((call) => callSection(view, call))));
}

/**
 * @param {HostView} view
 * @param {import("../state/calls.js").Call} call
 */
function callSection(view, call) {
  const { key, started } = call, id = `call-${key}`;
  return h("div", { key, class: "stack", "data-focus-fallback": id },
    memo("title", [started], () => heading("h2", formatDateTime(started), { id })),
    linkCards(view, call),
    callColumns({ ...view, host: (editions) => hostControls(view, editions) }, call));
}
