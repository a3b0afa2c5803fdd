// @ts-check
// The dialog in which a host names the voices of a transcript and corrects its passages.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { hint } from "../../../web/page/ui/widgets.js";
import { ClipPlayer } from "../media/clips.js";
import { TranscriptEditor } from "../state/transcripteditor.js";
import { openEditor } from "./editordialog.js";
import { passageList } from "./passagelist.js";
import { voiceCards } from "./voicecards.js";

/** @param {import("../state/filecard.js").FileCard} card */
export async function editTranscript(card) {
  const clips = new ClipPlayer(), editor = await TranscriptEditor.open(card, clips.play);
  if (card.context.signal.aborted) return;
  const { signal } = openEditor(t("edit_transcript"), editor, () => transcriptFields(editor));
  signal.addEventListener("abort", () => {
    editor.player.stop();
    clips.close();
  });
}

/** @param {TranscriptEditor} editor */
function transcriptFields(editor) {
  if (editor.state.passages.length === 0) return hint(t("nothingSaid"));
  return [
    h("h3", {}, t("voices")), hint(t("voicesHint")), voiceCards(editor),
    h("h3", {}, t("passages")), hint(`${t("passagesHint")} ${t("emptyRemoves")}`), passageList(editor),
  ];
}
