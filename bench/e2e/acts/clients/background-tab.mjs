// The built-in page's recording notice, and the page in a background tab.
import { DirectFileOutput, EgressClient, RoomServiceClient, TrackType } from "livekit-server-sdk";
import { nodes } from "../../lib/addresses.mjs";
import { launchWithTabs } from "../../lib/browser.mjs";
import { until } from "../../lib/check.mjs";
import { Person } from "../../lib/people.mjs";

const egress = new EgressClient(nodes.marseille.http, "devkey", "secret");
const rooms = new RoomServiceClient(nodes.marseille.http, "devkey", "secret");

/** Runs in the page. */
function observe() {
  const notice = document.getElementById("recording");
  return {
    hidden: document.hidden,
    shown: notice.checkVisibility() ? notice.textContent : "",
    announced: document.querySelector("[aria-live=assertive] > :last-child")?.textContent,
    playing: [...document.querySelectorAll("audio")].filter((audio) => audio.currentTime > 0).length,
  };
}

const reaches = (page, wanted) => until(`the page has ${JSON.stringify(wanted)}`, 5, async () => {
  const state = await page.evaluate(observe);
  return Object.keys(wanted).every((key) => state[key] === wanted[key]) || state;
});

async function background(ctx) {
  const { tracks } = await rooms.getParticipant(ctx.room, "ada");
  const microphone = tracks.find((track) => track.type === TrackType.AUDIO);
  const { egressId } = await egress.startTrackEgress(ctx.room, new DirectFileOutput({ filepath: "notice.ogg" }), microphone.sid);

  const browser = await launchWithTabs();
  ctx.undo.push(() => browser.close());
  const [page] = await browser.pages();
  await page.goto(`${nodes.lyon.http}/r/${ctx.room}#name=Late&region=lyon`);
  await page.$$eval("#with-camera, #with-microphone, #go", (controls) => controls.forEach((control) => control.click()));
  const notice = "This meeting is being recorded.";
  await reaches(page, { shown: notice, announced: notice, playing: 1 });

  await (await browser.newPage()).bringToFront();
  await reaches(page, { hidden: true });
  await egress.stopEgress(egressId);
  ctx.people.blaise = await Person.enter(ctx, ctx.room, { name: "blaise", url: nodes.paris.ws, region: "paris" });
  await reaches(page, { hidden: true, shown: "", announced: "The recording has stopped.", playing: 2 });
  await page.$eval("#leave", (button) => button.click());
}

export default [{ name: "a late joiner is told of a recording, and hears a newcomer in a background tab", seconds: 30, run: background }];
