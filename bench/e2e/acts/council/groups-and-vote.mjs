// A workshop and a secret vote. Each screen is checked with axe-core, and saved in the sizes of a desktop and a phone.
import { openChamber } from "./chamber.mjs";
import { download, poll, vote } from "./vote.mjs";
import { choose, prepare, reopen, split, supervise } from "./workshop.mjs";

const cases = (locale) => ({
  "three nodes start": async (ctx) => { ctx.chamber = await openChamber(ctx, locale); },
  "the chair prepares groups and a vote": prepare,
  "browsers, livekit-client and a caller move to their groups, with their microphones": split,
  "the chair writes to the groups, answers a call for help, and closes them": supervise,
  "the same groups reopen, a member returns by herself, and the chair finds a latecomer": reopen,
  "a member chooses a group": choose,
  "everyone answers a poll": poll,
  "a secret vote with a proxy and a caller outlasts the Raft leader": vote,
  "LibreOffice opens the results": download,
});

export default ["en-GB", "fr-FR"].map((locale) => ({
  name: `council-groups-${locale.slice(0, 2)}`,
  allow: { reconnects: ["Chair", "Member", "Firefox", "Application"] },
  cases: Object.entries(cases(locale)).map(([name, run]) => ({ name, seconds: 150, vital: true, run })),
}));
