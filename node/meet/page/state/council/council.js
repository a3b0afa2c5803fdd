// @ts-check
// A meeting's members, their attendance and the rules of their votes, in a call and outside it.
import { POLL_INTERVAL, POLL_TIMEOUT, codeOf } from "../../client/api.js";
import { ServiceLoop, draftScope } from "../loop/loop.js";
import { poll, readAgain } from "../loop/polling.js";
import { fail, initialBase, runTask } from "../loop/tasks.js";
import { dropOrphanedDrafts } from "./forms.js";

/** @import { MeetingClient } from "../../client/api.js" */
/** @import { MeetingContext } from "../context.js" */
/** @import { Base } from "../loop/tasks.js" */
/** @import { Review } from "./memberlist.js" */

/**
 * @typedef {{id: string, name: string, kind: "host" | "user" | "guest" | "phone"}} Candidate a participant
 * @typedef {"present" | "represented" | "absent" | "not_taking_part"} Status
 *
 * @typedef {object} Member
 * @property {number} id
 * @property {string} name
 * @property {string} [address]
 * @property {Status} status
 * @property {Candidate} [participant]
 * @property {boolean} [matched] the chair has said which participant they are
 * @property {Candidate} [suggested]
 * @property {boolean} [in_room]
 * @property {number} [holder] the ID of the member who has their proxy
 * @property {string} [obstacle] why that proxy cannot be used
 * @property {boolean} [proxy_ended]
 *
 * @typedef {object} Rules
 * @property {string} quorum
 * @property {number} quorum_number
 * @property {boolean} proxies_count
 * @property {string} majority
 * @property {number} casting_vote the ID of a member, or 0
 * @property {number} proxies_per_holder
 * @property {boolean} secret_forbidden
 *
 * @typedef {Record<Status | "members" | "counted" | "required", number> & {quorate: boolean}} Attendance
 *
 * @typedef {object} Sitting the response of the route /council
 * @property {Rules} rules
 * @property {Member[]} members
 * @property {string} [list_version] changes with their names and addresses
 * @property {Candidate[]} others the participants who are no members
 * @property {Attendance} attendance
 * @property {boolean} [incomplete]
 *
 * @typedef {object} Own
 * @property {boolean} loaded until then, the sitting is a placeholder that no view may show
 * @property {Sitting} sitting
 * @property {number[]} notTakingPart in the vote that is about to open
 * @property {boolean} watching the board is open
 * @property {boolean} marking a click on a member says whether they are in the room
 * @property {boolean} stale the last request has failed
 * @property {Review | null} review of the list that the server has last refused
 * @property {string[]} unused what the server has left out of the list that was last saved
 *
 * @typedef {Base<{client: MeetingClient}> & Own} CouncilState
 * @typedef {ServiceLoop<CouncilState>} Council
 */

export const QUORUMS = ["more_than_half", "one_third", "two_thirds", "number", "none"];
export const MAJORITIES = ["votes_cast", "members", "two_thirds_cast"];

/** In ms. Without the board, only another host's edit changes what is shown, and a save detects that anyway. */
const IDLE_INTERVAL = 30_000;

/** @type {Sitting} */
const PLACEHOLDER = {
  members: [],
  others: [],
  rules: {
    quorum: "none", quorum_number: 0, proxies_count: false, majority: "votes_cast", casting_vote: 0,
    proxies_per_holder: 0, secret_forbidden: false,
  },
  attendance: {
    present: 0, represented: 0, absent: 0, not_taking_part: 0, members: 0, counted: 0, required: 0, quorate: false,
  },
};

/**
 * @param {Readonly<CouncilState>} state
 * @param {number} [id]
 */
export const memberOf = (state, id) => state.sitting.members.find((member) => member.id === id);

/**
 * Returns the part of the request that opens a vote of the members as they are shown.
 * @param {Readonly<CouncilState>} state
 */
export function rollOf({ sitting: { members }, notTakingPart }) {
  const voting = members.filter(({ id, status }) =>
    (status === "present" || status === "represented") && !notTakingPart.includes(id));
  return { members: true, not_taking_part: notTakingPart, expected: voting.map(({ id }) => id) };
}

/** @param {CouncilState} state */
function readSitting(state) {
  const route = `/council?not_taking_part=${state.notTakingPart.join()}`;
  poll(state, "sitting", {
    key: [route, state.watching].join(),
    interval: state.watching ? POLL_INTERVAL : IDLE_INTERVAL,
    read: ({ client }) => client.request("GET", route, { timeout: POLL_TIMEOUT }),
    received(later, /** @type {Sitting} */ sitting) {
      Object.assign(later, { sitting, loaded: true, stale: Boolean(sitting.incomplete) });
      dropOrphanedDrafts(later);
    },
    failed(later) { later.stale = true; },
  });
}

/** @param {CouncilState} state */
export const refreshCouncil = (state) => readAgain(state, "sitting");

/**
 * Fails a save. If another host's change is the reason, it reads that, so that the form shows the conflict.
 * @param {CouncilState} state
 * @param {unknown} err
 */
export function saveFailed(state, err) {
  if (["council_changed", "no_member"].includes(codeOf(err))) refreshCouncil(state);
  fail(state, err);
}

/**
 * @param {CouncilState} state
 * @param {object} body
 */
function changeSitting(state, body) {
  runTask(state, ({ client }) => client.post("/council/sitting", body), refreshCouncil, saveFailed);
}

/**
 * @param {CouncilState} state
 * @param {number} member
 * @param {boolean} inRoom
 */
export const markInRoom = (state, member, inRoom) => changeSitting(state, { notes: [{ member, in_room: inRoom }] });

/**
 * @param {CouncilState} state
 * @param {Member[]} members those whose suggestions are on screen
 */
export const acceptSuggestions = (state, members) => changeSitting(state, {
  notes: members.map(({ id, suggested }) => ({ member: id, participant: suggested?.id, seen: { participant: "" } })),
});

/** @param {CouncilState} state */
export const endSitting = (state) => changeSitting(state, { clear: true });

/**
 * @param {CouncilState} state
 * @param {number} id
 * @param {boolean} takesPart
 */
export function setTakingPart(state, id, takesPart) {
  const others = state.notTakingPart.filter((other) => other !== id);
  state.notTakingPart = takesPart ? others : [...others, id];
}

/** @param {CouncilState} state */
export function toggleMarking(state) {
  state.marking = !state.marking;
}

/**
 * @param {CouncilState} state
 * @param {boolean} watching
 */
export function setWatching(state, watching) {
  Object.assign(state, { watching, marking: false });
}

/**
 * A page runs one at a time, because they keep their drafts in the same place.
 * @param {Pick<MeetingContext, "client" | "session" | "signal">} context
 * @param {boolean} [watching]
 * @returns {Council}
 */
export function startCouncil(context, watching = false) {
  /** @type {CouncilState} */
  const initial = {
    ...initialBase(), loaded: false, sitting: PLACEHOLDER, notTakingPart: [], watching, marking: false, stale: false,
    review: null, unused: [],
  };
  const { client, signal } = context, drafts = draftScope(context, "council");
  return new ServiceLoop(initial, { io: { client }, signal, reconcilers: [readSitting], drafts });
}
