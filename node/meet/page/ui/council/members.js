// @ts-check
// The dialog in which a host pastes the list of members.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, feedbackArea, field, hint, submitButton } from "../../../../web/page/ui/widgets.js";
import { formatList } from "../../state/namelist.js";
import { problemList } from "../problems.js";

/** @param {import("../../state/council/council.js").Council} council */
export function editMembers(council) {
  const feedback = new Feedback();
  /** @type {Store<{list: string, problems: import("../../state/namelist.js").Problem[]}>} */
  const form = new Store({ list: formatList(council.state.sitting.members), problems: [] });
  async function save() {
    const { saved, problems, unused } = await council.saveMembers(form.state.list);
    form.set({ problems });
    if (!saved) return feedback.error(t("listRefused", { n: problems.length }));
    const count = t("councilCount", { n: council.state.sitting.members.length });
    council.feedback.confirm(unused.length ? `${count}. ${t("listUnused", { cells: unused.join(", ") })}` : count);
    dialog.close();
  }
  const dialog = openDialog(t("council"), ({ close }) => actionForm(feedback, "members-save", save,
    field(t("membersLabel"), h("textarea", {
      id: "members-list", rows: 12, spellcheck: "false", value: form.state.list, "aria-describedby": "members-hint",
      oninput: ({ target }) => form.set({ list: target.value }),
    })),
    hint(t("membersHint"), { id: "members-hint" }),
    feedbackArea(feedback),
    problemList(form.state.problems),
    box("row end",
      button(t("cancel"), {}, close),
      submitButton(feedback, t("save"), { id: "members-save", class: "primary" }))), { class: "sheet activity roomy" });
}
