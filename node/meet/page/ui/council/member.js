// @ts-check
// The dialog in which the chair says who a member is, where they are, and who holds their proxy.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { bindForm, draftNotice } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, choice, feedbackArea, field, hint, select } from "../../../../web/page/ui/widgets.js";
import { memberOf, setTakingPart } from "../../state/council/council.js";
import { describeMember, possibleHolders } from "../../state/council/describe.js";
import { saveMember } from "../../state/council/edits.js";
import { memberForm } from "../../state/council/forms.js";
import { formButtons } from "./formbuttons.js";

/** @import { Candidate, Council, Member } from "../../state/council/council.js" */

/**
 * @param {Council} council
 * @param {Member} member
 * @param {boolean} beforeVote
 */
export function editMember(council, { id, name }, beforeVote) {
  const feedback = new Feedback();
  openDialog(name, ({ close }) => {
    const member = memberOf(council.state, id);
    if (!member) return [h("p", { role: "alert" }, t("error_no_member")), box("row end", button(t("close"), {}, close))];
    const form = memberForm(member);
    return actionForm(feedback, "member-save", () => council.perform(saveMember, id).then(close),
      memberFields(council, member),
      // It is about one vote, so it is neither stored nor part of the draft.
      beforeVote && choice({
        id: "member-recused", type: "checkbox", role: "switch", checked: council.state.notTakingPart.includes(id),
        onchange: ({ target }) => council.update(setTakingPart, id, !target.checked),
      }, t("member_not_taking_part"), t("memberRecusedHint")),
      draftNotice(council, form, { conflict: (changed) => describeField(council, member, changed) }),
      feedbackArea(feedback),
      formButtons(council, form, feedback, "member-save", close));
  }, { class: "sheet activity" });
}

/**
 * @param {Council} council
 * @param {Member} member
 * @param {string} name of a field. A switch cannot be in conflict, because it has only one other value.
 */
function describeField({ state }, { holder, matched, participant }, name) {
  const [label, value] = name === "holder" ? ["memberHolder", memberOf(state, holder)?.name]
    : ["memberParticipant", matched && participant?.name];
  return t("actionOn", { action: t(label), name: value || t("nobody") });
}

/** @param {Candidate} candidate */
const optionOf = ({ id, name, kind }) =>
  ({ value: id, label: `${name} – ${t(kind === "host" ? "markHost" : `visitor_${kind}`)}` });

/**
 * @param {Council} council
 * @param {Member} member
 */
function memberFields(council, member) {
  const { state } = council, controls = bindForm(council, memberForm(member));
  const { participant, matched, suggested } = member, first = participant ?? suggested;
  const candidates = [first ?? [], state.sitting.others.filter(({ id }) => id !== first?.id)].flat();
  const holders = possibleHolders(state, member).map(({ id, name }) => ({ value: String(id), label: name }));
  return [
    h("p", {}, describeMember(state, member)),
    (!participant || matched) && box("stack tight",
      field(t("memberParticipant"), select({ id: "member-participant", ...controls.select("participant") },
        [{ value: "", label: t("nobody") }, ...candidates.map(optionOf)])),
      hint(t("memberParticipantHint"))),
    choice({ id: "member-room", type: "checkbox", role: "switch", ...controls.checkbox("in_room") },
      t("memberInRoom"), t("memberInRoomHint")),
    box("stack tight",
      field(t("memberHolder"), select({ id: "member-holder", ...controls.select("holder") },
        [{ value: "0", label: t("nobody") }, ...holders])),
      hint(t("memberHolderHint"))),
  ];
}
