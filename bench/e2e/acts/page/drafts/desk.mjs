// Episodes outside the call. A host starts a draft, is interrupted, and then saves it, discards it or leaves it for later.
import { until } from "../../../lib/check.mjs";
import { Editor } from "./editor.mjs";
import { FORMS, MEMBERS, SHARED_POLL, SHARED_QUESTION } from "./forms.mjs";
import { LAYOUTS, inventPaste } from "./pastes.mjs";
import { deal, shuffled } from "./plan.mjs";

const INTERRUPTIONS_PER_EPISODE = 3;
const ENDINGS = { saves: 3, savesOffline: 2, discards: 1, leaves: 1 };

/** @typedef {{editor: Editor, random: import("./plan.mjs").Random}} Scene */

/** @type {(scene: Scene, names: string[]) => Promise<void>} */
async function rivalSaves({ editor: { rival }, random }, names) {
  await rival.resume();
  await rival.change(random, names);
  await rival.save(random);
}

/**
 * @typedef {object} Interruption
 * @property {(form: import("./forms.mjs").Form) => boolean} [fits] by default, it fits every form
 * @property {boolean} [byRival]
 * @property {(scene: Scene) => Promise<void>} run
 */

/** @type {Record<string, Interruption>} */
const INTERRUPTIONS = {
  Back: { run: ({ editor }) => editor.user.goBack() },
  "a reload": { run: ({ editor }) => editor.user.reload() },
  "a lost sign-in": {
    async run({ editor }) {
      const { user, stage } = editor;
      await user.loseSignIn(stage.server);
      await editor.trySave();
      await user.signIn();
    },
  },
  "a sign-out": {
    fits: ({ opener }) => !opener,
    async run({ editor: { user, journal } }) {
      user.note("presses Sign out");
      await user.press("#sign-out");
      await user.waitFor("[role=alertdialog], #log-out, #sign-in");
      journal.judge("warns", !await user.sees("[role=alertdialog]") && "the page signs out without a word about the draft");
      if (await user.sees("[role=alertdialog]")) return user.press("#confirm-no");
      if (await user.sees("#log-out")) await user.press("#log-out");
      await user.waitFor("#sign-in");
      await user.signIn();
    },
  },
  "a save of the same field": {
    byRival: true, fits: ({ creates }) => !creates,
    run: (scene) => rivalSaves(scene, [...scene.editor.draft.keys()]),
  },
  "a save of another field": {
    byRival: true, fits: ({ creates, fields }) => !creates && Object.keys(fields).length > 1,
    run: (scene) => rivalSaves(scene, Object.keys(scene.editor.form.fields).filter((name) => !scene.editor.draft.has(name))),
  },
};

/** @type {(scene: Scene, plot: {interruptions: string[], ending: keyof typeof ENDINGS}) => Promise<void>} */
async function edit(scene, { interruptions, ending }) {
  const { editor, random } = scene, names = shuffled(random, Object.keys(editor.form.fields));
  await editor.resume();
  await editor.change(random, editor.form.creates ? names : names.slice(0, Math.ceil(names.length / 2)));
  for (const name of interruptions) {
    await INTERRUPTIONS[name].run(scene);
    await editor.resume();
  }
  if (ending === "discards") await editor.discard();
  else if (ending !== "leaves") await editor.save(random, { offline: ending === "savesOffline" });
}

/** The other host's saves also come alone, because most interruptions refresh the page that they have made stale. */
function plotsOf(random, form) {
  const fitting = Object.keys(INTERRUPTIONS).filter((name) => INTERRUPTIONS[name].fits?.(form) ?? true);
  const hands = deal(random, fitting, INTERRUPTIONS_PER_EPISODE);
  return [
    ...hands.map((interruptions) => ({ interruptions, ending: random.weighted(ENDINGS) })),
    ...fitting.filter((name) => INTERRUPTIONS[name].byRival).map((name) => ({ interruptions: [name], ending: "saves" })),
  ];
}

/** @type {(scene: Scene, layout: string) => Promise<void>} */
async function paste({ editor, random }, layout) {
  const { user, journal } = editor, { pasted, clean } = inventPaste(random, layout);
  await editor.resume();
  if (editor.draft.size > 0) await editor.discard(); // a conflict is not the subject
  await editor.open();
  await editor.enter("list", pasted);
  await editor.pressSave();
  const saved = await editor.conclude() === "saved", { list } = await editor.stored();
  journal.judge("pastes", !saved ? `the page refuses it: ${await user.reads(".problems")}`
    : list !== clean && `the members are ${JSON.stringify(list)}`);
  if (saved) editor.draft.clear();
  else await editor.discard();
}

/**
 * Ends the call, and prepares what the forms edit.
 * @param {import("./stage.mjs").Stage} stage
 * @returns {Promise<import("./plan.mjs").Part>}
 */
export async function openDesk(stage) {
  const { server, hosts, users } = stage;
  await server.post("end");
  for (const user of users) await user.waitFor("#outcome");
  await server.post("polls", { id: SHARED_POLL, kind: "quick", question: SHARED_QUESTION, choices: ["Yes", "No"] });
  await until("the transcript is ready", 10, async () =>
    (await server.get("files")).items.some(({ kind, state }) => kind === "transcript" && state === "ready"));
  const editors = new Map(FORMS.map((form) => [form, Editor.pair(stage, form)]));
  const episode = (title, form, play, plot) =>
    ({ title, play: (random) => play({ editor: random.pick(editors.get(form)), random }, plot) });
  return {
    episodes: (random) => [
      ...FORMS.flatMap((form) => plotsOf(random, form).map((plot) =>
        episode([form.name, ...plot.interruptions, plot.ending].join(", "), form, edit, plot))),
      ...Object.keys(LAYOUTS).map((layout) => episode(`pasting ${layout}`, MEMBERS, paste, layout)),
    ],
    async reset() {
      for (const editor of [...editors.values()].flat()) editor.draft.clear();
      for (const host of hosts) await host.startOver();
    },
  };
}
