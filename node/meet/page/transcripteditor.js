// @ts-check
// The dialog in which a host names the voices of a transcript and corrects its passages.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { ApiError, codeOf } from "./client/api.js";
import { openEditor } from "./editordialog.js";
import { PassageList } from "./passagelist.js";
import { PassagePlayer } from "./passageplayer.js";
import { Passages } from "./state/passages.js";
import { VoiceCards } from "./voicecards.js";
import { Feedback, hint } from "./widgets.js";

/** @import { Save } from "./editordialog.js" */

/** In bytes. The server reads 512 KiB, which includes the version. */
const REVISION_SIZE_LIMIT = 511 * 1024;

/**
 * @param {import("./state/timeline.js").Transcript} transcript
 * @param {Save} save
 * @param {import("./passageplayer.js").Files} files
 */
export async function editTranscript(transcript, save, files) {
  const feedback = new Feedback(), player = new PassagePlayer(transcript, feedback, files);
  await player.load();
  const passages = new Passages(transcript.segments ?? []);
  const voices = new VoiceCards(passages, player, (voice) => list.rename(voice));
  const list = new PassageList(passages, {
    lang: transcript.language ?? "", player, feedback, voiceAdded: () => voices.update(),
  });
  const content = passages.list.length === 0 ? [hint(t("nothingSaid"))] : [
    element("h3", {}, t("voices")), hint(t("voicesHint")), voices.root,
    element("h3", {}, t("passages")), hint(`${t("passagesHint")} ${t("emptyRemoves")}`), list.root,
  ];
  const dialog = openEditor(t("edit_transcript"), feedback, () => send(passages.revision(), save), ...content);
  dialog.addEventListener("close", () => player.close());
}

/**
 * @param {object} revision
 * @param {Save} save
 */
async function send(revision, save) {
  if (new Blob([JSON.stringify(revision)]).size > REVISION_SIZE_LIMIT) throw new ApiError("revision_too_large");
  try {
    await save({ segments: revision });
  } catch (err) {
    // A node that knows revisions has another code for an invalid one.
    throw codeOf(err) === "invalid" ? new ApiError("revision_unsupported") : err;
  }
}
