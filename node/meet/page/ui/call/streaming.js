// @ts-check
// The hosts' controls of the live stream.
import { t } from "../../../../web/page/i18n.js";
import { discardDraft } from "../../../../web/page/state/drafts.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { bindForm, draftNotice } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { fold } from "../../../../web/page/ui/popovers.js";
import { focus } from "../../../../web/page/ui/render.js";
import {
  actionButton, actionForm, box, button, feedbackArea, field, hint, select, submitButton,
} from "../../../../web/page/ui/widgets.js";
import {
  continueStream, dismissStreamFailure, isStreaming, startStream, stopStream, streamForm, streamOf, streamWarning,
} from "../../state/outputs.js";

/** @import { Moderation } from "./handles.js" */

/**
 * The part of the host controls. It is empty until the operator has listed a server.
 * @param {Moderation} moderation
 */
export function streamControl({ loop, feedback }) {
  const { state, paused, servers = [] } = streamOf(loop.state);
  /** @param {any} event */
  const ask = ({ target }) => {
    fold(target.closest("#host"));
    focus("host-toggle"); // to which the dialog returns it
    askDestination(loop);
  };
  return isStreaming(loop.state) ? [
    actionButton(feedback, t("streamStop"), { id: "stream", class: "tonal destructive", icon: "stream" },
      () => loop.perform(stopStream)),
    hint(t(paused ? "streamPaused" : `stream_${state}`), { id: "stream-state" }),
  ] : servers.length > 0 && button(t("streamStart"), { id: "stream", class: "tonal", icon: "stream" }, ask);
}

/**
 * Cancel makes the page forget the key. After Escape it is still there, until the call ends.
 * @param {Moderation["loop"]} loop
 */
function askDestination(loop) {
  const feedback = new Feedback();
  openDialog(t("streamStart"), ({ close }) => {
    const form = streamForm(loop.state), controls = bindForm(loop, form), { servers = [] } = streamOf(loop.state);
    function cancel() {
      loop.update(discardDraft, form);
      close();
    }
    return actionForm(feedback, "stream-start", () => loop.perform(startStream).then(close),
      h("p", {}, t("streamHint")),
      field(t("streamServer"), select({ id: "stream-server", required: true, ...controls.select("server") },
        servers.map((value) => ({ value, label: value })))),
      field(t("streamKey"),
        h("input", { id: "stream-key", type: "password", required: true, autocomplete: "off", ...controls.text("key") })),
      draftNotice(loop, form, { audience: t("streamServersChanged") }),
      feedbackArea(feedback),
      box("row end",
        button(t("cancel"), {}, cancel),
        submitButton(feedback, t("streamGoLive"), { id: "stream-start", class: "primary" })));
  }, { "data-focus-fallback": "stream-key" });
}

/**
 * @param {Moderation} moderation
 * @returns {import("../../../../web/page/ui/extension.js").Card}
 */
export function streamCard({ loop, call }) {
  const warning = streamWarning(loop.state), paused = warning === "streamPaused";
  return {
    id: "stream-warning", level: paused || warning === "streamRetrying" ? "wait" : "act", live: { role: "alert" },
    text: warning && t(warning),
    controls: warning === "streamFailed"
      ? button(t("dismiss"), { class: "small" }, () => loop.update(dismissStreamFailure))
      : [
        button(t("streamStop"), { id: "stream-stop", class: "small" },
          () => call.attempt(() => loop.perform(stopStream))),
        paused && call.state.room.self.role === "host" && button(t("streamContinue"),
          { id: "stream-continue", class: "small" }, () => call.attempt(() => loop.perform(continueStream))),
      ],
  };
}
