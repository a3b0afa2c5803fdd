// @ts-check
// The question to the last host who leaves.
import { element } from "/assets/dom.js";
import { t } from "/assets/i18n.js";
import { Feedback, box, button, openDialog } from "./widgets.js";

/**
 * Leaves, unless that would abandon participants or a recording.
 * @param {import("./incall.js").Call} call
 * @param {import("./api.js").MeetingClient} client
 */
export function leave(call, client) {
  const { self, roster, recording, transcription, recovering } = call.session;
  /** @type {import("/assets/participants.js").Person[]} */
  const others = roster.list().filter((/** @type {{identity: string}} */ p) => p.identity !== self.identity);
  const transcript = transcription.state !== "stopped" && transcription.transcript, storing = recording || transcript;
  if (!self.role || recovering || others.some((p) => p.role) || !(others.length || storing)) return call.leave();

  async function stopAndLeave() {
    if (transcript) await client.post("/transcription", { on: true, language: transcription.language });
    if (recording) await client.post("/recording/stop");
    call.leave();
  }
  const feedback = new Feedback();
  const dialog = openDialog(t("lastHost"), element("p", { id: "consequence" }, `${t("lastHostHint")} ${storing ? t("lastHostRecording") : ""}`), feedback.root,
    box("stack tight",
      storing && feedback.button(t("stopAndLeave"), { id: "stop-and-leave", className: "primary" }, stopAndLeave),
      button(t("justLeave"), { id: "just-leave", className: storing ? "" : "primary" }, () => call.leave()),
      feedback.button(t("endForAll"), { id: "end-and-leave", className: "caution" }, () => client.post("/end")),
      button(t("cancel"), { className: "plain" }, () => { dialog.close(); })));
  dialog.setAttribute("aria-describedby", "consequence");
}
