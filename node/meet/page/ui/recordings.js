// @ts-check
// The recordings screen: each call's recording, with its transcript and minutes beside it.
import { t } from "../../../web/page/i18n.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { box, heading, hint, icon } from "../../../web/page/ui/widgets.js";
import { formatDateTime } from "../state/format.js";
import { Recordings, statusOf } from "../state/recordings.js";
import { attendanceCard } from "./attendance.js";
import { fileCard } from "./filecard.js";
import { hostScreen } from "./hostscreen.js";
import { shareControl } from "./sharing.js";
import { showScreen } from "./shell.js";

/**
 * Shows the screen, and keeps it up to date until the user leaves it.
 * @param {import("../state/context.js").MeetingContext} context
 */
export async function showRecordings(context) {
  const recordings = new Recordings(context);
  await recordings.refresh();
  if (context.signal.aborted) return;
  showScreen(() => recordingsScreen(recordings));
  await recordings.poll(() => !document.hidden);
}

/** @param {Recordings} recordings */
function recordingsScreen(recordings) {
  const { state } = recordings;
  return hostScreen("recordings", recordings.context,
    hint(statusOf(state), { role: "status" }),
    state.attendance && attendanceCard(recordings),
    state.items.length === 0 && box("card centred",
      box("emblem", icon("recorder")), heading("h2", t("noRecordings")), hint(t("noRecordingsHint"))),
    box("stack loose", state.calls.map((call) => callSection(recordings, call))));
}

/**
 * @param {Recordings} recordings
 * @param {import("../state/calls.js").Call} call
 */
function callSection(recordings, call) {
  const { key, started, offers } = call, id = `call-${key}`;
  return h("div", { key, class: "stack", "data-focus-fallback": id },
    memo("title", [started], () => heading("h2", formatDateTime(started), { id })),
    box("stack", offers.map((offer) => shareControl(recordings, offer))),
    box("columns", [call.recordings, call.texts].map((files) =>
      box("stack", files.map((editions) => fileCard(recordings.cardOf(call, editions)))))));
}
