// @ts-check
// The dialog in which a host sets the rules of a meeting's votes.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { bindForm, draftNotice } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, choice, feedbackArea, field, hint, select } from "../../../../web/page/ui/widgets.js";
import { MAJORITIES, QUORUMS, memberOf } from "../../state/council/council.js";
import { saveRules } from "../../state/council/edits.js";
import { rulesForm } from "../../state/council/forms.js";
import { formButtons } from "./formbuttons.js";

/** @import { Council } from "../../state/council/council.js" */

/** As on the server. */
const MEMBER_LIMIT = 600;

/**
 * @param {string} id
 * @param {string} value
 * @param {(majority: string) => void} set
 */
export const majorityField = (id, value, set) =>
  field(t("rulesMajority"), select({ id, value, onchange: ({ target }) => set(target.value) },
    MAJORITIES.map((majority) => ({ value: majority, label: t(`majority_${majority}`) }))));

/**
 * @param {Council} council
 * @param {Feedback} outer of the screen behind the dialog
 */
export function editRules(council, outer) {
  const feedback = new Feedback();
  async function save() {
    await council.perform(saveRules);
    outer.confirm(t("saved"));
    dialog.close();
  }
  const dialog = openDialog(t("rules"), ({ close }) => {
    const form = rulesForm(council.state);
    return actionForm(feedback, "rules-save", save,
      ruleFields(council, bindForm(council, form)),
      hint(t("rulesHint")),
      draftNotice(council, form, { conflict: (name, value) => describeRule(council, name, value) }),
      feedbackArea(feedback),
      formButtons(council, form, feedback, "rules-save", close));
  }, { class: "sheet activity roomy" });
}

/** @type {Record<string, string>} The keys of the fields' labels. */
const LABELS = {
  quorum: "rulesQuorum", quorum_number: "rulesQuorumNumber", majority: "rulesMajority", casting_vote: "rulesCastingVote",
  proxies_per_holder: "rulesProxies", proxies_count: "rulesProxiesCount", secret_forbidden: "rulesPublic",
};

/**
 * @param {Council} council
 * @param {string} name of a field. A switch cannot be in conflict, because it has only one other value.
 * @param {string} value
 */
function describeRule({ state }, name, value) {
  const words = name === "casting_vote" ? memberOf(state, Number(value))?.name ?? t("nobody")
    : name === "quorum" || name === "majority" ? t(`${name}_${value}`) : Number(value);
  return t("actionOn", { action: t(LABELS[name]), name: words });
}

/**
 * @param {Council} council
 * @param {import("../../../../web/page/ui/drafts.js").Controls} controls
 */
function ruleFields(council, controls) {
  const { values } = controls, { members } = council.state.sitting;
  /** @type {(name: string, min: number) => ReturnType<typeof h>} */
  const count = (name, min) => field(t(LABELS[name]),
    h("input", { id: `rules-${name}`, type: "number", min, max: MEMBER_LIMIT, required: true, ...controls.text(name) }));
  /** @param {string} name */
  const toggle = (name) => choice({ id: `rules-${name}`, type: "checkbox", role: "switch", ...controls.checkbox(name) },
    t(LABELS[name]), t(`${LABELS[name]}Hint`));
  return [
    box("fields",
      field(t(LABELS.quorum), select({ id: "rules-quorum", ...controls.select("quorum") },
        QUORUMS.map((value) => ({ value, label: t(`quorum_${value}`) })))),
      values.quorum === "number" && count("quorum_number", 1),
      majorityField("rules-majority", values.majority, (majority) => controls.edit("majority", majority)),
      field(t(LABELS.casting_vote), select({ id: "rules-casting", ...controls.select("casting_vote") },
        [{ value: "0", label: t("nobody") }, ...members.map(({ id, name }) => ({ value: String(id), label: name }))])),
      count("proxies_per_holder", 0)),
    hint(t("rulesCastingVoteHint")),
    toggle("proxies_count"),
    toggle("secret_forbidden"),
  ];
}
