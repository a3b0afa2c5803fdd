// @ts-check
// The dialog in which a host sets the rules of a meeting's votes.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import {
  actionForm, box, button, choice, feedbackArea, field, hint, select, submitButton,
} from "../../../../web/page/ui/widgets.js";
import { MAJORITIES, QUORUMS } from "../../state/council/council.js";

/** @import { Council, Rules } from "../../state/council/council.js" */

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

/** @param {Council} council */
export function editRules(council) {
  const rules = new Store(council.state.sitting.rules), feedback = new Feedback();
  /** @param {Record<string, unknown>} numbers */
  async function save({ quorum_number: quorum = 0, proxies_per_holder: proxies }) {
    await council.saveRules({ ...rules.state, quorum_number: Number(quorum), proxies_per_holder: Number(proxies) });
    dialog.close();
  }
  const dialog = openDialog(t("rules"), ({ close }) => actionForm(feedback, "rules-save", save,
    ruleFields(council, rules),
    hint(t("rulesHint")),
    feedbackArea(feedback),
    box("row end",
      button(t("cancel"), {}, close),
      submitButton(feedback, t("save"), { id: "rules-save", class: "primary" }))), { class: "sheet activity roomy" });
}

/**
 * @param {Council} council
 * @param {Store<Rules>} rules
 */
function ruleFields(council, rules) {
  const { state } = rules, members = council.state.sitting.members;
  /** @type {(name: "quorum_number" | "proxies_per_holder", min: number) => ReturnType<typeof h>} */
  const count = (name, min) => h("input", {
    id: `rules-${name}`, name, type: "number", min, max: MEMBER_LIMIT, required: true,
    defaultValue: String(Math.max(min, state[name])),
  });
  /** @type {(name: "proxies_count" | "secret_forbidden", text: string) => ReturnType<typeof h>} */
  const toggle = (name, text) => choice({
    id: `rules-${name}`, type: "checkbox", role: "switch", checked: state[name],
    onchange: ({ target }) => rules.set({ [name]: target.checked }),
  }, t(text), t(`${text}Hint`));
  return [
    box("fields",
      field(t("rulesQuorum"), select({
        id: "rules-quorum", value: state.quorum, onchange: ({ target }) => rules.set({ quorum: target.value }),
      }, QUORUMS.map((value) => ({ value, label: t(`quorum_${value}`) })))),
      state.quorum === "number" && field(t("rulesQuorumNumber"), count("quorum_number", 1)),
      majorityField("rules-majority", state.majority, (majority) => rules.set({ majority })),
      field(t("rulesCastingVote"), select({
        id: "rules-casting", value: String(state.casting_vote),
        onchange: ({ target }) => rules.set({ casting_vote: Number(target.value) }),
      }, [{ value: "0", label: t("nobody") }, ...members.map(({ id, name }) => ({ value: String(id), label: name }))])),
      field(t("rulesProxies"), count("proxies_per_holder", 0))),
    hint(t("rulesCastingVoteHint")),
    toggle("proxies_count", "rulesProxiesCount"),
    toggle("secret_forbidden", "rulesPublic"),
  ];
}
