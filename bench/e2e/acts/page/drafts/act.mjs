// Two hosts and a guest fill in the meeting service's forms and write in its chat, while they go Back, reload, lose their
// sign-in or their network, are moved between groups, and save over each other. A model of what each has entered is
// compared with their screen, with what the server has stored, and with what the others have received. rules.mjs has the
// invariants.
//
// A seed plays each form with each interruption once, and chooses the order, the users, the values and the endings.
// SEEDS=7-9 selects the seeds. A failure prints the steps of its episode, and steps.log has those of the whole run.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { assert } from "../../../lib/check.mjs";
import { seeded } from "../../../lib/random.mjs";
import { openCall } from "./call.mjs";
import { openDesk } from "./desk.mjs";
import { shuffled } from "./plan.mjs";
import { RULES } from "./rules.mjs";
import { NAMES, openStage } from "./stage.mjs";

const [FIRST, LAST = FIRST] = (process.env.SEEDS ?? "1").split("-").map(Number);
const SEEDS = Array.from({ length: LAST - FIRST + 1 }, (_, i) => FIRST + i);

async function start(ctx) {
  ctx.stage = await openStage(ctx);
}

/**
 * Each episode has random numbers of its own, so that a failure does not change the later ones.
 * @param {(stage: import("./stage.mjs").Stage) => Promise<import("./plan.mjs").Part>} open
 */
const play = (open) => async (ctx) => {
  const { journal, users } = ctx.stage, before = journal.failures, part = await open(ctx.stage);
  for (const seed of SEEDS) {
    const planning = seeded(seed);
    for (const episode of shuffled(planning, part.episodes(planning))) {
      const random = seeded(planning.below(2 ** 32));
      journal.start(`seed ${seed}, ${episode.title}`);
      await episode.play(random).catch(async (err) => {
        journal.fail(`the users cannot continue: ${err.message}`);
        for (const { name, page } of users) {
          await page.screenshot({ path: path.join(ctx.out, `failure-${journal.failures}-${name}.png`) });
        }
        await part.reset();
      }).finally(() => writeFile(path.join(ctx.out, "steps.log"), journal.steps.join("\n")));
    }
  }
  assert(journal.failures === before, `${journal.failures - before} failures, which are printed above`);
};

const verdict = (rule) => async ({ stage, report }) => {
  const { exercised, violations } = stage.journal.rules[rule];
  report.figure(RULES[rule], `exercised ${exercised} times, violated ${violations.length} times`);
  assert(exercised > 0, "no episode has exercised it");
  assert(violations.length === 0, violations.join("\n"));
};

export default {
  name: "page-drafts", allow: { reconnects: NAMES, tcp: NAMES },
  cases: [
    { name: "two hosts and a guest meet", seconds: 30, vital: true, run: start },
    { name: "they chat and vote at random", seconds: 60 * SEEDS.length, run: play(openCall) },
    { name: "the hosts edit at random", seconds: 60 * SEEDS.length, run: play(openDesk) },
    ...Object.entries(RULES).map(([rule, name]) => ({ name, seconds: 1, run: verdict(rule) })),
  ],
};
