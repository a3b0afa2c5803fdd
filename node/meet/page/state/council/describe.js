// @ts-check
// The attendance of a council in words.
import { t } from "../../../../web/page/i18n.js";

/** @import { Attendance, Council, Member, Rules } from "./council.js" */

/**
 * Says how a member attends, or why they have no ballot.
 * @param {Council} council
 * @param {Member} member
 */
export function describeMember(council, member) {
  const { status, participant, matched, suggested, obstacle } = member, name = council.member(member.holder)?.name;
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
 * @param {Council} council
 * @param {boolean} secret
 */
export function warningsOf(council, secret) {
  const { members, attendance } = council.state.sitting;
  const n = members.filter(({ status, participant }) => status === "present" && !participant).length;
  return [!attendance.quorate && t("quorumWarning"), secret && n > 0 && t("secretInRoom", { n })].filter(Boolean);
}

/**
 * Returns the members who can still take one member's proxy, and the one who has it.
 * @param {Council} council
 * @param {Member} giver
 */
export function possibleHolders(council, giver) {
  const { members, rules } = council.state.sitting;
  const held = (/** @type {number} */ id) => members.filter(({ holder }) => holder === id).length;
  return members.filter(({ id }) => id === giver.holder || (id !== giver.id && held(id) < rules.proxies_per_holder));
}
