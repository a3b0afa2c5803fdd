// @ts-check
// The toolbar of a passage in the transcript editor. It is one tab stop, within which the arrow keys move.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { focus } from "../../../web/page/ui/render.js";
import { button } from "../../../web/page/ui/widgets.js";
import { formatDuration } from "../state/format.js";
import { PASSAGE_CONTROL } from "../state/transcripteditor.js";

/** @import { Tool, TranscriptEditor } from "../state/transcripteditor.js" */

const ICONS = { listen: "play", split: "split", merge: "merge", insert: "add" };

/** @param {number} passage its ID */
export const textID = (passage) => `passage-${passage}`;

/**
 * The caret belongs to the browser, which does not report all of its moves, so it is not in the state.
 * @param {number} passage its ID
 */
const textField = (passage) => /** @type {HTMLTextAreaElement} */ (document.getElementById(textID(passage)));

/**
 * Moves the focus into the current passage after an edit.
 * @param {TranscriptEditor} editor
 * @param {number | undefined} offset undefined if the edit was refused
 */
export function placeCaret({ state: { current } }, offset) {
  if (offset === undefined) return;
  focus(textID(current));
  textField(current).setSelectionRange(offset, offset);
}

/**
 * @param {TranscriptEditor} editor
 * @param {import("../state/passages.js").Passage} passage
 */
export function passageTools(editor, passage) {
  const { player } = editor, { id } = passage;
  const actions = {
    listen: () => player.toggle(PASSAGE_CONTROL, passage),
    split: () => placeCaret(editor, editor.split(id, textField(id).selectionStart)),
    merge: () => placeCaret(editor, editor.merge(id)),
    insert: () => placeCaret(editor, editor.insert(id, "after")),
  };
  const tools = /** @type {Tool[]} */ (Object.keys(actions)).filter((tool) => tool !== "listen" || player.has(passage));
  const tabStop = tools.find((tool) => tool === editor.state.tool) ?? tools[0];

  /**
   * @param {KeyboardEvent} event
   * @param {number} from
   */
  function move(event, from) {
    const to = { ArrowLeft: from - 1, ArrowRight: (from + 1) % tools.length, Home: 0, End: -1 }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    editor.set({ tool: tools.at(to) });
    focus(`tool-${tools.at(to)}`);
  }

  const label = t("passageAt", { time: formatDuration(passage.start) });
  return h("div", { class: "passage-tools", role: "toolbar", "aria-label": label }, tools.map((tool, i) => {
    const title = t(`tool_${tool}_description`);
    return button(t(`tool_${tool}`), {
      id: `tool-${tool}`, class: `${tool} plain small compact`, icon: ICONS[tool], title, "aria-label": title,
      "aria-pressed": tool === "listen" ? player.state.playing === PASSAGE_CONTROL : null,
      tabindex: tool === tabStop ? 0 : -1, onkeydown: (event) => move(event, i),
    }, actions[tool]);
  }));
}
