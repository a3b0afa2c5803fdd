// @ts-check
// What is unfinished in a call, gathered from its features for the questions before an action that cannot be undone.
import { t } from "../../../web/page/i18n.js";
import { pendingInChat } from "../../../web/page/state/extension.js";
import { groupsAreOpen, ownGroup } from "./groups/overview.js";
import { pendingInGroups } from "./groups/requests.js";
import { pendingForHosts } from "./leaving.js";
import { ownPendingInPolls, pendingAtEnd } from "./polls/polls.js";

/** @typedef {ReturnType<typeof pendingOf>} Pending */

/**
 * Each of the results is a view that returns sentences.
 * @param {object} stores
 * @param {import("../../../web/page/state/extension.js").CallStore} stores.call
 * @param {{state: Readonly<import("./moderation.js").State>}} stores.moderation
 * @param {{state: Readonly<import("./groups/groups.js").State>}} stores.groups
 * @param {{state: Readonly<import("./polls/polls.js").PollsState>}} stores.polls
 */
export function pendingOf({ call, moderation, groups, polls }) {
  const chat = () => pendingInChat(call.state);
  return {
    /** What the user's leaving cuts short. */
    own: () => [...chat(), ...ownPendingInPolls(polls.state)],
    /** What the closing of the groups cuts short. */
    groups: () => [...pendingInGroups(groups.state), ...pendingAtEnd(polls.state), ...ownGroup(groups.state) ? chat() : []],
    /** What the end of the meeting cuts short, or its last host leaves behind. */
    meeting: () => [
      ...pendingForHosts(moderation.state), ...pendingAtEnd(polls.state),
      ...groupsAreOpen(groups.state) ? [t("groupsInMainRoom"), ...pendingInGroups(groups.state)] : [], ...chat(),
    ],
  };
}
