// What a publisher lets others see, and what a token lets its holder do.
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { others, Person } from "../../lib/people.mjs";

/** A publisher names who may subscribe; the others lose the track and get it back. */
async function chosen(ctx) {
  for (const [from, kept] of [[ctx.people.ada, "cleo"], [ctx.people.blaise, "ada"]]) {
    const rest = others(ctx, from);
    ctx.undo.push(() => from.do(5, (c) => c.room.localParticipant.setTrackSubscriptionPermissions(true)).catch(() => {}));
    await from.do(5, (c, who) => c.room.localParticipant.setTrackSubscriptionPermissions(false, [{ participantIdentity: who, allowAll: true }]), kept);
    for (const p of rest.filter((p) => p.name !== kept)) {
      await until(`${p.name} may no longer see ${from.name}`, 8, async () => {
        const state = await p.do(5, (c, who) => [...c.room.remoteParticipants.get(who).trackPublications.values()].map((t) => `${t.source} ${t.permissionStatus} ${t.isSubscribed}`), from.name);
        return (state.length === 2 && state.every((s) => s.endsWith("not_allowed false"))) || state;
      });
    }
    const keeper = rest.find((p) => p.name === kept);
    const frames = async () => (await keeper.received())[`${from.name}/camera`]?.frames ?? 0;
    const before = await frames();
    await until(`${kept} still sees ${from.name}`, 6, async () => (await frames()) > before + 5 || (await keeper.received()));
    await from.do(5, (c) => c.room.localParticipant.setTrackSubscriptionPermissions(true));
    for (const p of rest) {
      await until(`${p.name} sees ${from.name} again`, 10, async () => {
        const row = (await p.received())[`${from.name}/camera`];
        return (row?.subscribed && row.frames > 5) || row;
      });
    }
  }
}

/** Has somebody with these grants in the room, who brings no media, while body runs. */
async function visit(ctx, who, body) {
  const guest = await Person.enter(ctx, ctx.room, who, { publish: false });
  try {
    await until(`${guest.name} sees ada`, 10, async () => (await guest.received())["ada/camera"]?.frames > 3 || (await guest.received()));
    await body(guest);
  } finally {
    await guest.ask(8, "leave").catch(() => {});
    await guest.close();
  }
}

const attempt = (c, what) => c[what](true).then(() => "done", (err) => `${err.name}: ${err.message}`);

/** Grants of a token: what is missing cannot be done, and a reason is given. */
async function grants(ctx) {
  const { ada } = ctx.people;
  await visit(ctx, { name: "lou", url: nodes.lyon.ws, region: "lyon", claims: { grants: { canPublish: false } } }, async (lou) => {
    const refused = await lou.do(15, attempt, "camera");
    assert(/permission/i.test(refused), `lou publishes a camera without the grant: ${refused}`);
  });
  await visit(ctx, { name: "mike", url: nodes.marseille.ws, region: "marseille", v0: true, claims: { grants: { canPublishSources: ["microphone"], canPublishData: false } } }, async (mike) => {
    const heard = await mike.do(15, attempt, "microphone");
    assert(heard === "done", `mike, who may use his microphone: ${heard}`);
    const seen = await mike.do(15, attempt, "camera");
    assert(/permission/i.test(seen), `mike publishes a camera, granted a microphone only: ${seen}`);
    await until("ada hears mike", 8, async () => (await ada.received())["mike/microphone"]?.packets > 10 || (await ada.received()));
    await mike.do(5, (c) => c.publishData("I may not say this", { reliable: true, topic: "mute" }).catch(() => {}));
  });
  await visit(ctx, { name: "ghost", url: nodes.paris.ws, region: "paris", claims: { grants: { hidden: true } } }, async () => {
    for (const p of Object.values(ctx.people)) {
      assert((await p.seen({ type: "joined", from: "lou" })).length === 1, `${p.name} was not told of lou`);
      assert((await p.seen({ type: "joined", from: "ghost" })).length === 0, `${p.name} sees a hidden participant`);
      assert((await p.seen({ type: "data", topic: "mute" })).length === 0, `${p.name} got data of someone without the grant`);
    }
  });
  await until("the guests are gone", 8, async () => {
    const roster = await ada.ask(5, "roster");
    return roster.length === 2 || roster;
  });
}

export default [
  { name: "a publisher chooses who may subscribe", seconds: 60, run: chosen },
  { name: "a token's grants hold", seconds: 60, run: grants },
];
