// @ts-check
// The subtitles below the tiles, the transcript panel, and their buttons.
import { clock, language, t } from "../../i18n.js";
import { prefer } from "../../state/preferences.js";
import { chooseRoomMicrophone, sharesMicrophone } from "../../state/roommicrophone.js";
import { languageMenu, spokenLanguageOf } from "../../state/spokenlanguage.js";
import { scrollSubtitles, toggleSubtitles } from "../../state/subtitles.js";
import { h, memo } from "../elements.js";
import { draw } from "../render.js";
import { checkbox, hint, select, toolButton } from "../widgets.js";
import { logProps, panelToggle, sidePanel } from "./panel.js";

/** @import { Call } from "../../call.js" */
/** @import { Paragraph } from "../../state/transcript.js" */

/** In ms. */
const SCROLL_INTERVAL = 250;
const SIZES = { small: "sizeSmall", medium: "sizeMedium", large: "sizeLarge", huge: "sizeHuge" };

/**
 * An external agent sends text, but no status.
 * @param {Call} call
 */
const available = ({ state: { subtitles } }) => subtitles.status.state !== "stopped" || subtitles.transcript.length > 0;

/** @param {Call} call */
export function subtitlesToggle(call) {
  const { startSubtitles } = call;
  return toolButton("subtitles", t("subtitles"), {
    id: "subtitles-toggle", "aria-pressed": call.state.subtitles.shown, hidden: !available(call) && !startSubtitles,
    onclick: () => toggleSubtitles(call, startSubtitles),
  });
}

/** @param {Call} call */
export const transcriptToggle = (call) =>
  panelToggle(call, { id: "transcript", symbol: "transcript" }, { hidden: !available(call) });

/** @param {Call} call */
export function subtitlesView(call) {
  const { subtitles: { shown }, preferences: { subtitlesSize } } = call.state;
  return h("section", { id: "subtitles", "aria-label": t("subtitles"), "data-size": subtitlesSize, hidden: !shown },
    shown && lines(call),
    select({
      id: "subtitles-size", "aria-label": t("subtitlesSize"), value: subtitlesSize,
      onchange: ({ target }) => call.update(prefer, { subtitlesSize: target.value }),
    }, Object.entries(SIZES).map(([value, key]) => ({ value, label: t(key) }))));
}

/** @param {HTMLElement} box */
const lineHeightOf = (box) => parseFloat(getComputedStyle(box).lineHeight);

/** @param {Call} call */
function lines(call) {
  const { transcript, rollUp } = call.state.subtitles;
  /**
   * Only the browser knows how the text wraps.
   * @type {(box: HTMLElement, signal: AbortSignal) => void}
   */
  const connect = (box, signal) => {
    const timer = setInterval(() => {
      if (!call.state.subtitles.rollUp.paragraphs.length) return;
      draw();
      const lineHeight = lineHeightOf(box);
      // Heights are rounded to whole pixels.
      const rows = (/** @type {Element} */ { clientHeight }) =>
        Math.max(2, Math.floor((clientHeight + 2) / lineHeight));
      call.update(scrollSubtitles, [...box.children].map((paragraph) => rows(paragraph) - 1), rows(box));
    }, SCROLL_INTERVAL);
    signal.addEventListener("abort", () => clearInterval(timer));
  };
  return memo("lines", [rollUp, transcript], () => h("div", {
    id: "subtitles-lines", "data-hint": transcript.length ? "" : t("subtitlesWaiting"), connect,
    sync: (box) => { box.scrollTop = rollUp.offset * lineHeightOf(box); },
  }, rollUp.paragraphs.map((paragraph) =>
    h("p", { key: paragraph.id }, h("b", {}, paragraph.name), " ", body(paragraph)))));
}

/**
 * Each segment is a text node of its own, so that screen readers announce only the new words.
 * @param {Paragraph} paragraph
 */
const body = ({ segments, language: spoken }) =>
  h("span", { class: "body", dir: "auto", lang: spoken || language },
    segments.map(({ text }, i) => (i ? ` ${text}` : text)));

/** @param {Call} call */
export function transcriptPanel(call) {
  const { state } = call, { status, transcript } = state.subtitles, open = state.panel === "transcript";
  const spoken = spokenLanguageOf(state);
  return sidePanel(call, { id: "transcript", closeLabel: t("closeTranscript") },
    hint(t("transcriptHint")),
    memo("language", [status.languages, spoken], () => h("label", { id: "own-language-field" },
      h("span", {}, t("ownLanguage")),
      select({
        id: "own-language", value: spoken,
        onchange: ({ target }) => call.update(prefer, { spokenLanguage: target.value }),
      }, languageMenu(status.languages).map(({ code, name }) => ({ value: code, label: name }))))),
    checkbox(t("roomMicrophone"), {
      id: "room-microphone", checked: sharesMicrophone(state),
      onchange: ({ target }) => call.update(chooseRoomMicrophone, target.checked),
    }, { id: "room-microphone-field", hidden: !status.roomMicrophones }),
    hint(t("transcriptEmpty"), { id: "transcript-empty", hidden: transcript.length > 0 }),
    memo("log", [open && transcript], () =>
      h("div", { id: "transcript-log", "aria-labelledby": "transcript-title", ...logProps(open) },
        open && transcript.map((paragraph) => memo(String(paragraph.id), [paragraph], () => entry(paragraph))))));
}

/** @param {Paragraph} paragraph */
function entry(paragraph) {
  const date = new Date(paragraph.started);
  return h("div", {},
    h("p", { class: "from" }, h("bdi", {}, paragraph.name), " ",
      h("time", { datetime: date.toISOString() }, clock(date))),
    body(paragraph));
}
