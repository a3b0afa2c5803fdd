// @ts-check
// The attendance of a council in words.
import { t } from "../../../../web/page/i18n.js";
import { isChanged } from "../../../../web/page/state/drafts.js";
import { memberOf } from "./council.js";
import { listForm, memberForm, rulesForm } from "./forms.js";

/** @import { Attendance, CouncilState, Member, Rules } from "./council.js" */
/** @import { Departure } from "./memberlist.js" */

/**
 * Says how a member attends, or why they have no ballot.
 * @param {Readonly<CouncilState>} state
 * @param {Member} member
 */
export function describeMember(state, member) {
  const { status, participant, matched, suggested, obstacle } = member, name = memberOf(state, member.holder)?.name;
  if (status === "not_taking_part") return t("member_not_taking_part");
  if (suggested) return t("memberSuggested", { name: suggested.name });
  if (status === "represented") return t("memberProxyTo", { name });
  if (status === "absent") return obstacle ? t(`obstacle_${obstacle}`, { name }) : t("member_absent");
  const how = matched ? t("memberMatchedAs", { name: participant?.name }) : t("memberSignedIn");
  const parts = [member.in_room && t("memberInRoom"), participant && how, member.proxy_ended && t("memberProxyEnded")];
  return parts.filter(Boolean).join(" · ");
}

/**
 * @param {Attendance} attendance
 * @param {Rules} rules
 */
export function describeQuorum({ counted, required, quorate }, rules) {
  if (rules.quorum === "none") return t("quorumNotRequired");
  const figures = t(rules.proxies_count ? "quorumWithProxies" : "quorumOfPresent", { n: counted, required });
  return t("actionOn", { action: t(quorate ? "quorumReached" : "quorumMissed"), name: figures });
}

/**
 * Returns what the chair should know before opening a vote of the members.
 * @param {Readonly<CouncilState>} state
 * @param {boolean} secret
 */
export function warningsOf(state, secret) {
  const { members, attendance } = state.sitting;
  const n = members.filter(({ status, participant }) => status === "present" && !participant).length;
  return [
    !attendance.quorate && t("quorumWarning"), secret && n > 0 && t("secretInRoom", { n }), describeUnsaved(state),
  ].filter(Boolean);
}

/**
 * Names the forms that have drafts, or returns "". Their dialogs may be closed.
 * @param {Readonly<CouncilState>} state
 */
export function describeUnsaved(state) {
  const names = [
    isChanged(state, listForm(state)) && t("membersLabel"), isChanged(state, rulesForm(state)) && t("rules"),
    ...state.sitting.members.filter((member) => isChanged(state, memberForm(member))).map(({ name }) => name),
  ].filter(Boolean);
  return names.length > 0 ? t("councilUnsaved", { names: names.join(", ") }) : "";
}

/** @param {Departure} departure */
export const describeDeparture = ({ name, ties }) =>
  t("actionOn", { action: name, name: ties.map((tie) => t(`tie_${tie}`)).join(", ") });

/**
 * Returns what a new sitting would clear.
 * @param {Readonly<CouncilState>} state
 */
export function describeSitting({ sitting: { members } }) {
  /** @type {[string, (member: Member) => unknown][]} */
  const kinds = [["sittingProxies", (m) => m.holder], ["list_in_room", (m) => m.in_room], ["list_matched", (m) => m.matched]];
  return kinds.flatMap(([text, has]) => {
    const n = members.filter(has).length;
    return n > 0 ? t("actionOn", { action: t(text), name: n }) : [];
  });
}

/**
 * Says how another host's list differs from the one that the user started from.
 * @param {string} seen
 * @param {string} stored
 */
export function describeListChange(seen, stored) {
  const [before, after] = [seen, stored].map((list) => new Set(list.split("\n").filter(Boolean)));
  /** @type {(text: string, lines: Set<string>, others: Set<string>) => string | false} */
  const part = (text, lines, others) => {
    const names = [...lines].filter((line) => !others.has(line)).join(", ");
    return names && t(text, { names });
  };
  const parts = [part("membersAdded", after, before), part("membersRemoved", before, after)].filter(Boolean);
  return parts.join(" ") || t("membersReordered");
}

/**
 * Returns the members who can still take one member's proxy, and the one who has it.
 * @param {Readonly<CouncilState>} state
 * @param {Member} giver
 */
export function possibleHolders(state, giver) {
  const { members, rules } = state.sitting;
  const held = (/** @type {number} */ id) => members.filter(({ holder }) => holder === id).length;
  return members.filter(({ id }) => id === giver.holder || (id !== giver.id && held(id) < rules.proxies_per_holder));
}
