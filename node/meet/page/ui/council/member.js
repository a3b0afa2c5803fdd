// @ts-check
// The dialog in which the chair says who a member is, where they are, and who holds their proxy.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import {
  actionForm, box, button, choice, feedbackArea, field, hint, select, submitButton,
} from "../../../../web/page/ui/widgets.js";
import { describeMember, possibleHolders } from "../../state/council/describe.js";

/** @import { Candidate, Council, Member, Note } from "../../state/council/council.js" */

/**
 * The fields keep what they had when the dialog opened, and only those that the chair changes are sent.
 * @param {Council} council
 * @param {number} id
 * @param {boolean} beforeVote
 */
export function editMember(council, id, beforeVote) {
  const member = council.member(id), feedback = new Feedback();
  if (!member) return;
  const fields = memberFields(council, member, beforeVote);
  /** @param {Record<string, unknown>} entered */
  const save = async (entered) => {
    const note = changesOf(member, entered);
    if (Object.keys(note).length > 1) await council.note(note);
    if (beforeVote) await council.setTakingPart(member, !entered.recused);
    dialog.close();
  };
  const dialog = openDialog(member.name, ({ close }) => actionForm(feedback, "member-save", save,
    fields,
    feedbackArea(feedback),
    box("row end",
      button(t("cancel"), {}, close),
      submitButton(feedback, t("pollSave"), { id: "member-save", class: "primary" }))), { class: "sheet activity" });
}

/**
 * @param {Member} member
 * @param {Record<string, unknown>} entered
 * @returns {Note}
 */
function changesOf(member, { participant, room, holder }) {
  const matched = member.matched ? member.participant?.id : "";
  return {
    member: member.id,
    ...typeof participant === "string" && participant !== matched && { participant },
    ...Boolean(room) !== Boolean(member.in_room) && { in_room: Boolean(room) },
    ...Number(holder) !== (member.holder ?? 0) && { holder: Number(holder) },
  };
}

/** @param {Candidate} candidate */
const optionOf = ({ id, name, kind }) =>
  ({ value: id, label: `${name} – ${t(kind === "host" ? "markHost" : `visitor_${kind}`)}` });

/**
 * @param {Council} council
 * @param {Member} member
 * @param {boolean} beforeVote
 */
function memberFields(council, member, beforeVote) {
  const { participant, matched, suggested, holder = 0 } = member, first = participant ?? suggested;
  const candidates = [first ?? [], council.state.sitting.others.filter(({ id }) => id !== first?.id)].flat();
  const holders = possibleHolders(council, member).map(({ id, name }) => ({ value: String(id), label: name }));
  return [
    h("p", {}, describeMember(council, member)),
    (!participant || matched) && box("stack tight",
      field(t("memberParticipant"),
        select({ id: "member-participant", name: "participant", defaultValue: participant?.id },
          [{ value: "", label: t("nobody") }, ...candidates.map(optionOf)])),
      hint(t("memberParticipantHint"))),
    choice({
      id: "member-room", type: "checkbox", role: "switch", name: "room", defaultChecked: Boolean(member.in_room),
    }, t("memberInRoom"), t("memberInRoomHint")),
    box("stack tight",
      field(t("memberHolder"), select({ id: "member-holder", name: "holder", defaultValue: String(holder) },
        [{ value: "0", label: t("nobody") }, ...holders])),
      hint(t("memberHolderHint"))),
    beforeVote && choice({
      id: "member-recused", type: "checkbox", role: "switch", name: "recused",
      defaultChecked: council.state.notTakingPart.includes(member.id),
    }, t("member_not_taking_part"), t("memberRecusedHint")),
  ];
}
