// @ts-check
// What the side panels have in common: the frame, the button that opens one, and a log that follows its end.
import { t } from "../../i18n.js";
import { closePanel, panelTitle, togglePanel } from "../../state/panels.js";
import { h } from "../elements.js";
import { heading, iconButton, toolButton } from "../widgets.js";
import { shortcutOf } from "./shortcuts.js";

/** @import { CallStore } from "../../state/callstore.js" */
/** @import { Child, Props } from "../elements.js" */

/** In px from the end, within which a log scrolls with new text. */
const FOLLOW_DISTANCE = 40;

/**
 * @param {CallStore} call
 * @param {{id: string, closeLabel?: string, tools?: Child, props?: Props}} panel its title is the text whose key is its
 *   ID, and its tools precede the button that closes it
 * @param {Child[]} content
 */
export const sidePanel = (call, { id, closeLabel = t("close"), tools, props }, ...content) =>
  h("aside", {
    id, "aria-labelledby": `${id}-title`, hidden: call.state.panel !== id,
    onkeydown: ({ key }) => key === "Escape" && call.update(closePanel), ...props,
  },
  h("header", {},
    heading("h2", panelTitle(id), { id: `${id}-title` }), tools,
    iconButton("close", closeLabel, { id: `${id}-close`, onclick: () => call.update(closePanel) })),
  content);

/**
 * @param {CallStore} call
 * @param {{id: string, symbol: string, label?: string}} panel
 * @param {Props} [props]
 * @param {Child[]} extra follows the label
 */
export const panelToggle = (call, { id, symbol, label = panelTitle(id) }, props, ...extra) =>
  toolButton(symbol, label, {
    id: `${id}-toggle`, "aria-expanded": call.state.panel === id, "aria-controls": id,
    "aria-keyshortcuts": shortcutOf(`${id}-toggle`), onclick: () => call.update(togglePanel, id), ...props,
  }, extra);

/** @type {WeakMap<HTMLElement, {following: boolean, pinned: unknown}>} */
const logs = new WeakMap();

/**
 * Returns the props of a log that scrolls to its end when it is drawn, unless the user has scrolled up.
 * @param {boolean} open its panel is open. It opens at the end.
 * @param {unknown} [pinned] when this changes, it scrolls to the end in any case
 * @returns {Props}
 */
export const logProps = (open, pinned) => ({
  role: "log", tabindex: 0,
  onscroll({ target: log }) {
    logs.set(log, { following: log.scrollHeight - log.scrollTop - log.clientHeight < FOLLOW_DISTANCE, pinned });
  },
  sync(log) {
    const before = logs.get(log), following = !open || !before || before.following || before.pinned !== pinned;
    logs.set(log, { following, pinned });
    if (open && following) log.scrollTop = log.scrollHeight;
  },
});
