// Pages that do things twice, or leave before they have begun.
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";
import { token } from "../../lib/token.mjs";

async function join(ctx) {
  for (const who of [{ name: "ada", url: nodes.paris.ws }, { name: "blaise", url: nodes.lyon.ws }]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who, { publish: false });
  }
}

const red = [220, 20, 20];
const blue = [20, 20, 220];

/** One screen published twice at once, then a camera: the others see each in its own tile. */
async function twice({ people: { ada, blaise } }) {
  const went = await ada.ask(10, "paintTwice", red);
  assert(went.includes("fulfilled"), `the screen was published: ${went}`);
  const shows = (source, rgb) =>
    until(`blaise sees ada's ${source} in ${rgb}`, 8, async () => {
      const seen = await blaise.ask(5, "colour", "ada", source);
      return (seen !== null && seen.every((v, i) => Math.abs(v - rgb[i]) < 60)) || seen;
    });
  await shows("screen_share", red);
  await ada.ask(10, "paint", blue, 640, 360, { simulcast: false });
  await shows("camera", blue);
  await shows("screen_share", red);
}

/** Nobody hears of a page whose socket ends before it has sent a request. */
async function abandoned(ctx) {
  const { ada, blaise } = ctx.people;
  const url = `${nodes.paris.ws}/rtc?protocol=16&access_token=${token(ctx.room, "ghost")}`;
  await ada.do(5, async (_client, url) => {
    const socket = new WebSocket(url);
    await new Promise((resolve, reject) => {
      socket.onmessage = resolve;
      socket.onerror = reject;
    });
    socket.close();
  }, url);
  // Someone who joins later is told of later.
  ctx.people.cleo = await Person.enter(ctx, ctx.room, { name: "cleo", url: nodes.paris.ws }, { publish: false });
  for (const person of [ada, blaise]) {
    await until(`${person.name} is told of cleo`, 5, async () => (await person.seen({ type: "joined", from: "cleo" })).length > 0);
    const ghost = await person.seen({ from: "ghost" });
    assert(ghost.length === 0, `${person.name} was told: ${JSON.stringify(ghost)}`);
  }
}

export default [
  { name: "two people join", seconds: 40, vital: true, run: join },
  { name: "a screen published twice leaves the camera its tile", seconds: 40, run: twice },
  { name: "a socket that ends at once is not told of", seconds: 30, run: abandoned },
];
