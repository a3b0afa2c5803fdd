// @ts-check
// Connects a call to the browser's window: its size and visibility, its title, its keys, and its Back button.
import { keepAwake } from "../../browser/wakelock.js";
import { t } from "../../i18n.js";
import { goBack } from "../../state/panels.js";
import { windowChanged } from "../../state/room.js";
import { expandScreen } from "../../state/stage.js";
import { catchBack } from "../backbutton.js";
import { draw } from "../render.js";
import { pressShortcut } from "./shortcuts.js";

/** The same as in meeting.css and controls.css. */
const MEDIA_QUERIES = {
  narrow: "(max-width: 48rem)",
  compact: "(max-width: 47.99rem), (max-height: 30rem)",
  sideways: "(orientation: landscape) and (max-height: 30rem)",
};

/** @param {import("../../state/callstore.js").CallStore} call */
export function connectWindow(call) {
  const { signal } = call;
  const queries = Object.entries(MEDIA_QUERIES).map(([name, text]) => ({ name, query: matchMedia(text) }));
  const report = () => call.update(windowChanged, {
    hidden: document.visibilityState !== "visible",
    ...Object.fromEntries(queries.map(({ name, query }) => [name, query.matches])),
  });
  const resize = () => {
    report();
    draw(); // in the same frame as the style sheet changes
  };
  for (const { query } of queries) query.addEventListener("change", resize, { signal });
  document.addEventListener("visibilitychange", report, { signal });
  report();
  call.update(windowChanged, { width: innerWidth, height: innerHeight, pixelRatio: devicePixelRatio });
  document.addEventListener("fullscreenchange", () => {
    if (!document.fullscreenElement && call.state.stage.expand) call.update(expandScreen, false);
  }, { signal });
  document.addEventListener("keydown", (event) => pressShortcut(event, call.state.preferences.singleKeys), { signal });
  // A reload keeps them, but the tab may be closing.
  addEventListener("beforeunload", (event) => {
    const { messages } = call.state.chat;
    if (messages.some(({ delivery }) => delivery === "uploading" || delivery === "unconfirmed")) event.preventDefault();
  }, { signal });
  keepAwake(signal);
  call.subscribe(({ entered, meeting, room }, before) => {
    if (!entered) return;
    if (!before.entered) catchBack(() => call.update(goBack), signal);
    const title = [room.recording && t("recordingTab"), meeting.title, t("product")].filter(Boolean).join(" – ");
    if (document.title !== title) document.title = title;
  });
  signal.addEventListener("abort", () => {
    document.title = t("product");
    setFullScreen(false);
  });
}

/**
 * An iPhone has no full screen for pages. A shared screen then fills the browser's window.
 * @param {boolean} on
 */
export function setFullScreen(on) {
  if (on) document.documentElement.requestFullscreen?.().catch(() => {});
  else if (document.fullscreenElement) document.exitFullscreen();
}
