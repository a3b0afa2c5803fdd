// @ts-check
// The toolbar of a passage in the transcript editor. It is one tab stop, within which the arrow keys move.
import { failure, t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { focus } from "../../../web/page/ui/render.js";
import { button } from "../../../web/page/ui/widgets.js";
import { formatDuration } from "../state/format.js";
import { clipOf, toggleClip } from "../state/passageplayer.js";
import {
  PASSAGE_CONTROL, editorOf, insertPassage, mergePassage, selectTool, splitPassage,
} from "../state/transcripteditor.js";

/** @import { Tool } from "../state/transcripteditor.js" */
/** @import { EditorView } from "./editordialog.js" */

const ICONS = { listen: "play", split: "split", merge: "merge", insert: "add" };

/** @param {string} passage its ID */
export const textID = (passage) => `passage-${passage}`;

/**
 * The caret belongs to the browser, which does not report all of its moves, so it is not in the state.
 * @param {string} passage its ID
 */
const textField = (passage) => /** @type {HTMLTextAreaElement} */ (document.getElementById(textID(passage)));

/**
 * Reports a split, a merge or an insertion, and moves the focus into the passage that it has made the current one.
 * @param {EditorView} view
 */
export function showOutcome({ loop, feedback }) {
  const { current = "", outcome: { refusal = "", confirmation = "", caret } } = editorOf(loop.state);
  feedback.error(refusal);
  feedback.confirm(confirmation);
  if (caret === undefined) return;
  focus(textID(current));
  textField(current).setSelectionRange(caret, caret);
}

/**
 * Unlike an actionButton, its control stays active, so that it can stop the clip.
 * @param {EditorView} view
 * @param {string} control
 * @param {{start: number, end: number}} passage
 */
export function listen({ loop, feedback }, control, passage) {
  feedback.error("");
  loop.perform(toggleClip, control, passage).catch((err) => feedback.error(failure(err)));
}

/**
 * @param {EditorView} view
 * @param {import("../state/passagefields.js").Passage} passage
 */
export function passageTools(view, passage) {
  const { loop } = view, { id } = passage, { playing, tool: selected } = editorOf(loop.state);
  /** @param {(state: import("../state/recordings.js").Recordings) => void} transition */
  function edit(transition) {
    loop.update(transition);
    showOutcome(view);
  }
  const actions = {
    listen: () => listen(view, PASSAGE_CONTROL, passage),
    split: () => {
      const offset = textField(id).selectionStart;
      edit((state) => splitPassage(state, id, offset));
    },
    merge: () => edit((state) => mergePassage(state, id)),
    insert: () => edit((state) => insertPassage(state, id, "after")),
  };
  const playable = Boolean(clipOf(loop.state, passage));
  const tools = /** @type {Tool[]} */ (Object.keys(actions)).filter((tool) => tool !== "listen" || playable);
  const tabStop = tools.find((tool) => tool === selected) ?? tools[0];

  /**
   * @param {KeyboardEvent} event
   * @param {number} from
   */
  function move(event, from) {
    const n = tools.length;
    const to = { ArrowLeft: (from + n - 1) % n, ArrowRight: (from + 1) % n, Home: 0, End: n - 1 }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    loop.update(selectTool, tools[to]);
    focus(`tool-${tools[to]}`);
  }

  const label = t("passageAt", { time: formatDuration(passage.start) });
  return h("div", { class: "passage-tools", role: "toolbar", "aria-label": label }, tools.map((tool, i) => {
    const title = t(`tool_${tool}_description`);
    return button(t(`tool_${tool}`), {
      id: `tool-${tool}`, class: `${tool} plain small compact`, icon: ICONS[tool], title, "aria-label": title,
      "aria-pressed": tool === "listen" ? playing?.control === PASSAGE_CONTROL : null,
      tabindex: tool === tabStop ? 0 : -1, onkeydown: (event) => move(event, i),
    }, actions[tool]);
  }));
}
