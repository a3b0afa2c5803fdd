// @ts-check
// The screen behind a link to a shared recording and its minutes.
import { box, heading } from "../../../web/page/ui/widgets.js";
import { formatDateTime, titleOf } from "../state/format.js";
import { loadSharedFiles } from "../state/sharedfiles.js";
import { fileCard } from "./filecard.js";
import { screen, screenTitle, showScreen } from "./shell.js";

/** @param {import("../state/context.js").Context} context */
export async function showSharedFiles(context) {
  const { meeting, cards } = await loadSharedFiles(context), title = titleOf(meeting);
  if (context.signal.aborted) return;
  showScreen(() => screen({ id: "shared", title },
    screenTitle(title), heading("h2", formatDateTime(meeting.created)), box("columns", cards.map(fileCard))));
}
