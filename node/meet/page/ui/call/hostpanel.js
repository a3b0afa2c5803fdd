// @ts-check
// The host controls that apply to the whole meeting: recording, access, subtitles, and ending it.
import { t } from "../../../../web/page/i18n.js";
import { languageMenu } from "../../../../web/page/state/extension.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { fold, returnFocus } from "../../../../web/page/ui/popovers.js";
import {
  actionButton, box, button, choice, feedbackArea, field, heading, hint, select, toolButton,
} from "../../../../web/page/ui/widgets.js";
import { chatModes } from "../meetingfields.js";
import { streamControl } from "./streaming.js";

/** @import { Control, HostControls } from "../../state/hostcontrols.js" */
/** @import { Moderation } from "../../state/moderation.js" */

/** Where the focus goes when the user loses their role. */
const FALLBACK = { "data-focus-fallback": "people-search people-toggle more" };

export const hostToggle = () => toolButton("shield", t("hostButton"), {
  id: "host-toggle", title: t("hostControls"), popovertarget: "host", ...FALLBACK,
});

/**
 * A popover rather than a modal dialog, so that screen readers still announce what happens in the call.
 * @param {Moderation} moderation
 */
export function hostPanel(moderation) {
  const { controls, context: { session, client: { encrypted } } } = moderation, { feedback } = controls;
  const { recording, stream } = moderation;
  const props = {
    id: "host", popover: "auto", role: "dialog", onfocusout: foldBehindFocus, onbeforetoggle: returnFocus, ...FALLBACK,
  };
  return memo("host", [controls.state, feedback.state, recording, stream.state, stream.servers?.length], () =>
    h("div", { ...props, "aria-label": t("hostControls") },
      box("row spread",
        heading("h2", t("hostControls"), { autofocus: true }),
        button("", {
          type: "button", class: "plain", icon: "close", "aria-label": t("close"),
          popovertarget: "host", popovertargetaction: "hide",
        })),
      box("stack tight",
        feedbackArea(feedback),
        encrypted ? hint(t("error_encrypted")) : [
          actionButton(feedback, t(recording ? "stopRecording" : "startRecording"),
            { id: "record", class: recording ? "tonal destructive" : "tonal", icon: "recorder" },
            () => moderation.toggleRecording()),
          hint(t("recordHint")),
          streamControl(moderation),
        ],
        box("group",
          toggle(controls, "lock", "lock"),
          toggle(controls, "allow-screen", "screenForAll"),
          !encrypted && [toggle(controls, "webinar", "webinar"), toggle(controls, "chat-history", "chatHistory")],
          toggle(controls, "private-chat", "privateChat"),
          menu(controls, "chat-mode", t("chatMode"), chatModes)),
        !encrypted && !session.subtitles && hint(t("subtitlesMissing")),
        !encrypted && session.subtitles && box("group",
          menu(controls, "spoken-language", t("spokenLanguage"),
            () => languageMenu(session.speech?.languages).map(({ code, name }) => ({ value: code, label: name }))),
          toggle(controls, "subtitles-on", "liveSubtitles"),
          toggle(controls, "transcript-on", "saveTranscript"),
          session.minutes && toggle(controls, "minutes-on", "writeMinutes")),
        endButton(moderation))));
}

/**
 * The panel must not cover the element that has the focus (WCAG 2.4.11).
 * @param {FocusEvent & {currentTarget: HTMLElement}} event
 */
function foldBehindFocus({ currentTarget: panel, relatedTarget: next }) {
  if (next instanceof Element && !next.closest("#host, #host-toggle")) setTimeout(() => fold(panel));
}

/**
 * @param {HostControls} controls
 * @param {Control} id
 * @param {string} label a key of the texts, which also have it with the suffix "Hint"
 */
const toggle = (controls, id, label) => choice({
  id, type: "checkbox", role: "switch", checked: controls.state.shown[id],
  "aria-disabled": controls.state.sending.includes(id) || null,
  onchange: ({ target }) => controls.change(id, target.checked),
}, t(label), t(`${label}Hint`));

/**
 * Its options include a value that only the server knows.
 * @param {HostControls} controls
 * @param {Control} id
 * @param {string} label
 * @param {() => {value: string, label: string}[]} listOptions can be slow
 */
function menu(controls, id, label, listOptions) {
  const value = String(controls.state.shown[id]), sending = controls.state.sending.includes(id);
  return memo(id, [value, sending], () => {
    const options = listOptions(), known = options.some((option) => option.value === value);
    return field(label, select({
      id, value, "aria-disabled": sending || null, onchange: ({ target }) => controls.change(id, target.value),
    }, known ? options : [...options, { value, label: value }]));
  });
}

/** @param {Moderation} moderation */
function endButton(moderation) {
  const { feedback } = moderation.controls;
  /** @param {HTMLElement} panel */
  async function end(panel) {
    fold(panel);
    const agreed = await confirmed(t("endQuestion"), t("endConsequence"), t("endForAll"));
    if (!agreed) return;
    if (panel.isConnected) panel.showPopover?.(); // an error would appear here
    await moderation.endMeeting();
  }
  return button(t("endForAll"), {
    id: "end", class: "caution", icon: "leave", "aria-disabled": feedback.isRunning("end") || null,
  }, (/** @type {any} */ { target }) => feedback.run("end", () => end(target.closest("#host"))));
}
