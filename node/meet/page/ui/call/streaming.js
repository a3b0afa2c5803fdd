// @ts-check
// The hosts' controls of the live stream.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { fold } from "../../../../web/page/ui/popovers.js";
import { focus } from "../../../../web/page/ui/render.js";
import {
  actionButton, actionForm, box, button, feedbackArea, field, hint, select, submitButton,
} from "../../../../web/page/ui/widgets.js";

/** @import { Moderation } from "../../state/moderation.js" */

/**
 * The part of the host controls. It is empty until the operator has listed a server.
 * @param {Moderation} moderation
 */
export function streamControl(moderation) {
  const { streaming, stream: { state, paused, servers = [] }, controls: { feedback } } = moderation;
  /** @param {any} event */
  const ask = ({ target }) => {
    fold(target.closest("#host"));
    focus("host-toggle"); // to which the dialog returns it
    askDestination(moderation, servers);
  };
  return streaming ? [
    actionButton(feedback, t("streamStop"), { id: "stream", class: "tonal destructive", icon: "stream" },
      () => moderation.stopStream()),
    hint(t(paused ? "streamPaused" : `stream_${state}`), { id: "stream-state" }),
  ] : servers.length > 0 && button(t("streamStart"), { id: "stream", class: "tonal", icon: "stream" }, ask);
}

/**
 * The page keeps the key nowhere.
 * @param {Moderation} moderation
 * @param {string[]} servers
 */
function askDestination(moderation, servers) {
  const feedback = new Feedback();
  /** @param {Record<string, unknown>} fields */
  const start = ({ server, key }) =>
    moderation.startStream({ server: String(server), key: String(key) }).then(dialog.close);
  const dialog = openDialog(t("streamStart"), ({ close }) => actionForm(feedback, "stream-start", start,
    h("p", {}, t("streamHint")),
    field(t("streamServer"),
      select({ id: "stream-server", name: "server" }, servers.map((value) => ({ value, label: value })))),
    field(t("streamKey"),
      h("input", { id: "stream-key", name: "key", type: "password", required: true, autocomplete: "off" })),
    feedbackArea(feedback),
    box("row end",
      button(t("cancel"), {}, close),
      submitButton(feedback, t("streamGoLive"), { id: "stream-start", class: "primary" }))));
}

/**
 * @param {Moderation} moderation
 * @returns {import("../../../../web/page/ui/extension.js").Card}
 */
export function streamCard(moderation) {
  const { call, streamWarning: warning } = moderation;
  const paused = warning === "streamPaused";
  return {
    id: "stream-warning", level: paused || warning === "streamRetrying" ? "wait" : "act", live: { role: "alert" },
    text: warning && t(warning),
    controls: warning === "streamFailed"
      ? button(t("dismiss"), { class: "small" }, () => moderation.dismissStreamFailure())
      : [
        button(t("streamStop"), { id: "stream-stop", class: "small" },
          () => call.attempt(() => moderation.stopStream())),
        paused && call.state.room.self.role === "host" && button(t("streamContinue"),
          { id: "stream-continue", class: "small" }, () => call.attempt(() => moderation.continueStream())),
      ],
  };
}
