// A node with sign-in and a speech server, and a call of two hosts and a guest that has produced a transcript.
import { until } from "../../../lib/check.mjs";
import { Deployment, all } from "../../../lib/deployment.mjs";
import { PORT as PROVIDER_PORT, startProxy } from "../../../lib/identityproviders.mjs";
import { speakingMicrophone, startModels } from "../../../lib/models.mjs";
import { need } from "../../../lib/program.mjs";
import { startProvider } from "../../../lib/provider.mjs";
import { Journal } from "./rules.mjs";
import { Server } from "./server.mjs";
import { User } from "./user.mjs";

/** The owner, the co-organiser and the guest. */
export const NAMES = ["odile", "denis", "lise"];
const SENTENCE = "The budget is adopted.";

/**
 * @typedef {object} Stage
 * @property {Journal} journal
 * @property {Server} server
 * @property {User[]} users
 * @property {User[]} hosts the owner first
 * @property {(noun: string) => string} unique returns a text that no other step uses, and that is part of no other
 */

async function deploy(ctx) {
  need("ffmpeg");
  const models = await startModels(SENTENCE, { summary: "", decisions: [], actions: [] });
  ctx.undo.push(models.close);
  return Deployment.start(ctx, {
    regions: ["paris"], clientSites: NAMES, pathOf: () => ({ rtt: 10 }), chromiumFlags: [await speakingMicrophone(ctx.out)],
    async settings({ network }) {
      const { ipv4 } = network.sites.paris, proxy = { url: await startProxy(ctx, network), port: PROVIDER_PORT };
      const provider = await startProvider([`http://${ipv4}:7880`], { proxy });
      ctx.undo.push(provider.close);
      const url = `http://${ipv4}:${await network.serve("paris", Number(new URL(models.url).port))}/v1`;
      return { meetings: { oidc: provider.oidc }, transcribe: { url, whole_utterances: true } };
    },
  });
}

/** Returns the host with the cookie of a session that their browser does not use, and so never loses. */
async function signInTwice(host) {
  await host.signIn();
  const cookie = await host.cookie();
  await host.forgetSession();
  await host.signIn();
  return [host, cookie];
}

/** The speaker joins, and leaves a transcript of at least two passages. */
async function dictate(server, speaker) {
  await speaker.join(server.path, { microphone: true });
  await server.post("transcription", { on: true, language: "en", transcript: true });
  for (const control of ["#more", "#transcript-toggle"]) await speaker.press(control);
  await until("two utterances are transcribed", 10, async () =>
    (await speaker.reads("#transcript-log")).split(SENTENCE).length > 2);
  await server.post("transcription", { on: false });
  await speaker.press("#microphone");
}

/** @returns {Promise<Stage>} */
export async function openStage(ctx) {
  const deployment = await deploy(ctx), journal = new Journal();
  const users = await all(NAMES.map((name) => User.arrive(ctx, { deployment, journal }, name)));
  const [owner, organiser, guest] = users, hosts = [owner, organiser];
  const server = new Server(deployment.nodes.paris.http, new Map(await all(hosts.map(signInTwice))));
  await server.createMeeting();
  await until("the second host is named", 3, () => server.post("organisers", { email: organiser.email }).then(() => true));
  await all([dictate(server, guest), ...hosts.map((host) => host.join(server.path))]);
  let count = 0;
  return { journal, server, users, hosts, unique: (noun) => `${noun} ${++count}.` };
}
