// @ts-check
// The question to the last host who leaves.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { describeRestrictions } from "./restrictions.js";
import { Feedback, box, button, openDialog } from "./widgets.js";

/**
 * Leaves, unless that would abandon participants, a recording or a restriction.
 * @param {import("./incall.js").Call} call
 * @param {import("./client/api.js").MeetingClient} client
 * @param {import("./incall.js").State} [state]
 * @param {boolean} [inGroups] other rooms may then have participants, and hosts
 */
export function leave(call, client, state, inGroups = false) {
  const { self, roster, recording, transcription, recovering } = call.session;
  /** @type {import("../../web/page/participants.js").Person[]} */
  const others = roster.list().filter((/** @type {{identity: string}} */ p) => p.identity !== self.identity);
  const transcript = transcription.state !== "stopped" && transcription.transcript, storing = recording || transcript;
  const restrictions = state ? describeRestrictions(state) : "";
  const abandons = others.length || storing || restrictions || inGroups;
  if (!self.role || recovering || others.some((p) => p.role) || !abandons) return call.leave();

  async function stopAndLeave() {
    if (transcript) await client.post("/transcription", { on: true, language: transcription.language });
    if (recording) await client.post("/recording/stop");
    call.leave();
  }
  const feedback = new Feedback();
  const [title, effect] = inGroups ? [t("leaveGroups"), t("leaveGroupsHint")] : [t("lastHost"), t("lastHostHint")];
  const consequence = [effect, storing && t("lastHostRecording"), restrictions].filter(Boolean).join(" ");
  const dialog = openDialog(title, element("p", { id: "consequence" }, consequence), feedback.root,
    box("stack tight",
      storing && feedback.button(t("stopAndLeave"), { id: "stop-and-leave", className: "primary" }, stopAndLeave),
      button(t("justLeave"), { id: "just-leave", className: storing ? "" : "primary" }, () => call.leave()),
      Boolean(state?.locked) && feedback.button(t("unlockAndLeave"), { id: "unlock-and-leave" },
        () => client.post("/lock", { on: false }).then(() => call.leave())),
      feedback.button(t("endForAll"), { id: "end-and-leave", className: "caution" }, () => client.post("/end")),
      button(t("cancel"), { className: "plain" }, () => { dialog.close(); })));
  dialog.setAttribute("aria-describedby", "consequence");
}
