// @ts-check
// The host controls that apply to the whole meeting: recording, access, subtitles, and ending it.
import { failure, t } from "../../../../web/page/i18n.js";
import { languageMenu } from "../../../../web/page/state/extension.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { fold, returnFocus } from "../../../../web/page/ui/popovers.js";
import {
  actionButton, box, button, choice, feedbackArea, field, heading, hint, select, toolButton,
} from "../../../../web/page/ui/widgets.js";
import { changeControl } from "../../state/hostcontrols.js";
import { endMeeting } from "../../state/leaving.js";
import { isRecording, setRecording, streamOf } from "../../state/outputs.js";
import { chatModes } from "../meetingfields.js";
import { streamControl } from "./streaming.js";

/** @import { Control } from "../../state/hostcontrols.js" */
/** @import { Pending } from "../../state/pending.js" */
/** @import { Moderation } from "./handles.js" */

/** Where the focus goes when the user loses their role. */
const FALLBACK = { "data-focus-fallback": "people-search people-toggle more" };

export const hostToggle = () => toolButton("shield", t("hostButton"), {
  id: "host-toggle", title: t("hostControls"), popovertarget: "host", ...FALLBACK,
});

/**
 * A popover rather than a modal dialog, so that screen readers still announce what happens in the call.
 * @param {Moderation} controls
 * @param {import("../../state/context.js").MeetingContext} context
 * @param {Pending} pending
 */
export function hostPanel(controls, { session, client: { encrypted } }, pending) {
  const { loop, feedback } = controls, recording = isRecording(loop.state), stream = streamOf(loop.state);
  const props = {
    id: "host", popover: "auto", role: "dialog", onfocusout: foldBehindFocus, onbeforetoggle: returnFocus, ...FALLBACK,
  };
  const inputs = [loop.state.controls, feedback.state, recording, stream.state, stream.paused, stream.servers?.length];
  return memo("host", inputs, () =>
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
            () => loop.perform(setRecording, !recording)),
          hint(t("recordHint")),
          streamControl(controls),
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
        endButton(controls, pending))));
}

/**
 * The panel must not cover the element that has the focus (WCAG 2.4.11).
 * @param {FocusEvent & {currentTarget: HTMLElement}} event
 */
function foldBehindFocus({ currentTarget: panel, relatedTarget: next }) {
  if (next instanceof Element && !next.closest("#host, #host-toggle")) setTimeout(() => fold(panel));
}

/**
 * Unlike Feedback.run, it takes a change while the previous one is on its way.
 * @param {Moderation} controls
 * @param {Control} id
 * @param {string | boolean} value
 */
function change({ loop, feedback }, id, value) {
  feedback.error("");
  loop.perform(changeControl, id, value).catch((err) => feedback.error(failure(err)));
}

/**
 * @param {Moderation} controls
 * @param {Control} id
 * @param {string} label a key of the texts, which also have it with the suffix "Hint"
 */
const toggle = (controls, id, label) => choice({
  id, type: "checkbox", role: "switch", checked: controls.loop.state.controls.shown[id],
  "aria-disabled": controls.loop.state.controls.sending.includes(id) || null,
  onchange: ({ target }) => change(controls, id, target.checked),
}, t(label), t(`${label}Hint`));

/**
 * Its options include a value that only the server knows.
 * @param {Moderation} controls
 * @param {Control} id
 * @param {string} label
 * @param {() => {value: string, label: string}[]} listOptions can be slow
 */
function menu(controls, id, label, listOptions) {
  const value = String(controls.loop.state.controls.shown[id]), sending = controls.loop.state.controls.sending.includes(id);
  return memo(id, [value, sending], () => {
    const options = listOptions(), known = options.some((option) => option.value === value);
    return field(label, select({
      id, value, "aria-disabled": sending || null, onchange: ({ target }) => change(controls, id, target.value),
    }, known ? options : [...options, { value, label: value }]));
  });
}

/**
 * @param {Moderation} controls
 * @param {Pending} pending
 */
function endButton({ loop, feedback }, pending) {
  /** @param {HTMLElement} panel */
  async function end(panel) {
    fold(panel);
    const agreed = await confirmed(t("endQuestion"), t("endConsequence"), t("endForAll"), pending.meeting);
    if (!agreed) return;
    if (panel.isConnected) panel.showPopover?.(); // an error would appear here
    await loop.perform(endMeeting);
  }
  return button(t("endForAll"), {
    id: "end", class: "caution", icon: "leave", "aria-disabled": feedback.isRunning("end") || null,
  }, (/** @type {any} */ { target }) => feedback.run("end", () => end(target.closest("#host"))));
}
