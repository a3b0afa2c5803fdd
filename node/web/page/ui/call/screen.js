// @ts-check
// The call's screen. Each part has a module in this directory.
import { entryOf } from "../../state/panels.js";
import { h } from "../elements.js";
import { box } from "../widgets.js";
import { cardsView } from "./cards.js";
import { chatPanel } from "./chat.js";
import { header } from "./header.js";
import { deviceMenus, settingsDialog } from "./menus.js";
import { networkPanel } from "./network.js";
import { peoplePanel } from "./people.js";
import { stage } from "./grid.js";
import { transcriptPanel } from "./subtitles.js";
import { toolbar } from "./toolbar.js";

/** @import { Call } from "../../call.js" */
/** @import { Notice } from "../../state/notices.js" */
/** @import { Child } from "../elements.js" */

/**
 * @typedef {object} CallParts what a feature adds to the screen
 * @property {(import("./cards.js").Card | false)[]} [cards] above the tiles
 * @property {Child} [people] at the top of the participant list
 * @property {Child} [chat] above the messages
 * @property {Child} [panels] each a sidePanel
 * @property {Child} [tools] one button of the toolbar
 * @property {Child} [more] buttons of the More menu
 * @property {Child} [overlays] popovers
 */

/** @param {Call | undefined} call undefined outside a call */
export function callView(call) {
  const notices = call?.state.notices;
  return [
    call?.state.entered ? screen(call) : h("div", { id: "meeting", hidden: true }),
    // These are always there, because a screen reader skips a live region that appears together with its text.
    liveRegion("announcements", "assertive", notices?.announcements),
    liveRegion("polite-announcements", "polite", notices?.politeAnnouncements),
  ];
}

/** @param {Call} call */
function screen(call) {
  const { panel, window, stage: { expanded } } = call.state, parts = call.parts();
  return h("div", {
    id: "meeting", class: [expanded && "expanded"], style: { "--cards": `${window.cardsHeight}px` },
    "data-focus-fallback": panel ? `${entryOf(panel)} grid` : "grid",
  },
  header(call),
  box("stage",
    cardsView(call, parts), stage(call),
    peoplePanel(call, parts), transcriptPanel(call), chatPanel(call, parts), networkPanel(call), parts.panels),
  toolbar(call, parts), deviceMenus(call), settingsDialog(call), parts.overlays);
}

/**
 * @param {string} id
 * @param {"assertive" | "polite"} urgency
 * @param {Notice[]} [lines]
 */
const liveRegion = (id, urgency, lines = []) =>
  h("div", { id, class: "quiet", "aria-live": urgency }, lines.map(({ id: key, text }) => h("p", { key }, text)));
