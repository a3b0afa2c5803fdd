// @ts-check
// The screen behind a link to shared files.
import { saveFile } from "../../../web/page/ui/download.js";
import { heading } from "../../../web/page/ui/widgets.js";
import { MeetingClient } from "../client/api.js";
import { formatDateTime, titleOf } from "../state/format.js";
import { openLink, startSharedFiles } from "../state/sharedfiles.js";
import { callColumns, cardFeedbacks } from "./filecard.js";
import { screen, screenTitle, showScreen } from "./shell.js";

/** @param {import("../state/context.js").Context} context */
export async function showSharedFiles({ signal }) {
  const [id, key] = location.pathname.split("/").slice(-2);
  const loop = startSharedFiles({ client: new MeetingClient(id, [location.origin]), signal, saveFile });
  await loop.perform(openLink, key);
  if (signal.aborted) return;
  const { meeting, calls: [call] } = loop.state, title = titleOf(meeting), view = { loop, feedbackOf: cardFeedbacks() };
  showScreen(() => screen({ id: "shared", title },
    screenTitle(title), heading("h2", formatDateTime(meeting.created)), callColumns(view, call)));
}
