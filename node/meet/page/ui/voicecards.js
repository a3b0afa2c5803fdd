// @ts-check
// The part of the transcript editor in which a host recognises each voice and names it.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, button, field, hint } from "../../../web/page/ui/widgets.js";
import { formatDuration } from "../state/format.js";
import { clipOf } from "../state/passageplayer.js";
import { NAME_LENGTH, rename, twinOf } from "../state/passages.js";
import { correct, editorOf, showNextSample } from "../state/transcripteditor.js";
import { listen } from "./passagetools.js";

/** @import { EditorView } from "./editordialog.js" */

/** In characters: about three lines. */
const SAMPLE_LENGTH = 140;

/** @param {import("../../../web/page/ui/elements.js").Props} props */
export const nameInput = (props) => h("input", {
  required: true, pattern: ".*\\S.*", maxlength: NAME_LENGTH, dir: "auto", autocomplete: "off", ...props,
});

/** @param {EditorView} view */
export const voiceCards = (view) =>
  box("voices", editorOf(view.loop.state).draft.voices.map((_, index) => voiceCard(view, index)));

/**
 * @param {EditorView} view
 * @param {number} index
 */
function voiceCard(view, index) {
  const { loop } = view, { draft: { voices }, samples, playing } = editorOf(loop.state);
  const voice = voices[index], { passage, more } = samples[voice.key];
  const id = `speaker-${index}`, twin = twinOf(voices, voice);
  /** @param {string} action */
  const about = (action) => t("actionOn", { action, name: voice.label });
  return box("voice",
    field(t("renameSpeaker", { name: voice.label }), nameInput({
      id, value: voice.name, "aria-describedby": `${id}-sample`,
      oninput: ({ target: { value } }) => loop.update(correct, (draft) => rename(draft, index, value)),
    })),
    hint(twin ? t("mergedWith", { name: twin.label }) : "", { class: "hint same-name", role: "status" }),
    h("p", { id: `${id}-sample`, class: "sample", dir: "auto", "aria-live": "polite" },
      passage && t("sampleAt", { time: formatDuration(passage.start), text: shorten(passage.text) })),
    box("row",
      passage && clipOf(loop.state, passage) && button(t("listen"), {
        class: "listen tonal small", icon: "play",
        "aria-label": about(t("listen")), "aria-pressed": playing?.control === id,
      }, () => listen(view, id, passage)),
      more && button(t("anotherSample"), {
        class: "another small", "aria-label": about(t("anotherSample")), "data-focus-fallback": id,
      }, () => loop.update(showNextSample, index))));
}

/** @param {string} text */
function shorten(text) {
  const characters = [...text];
  return characters.length > SAMPLE_LENGTH ? `${characters.slice(0, SAMPLE_LENGTH).join("").trimEnd()}…` : text;
}
