// @ts-check
// The council's forms: the list, the rules, and one for each member. Their values are those of their controls.
import { discardDraft } from "../../../../web/page/state/drafts.js";
import { formatList } from "../namelist.js";

/** @import { Form } from "../../../../web/page/state/drafts.js" */
/** @import { CouncilState, Member } from "./council.js" */

/** The member's ID follows. */
const MEMBER_KEY = "member ";

/**
 * @param {Readonly<CouncilState>} state
 * @returns {Form}
 */
export const listForm = ({ sitting }) => ({ key: "list", stored: { list: formatList(sitting.members) } });

/**
 * @param {Readonly<CouncilState>} state
 * @returns {Form}
 */
export const rulesForm = ({ sitting: { rules } }) => ({
  key: "rules",
  stored: {
    ...rules, quorum_number: String(rules.quorum_number || ""), casting_vote: String(rules.casting_vote),
    proxies_per_holder: String(rules.proxies_per_holder),
  },
});

/**
 * @param {Pick<Member, "id"> & Partial<Member>} member
 * @returns {Form}
 */
export const memberForm = ({ id, matched, participant, in_room: inRoom = false, holder = 0 }) => ({
  key: MEMBER_KEY + id,
  stored: { participant: matched ? participant?.id : "", in_room: inRoom, holder: String(holder) },
});

/**
 * Ends the drafts about those who are no longer members.
 * @param {CouncilState} state
 */
export function dropOrphanedDrafts(state) {
  const listed = new Set(state.sitting.members.map(({ id }) => MEMBER_KEY + id));
  for (const key of Object.keys(state.drafts)) {
    if (key.startsWith(MEMBER_KEY) && !listed.has(key)) discardDraft(state, { key });
  }
}
