// @ts-check
// The dialog in which a host pastes the list of members, and answers the server's questions about it.
import { t } from "../../../../web/page/i18n.js";
import { isChanged } from "../../../../web/page/state/drafts.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { confirmed, openDialog } from "../../../../web/page/ui/dialogs.js";
import { bindForm, draftNotice } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, feedbackArea, field, hint, select } from "../../../../web/page/ui/widgets.js";
import { describeDeparture, describeListChange } from "../../state/council/describe.js";
import { listForm } from "../../state/council/forms.js";
import { ListRefused, answerDepartures, answerDoubts, forgetReview, saveList } from "../../state/council/memberlist.js";
import { describeRefusal } from "../../state/namelist.js";
import { problemList } from "../problems.js";
import { formButtons } from "./formbuttons.js";

/** @import { Council } from "../../state/council/council.js" */
/** @import { Review } from "../../state/council/memberlist.js" */

/**
 * @param {Council} council
 * @param {Feedback} outer of the screen behind the dialog
 */
export function editMembers(council, outer) {
  const feedback = new Feedback();
  council.update(forgetReview);

  async function save() {
    try {
      await council.perform(saveList);
    } catch (err) {
      if (!(err instanceof ListRefused)) throw err;
      return ask(err.findings);
    }
    outer.confirm(t("councilCount", { n: council.state.sitting.members.length }));
    return dialog.close();
  }

  /**
   * @param {ListRefused["findings"]} findings
   * @returns {Promise<void>}
   */
  async function ask({ problems, departures, newcomers }) {
    if (problems.length > 0 || newcomers.length > 0) return feedback.error(describeRefusal(problems));
    const n = departures.length, pending = () => departures.map(describeDeparture);
    if (!await confirmed(t("membersRemoveQuestion", { n }), t("membersRemoveHint"), t("membersRemove"), pending)) return undefined;
    council.update(answerDepartures, departures, "");
    return save();
  }

  const dialog = openDialog(t("council"), ({ close }) => {
    const { review, drafts } = council.state, form = listForm(council.state);
    return actionForm(feedback, "members-save", save,
      field(t("membersLabel"), h("textarea", {
        id: "members-list", rows: review ? 6 : 12, spellcheck: "false", "aria-describedby": "members-hint",
        ...bindForm(council, form).text("list"),
      })),
      hint(t("membersHint"), { id: "members-hint" }),
      draftNotice(council, form, { conflict: (name, stored) => describeListChange(drafts[form.key].seen[name], stored) }),
      feedbackArea(feedback),
      review && isChanged(council.state, form) && [
        problemList(review.problems, review.answers, (answers) => council.update(answerDoubts, answers)),
        review.newcomers.length > 0 && successorFields(council, review),
      ],
      formButtons(council, form, feedback, "members-save", close));
  }, { class: "sheet activity roomy" });
}

/** The values of two options. A newcomer has a letter, so neither is one. */
const UNANSWERED = "?", REMOVED = "";

/**
 * @param {Council} council
 * @param {Review} review
 */
const successorFields = (council, { departures, newcomers, successors }) => box("stack tight",
  h("p", {}, t("membersMissing", { n: departures.length })),
  departures.map((departure) => {
    const { member, likely } = departure, others = newcomers.filter((name) => name !== likely);
    return field(describeDeparture(departure), select({
      id: `successor-${member}`, value: successors[member]?.becomes ?? UNANSWERED,
      onchange: ({ target }) => council.update(answerDepartures, [departure], target.value),
    }, [
      ...successors[member] ? [] : [{ value: UNANSWERED, label: t("membersChoose") }],
      ...[likely ?? [], others].flat().map((name) => ({ value: name, label: t("membersSameAs", { name }) })),
      { value: REMOVED, label: t("membersLeaves") },
    ]));
  }));
