// @ts-check
// Saves the rules, and what the chair says about one member.
import { isChanged } from "../../../../web/page/state/drafts.js";
import { saveDraft } from "../loop/tasks.js";
import { memberOf, refreshCouncil, saveFailed } from "./council.js";
import { memberForm, rulesForm } from "./forms.js";

/** @import { Fields } from "../../../../web/page/state/drafts.js" */
/** @import { CouncilState } from "./council.js" */

/** The fields that are text in a form, and numbers in the API. */
const NUMERIC = ["quorum_number", "casting_vote", "proxies_per_holder", "holder"];

/** @param {Fields} fields */
const encode = (fields) => Object.fromEntries(Object.entries(fields)
  .map(([name, value]) => [name, NUMERIC.includes(name) ? Number(value) : value]));

/** @param {CouncilState} state */
export function saveRules(state) {
  if (!isChanged(state, rulesForm(state))) return;
  saveDraft(state, rulesForm,
    ({ client }, changes, seen) => client.post("/council/rules", { ...encode(changes), seen: encode(seen) }),
    refreshCouncil, saveFailed);
}

/**
 * @param {CouncilState} state
 * @param {number} id
 */
export function saveMember(state, id) {
  /** @param {Readonly<CouncilState>} current */
  const formOf = (current) => memberForm(memberOf(current, id) ?? { id });
  if (!isChanged(state, formOf(state))) return;
  saveDraft(state, formOf, ({ client }, changes, seen) =>
    client.post("/council/sitting", { notes: [{ member: id, ...encode(changes), seen: encode(seen) }] }),
  refreshCouncil, saveFailed);
}
