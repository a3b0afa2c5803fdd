// @ts-check
// The call's header: the title, passing notices, the connection, indicators and the pager.
import { inAudience } from "../../client/participant.js";
import { number, t } from "../../i18n.js";
import { handQueue } from "../../state/hands.js";
import { placeOf } from "../../state/names.js";
import { onlyListens } from "../../state/permissions.js";
import { noticesOf } from "../../state/privacy.js";
import { cameraOnUnseen } from "../../state/selfview.js";
import { turnPage } from "../../state/stage.js";
import { h } from "../elements.js";
import { fold } from "../popovers.js";
import { focus } from "../render.js";
import { heading, icon, iconButton, toolButton } from "../widgets.js";
import { keepsPlace } from "./cards.js";
import { audioIndicators } from "./companion.js";
import { encryptionIndicator } from "./encryption.js";
import { menu, titleBar } from "./menus.js";
import { qualityBars } from "./tile.js";

/** @import { Call } from "../../call.js" */
/** @import { CallState } from "../../state/call.js" */

/**
 * An icon in the header, which has a sentence for those who ask.
 * @typedef {object} Indicator
 * @property {string} id
 * @property {string} symbol
 * @property {string} sentence "" hides the indicator
 * @property {string} [label] shown if there is room
 * @property {string} [count] always shown
 * @property {(call: Call) => import("../elements.js").Child} [controls] follow the sentence
 */

/** The names in the sentence about raised hands, and in the one about who speaks. */
const HAND_LIMIT = 8, SPEAKER_LIMIT = 3;

/** @param {Call} call */
export function header(call) {
  const { state } = call, indicators = indicatorsOf(state);
  /** @param {Event} event */
  const skip = (event) => {
    event.preventDefault(); // the URL's fragment names the room
    focus("microphone", "microphone-options", "react", "more");
  };
  return [
    h("header", { class: "bar", "data-focus-fallback": "meeting-name" },
      h("a", { class: "skip", href: "#microphone", onclick: skip }, t("skip")),
      heading("h1", state.meeting.title, { id: "meeting-name", dir: "auto" }),
      notices(state.notices),
      connection(state.room, Boolean(call.demo)),
      h("div", { class: "indicators" }, indicators.map(indicator)),
      pager(call),
      toolButton("invite", t("copy"),
        { id: "copy", hidden: !state.meeting.invitation, onclick: () => call.copyInvitation() })),
    explanations(call, indicators.filter(({ sentence }) => sentence)),
  ];
}

/**
 * Each notice is a paragraph. Spans would merge into one text, which a screen reader repeats when any of them ends.
 * @param {CallState["notices"]} notices
 */
const notices = ({ queue, spoken }) =>
  h("div", { id: "notice", "aria-live": "polite" }, [...queue, ...spoken].sort((a, b) => a.id - b.id).map((notice) =>
    h("p", { key: notice.id, class: [spoken.includes(notice) && "quiet", notice.important && "important"] },
      `${notice.text} `)));

/**
 * @param {CallState["room"]} room
 * @param {boolean} demo names the node. Other users find it in the network panel.
 */
function connection({ self, participants, quality, recovering, connection: { rtt } }, demo) {
  const speakers = [...participants.values()].filter(({ speaking }) => speaking).slice(0, SPEAKER_LIMIT);
  const place = recovering || !demo ? "" : placeOf(self), names = speakers.map(({ name }) => name).join(", ");
  return h("p", { class: "link" },
    h("span", { id: "speaking" }, names && t("speaks", { names })),
    qualityBars(recovering ? "" : quality, "place-bars"),
    h("span", { id: "place" },
      place && t(Number.isFinite(rtt) ? "connectedToRtt" : "connectedTo", { place, n: Math.round(rtt) })));
}

/**
 * @param {Readonly<CallState>} state
 * @returns {Indicator[]}
 */
export function indicatorsOf(state) {
  const { room, meeting } = state, camera = cameraOnUnseen(state) ? t("cameraStillOn") : "";
  const { recording, transcribing, trouble } = noticesOf(state);
  return [
    encryptionIndicator(state),
    { id: "recording", symbol: "recorder", sentence: recording, label: t(meeting.streamed ? "live" : "recordingTab") },
    { id: "transcribing", symbol: "subtitles", sentence: transcribing, label: t("transcribingShort") },
    ...audioIndicators(state),
    { id: "camera-on", symbol: "cam", sentence: camera, label: t("cameraStillOnShort") },
    { id: "speech-trouble", symbol: "warning", sentence: trouble },
    { id: "webinar-line", symbol: "people", ...describeWebinar(room) },
    { id: "hands", symbol: "hand", ...describeHands(room) },
  ];
}

/** @param {CallState["room"]} room */
function describeWebinar({ self, participants, count }) {
  if (!self.webinar) return { sentence: "" };
  const n = Math.max(count - [...participants.values()].filter((participant) => !onlyListens(participant)).length, 0);
  const part = t(onlyListens(self) ? "webinarListening" : "webinarSpeaking");
  return { sentence: `${part} ${t("audienceOf", { n })}`, label: t("webinar"), count: number(n, 0) };
}

/**
 * A webinar's audience is not told of each other's hands, so its pages cannot number them.
 * @param {CallState["room"]} room
 */
function describeHands(room) {
  if (inAudience(room.self)) return { sentence: room.self.hand ? t("ownHandQueued") : "" };
  const queue = handQueue(room);
  if (!queue.length) return { sentence: "" };
  const names = queue.slice(0, HAND_LIMIT).map(({ name }, i) => `${i + 1}. ${name}`).join(", ");
  const sentence = t("handsUp", { names: queue.length > HAND_LIMIT ? `${names}…` : names });
  return { sentence, label: queue[0].shortName, count: number(queue.length, 0) };
}

/** @param {Indicator} indicator */
const indicator = ({ id, symbol, sentence, label = "", count = "" }) =>
  h("button", {
    id, type: "button", popovertarget: "status", title: sentence, "data-label": label, "data-count": count,
    sync: keepsPlace(sentence !== ""),
  }, sentence && [icon(symbol), h("span", { class: "quiet" }, sentence)]);

/**
 * A button of the list removes its indicator, to which the focus therefore cannot return.
 * @param {HTMLElement} list
 */
const closeOnClick = (list) => list.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element && target.closest("button") && list.parentElement)) return;
  fold(list.parentElement);
  focus("meeting-name");
}, { capture: true });

/**
 * @param {Call} call
 * @param {Indicator[]} shown
 */
const explanations = (call, shown) =>
  menu("status", t("statusTitle"), { "data-focus-fallback": "meeting-name", sync: shown.length ? undefined : fold },
    titleBar("status", t("statusTitle")),
    h("ul", { id: "status-list", role: "list", connect: closeOnClick },
      shown.map(({ id, symbol, sentence, controls }) =>
        h("li", { key: id }, icon(symbol), h("div", {}, h("span", {}, sentence), controls?.(call))))));

/** @param {Call} call */
function pager(call) {
  const { page, pages } = call.state.stage.seating;
  /**
   * The number of pages changes as participants join, which is announced only to a user who is turning them.
   * @param {HTMLElement} text
   */
  const sync = (text) => {
    const urgency = text.parentElement?.matches(":focus-within") ? "polite" : "off";
    if (text.ariaLive !== urgency) text.ariaLive = urgency;
  };
  return h("nav", {
    id: "pager", "aria-label": t("pages"), hidden: pages === 1, "data-repeatable": true, "data-focus-fallback": "grid",
  },
  iconButton("previous", t("previousPage"), { id: "page-previous", onclick: () => call.update(turnPage, -1) }),
  h("span", { id: "page-number", "data-short": `${page + 1}/${pages}`, sync },
    t("pageOf", { n: page + 1, total: pages })),
  iconButton("next", t("nextPage"), { id: "page-next", onclick: () => call.update(turnPage, 1) }));
}
