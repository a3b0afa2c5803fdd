// Groups, votes and a streamed council.
import groupsAndVote from "./groups-and-vote.mjs";
import sitting from "./sitting.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [...groupsAndVote, sitting];
