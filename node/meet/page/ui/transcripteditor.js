// @ts-check
// The fields with which a host names the voices of a transcript and corrects its passages.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { hint } from "../../../web/page/ui/widgets.js";
import { editorOf } from "../state/transcripteditor.js";
import { passageList } from "./passagelist.js";
import { voiceCards } from "./voicecards.js";

/** @param {import("./editordialog.js").EditorView} view */
export function transcriptFields(view) {
  if (editorOf(view.loop.state).draft.passages.length === 0) return hint(t("nothingSaid"));
  return [
    h("h3", {}, t("voices")), hint(t("voicesHint")), voiceCards(view),
    h("h3", {}, t("passages")), hint(`${t("passagesHint")} ${t("emptyRemoves")}`), passageList(view),
  ];
}
