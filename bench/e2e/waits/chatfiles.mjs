// A file in the chat, from one browser to one in each other region, on fast lines. One of their nodes has the second copy.
import { fetchFile, reads, sendFile } from "../lib/chat.mjs";
import { assert } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { timed } from "./timing.mjs";

const REGIONS = ["paris", "lyon", "brest"];

async function send(ctx) {
  const deployment = await Deployment.start(ctx, {
    regions: REGIONS, clientSites: ["chromium"], settings: () => ({ meetings: { enabled: true, chat_file_mb: 25 } }),
    pathOf: (_, to) => ({ rtt: REGIONS.includes(to) ? 10 : 40 }),
  });
  for (const site of Object.values(deployment.network.sites)) await site.useLossBasedTCP();
  const { guest: link } = await deployment.createMeeting(), pages = [];
  for (const [name, region] of [["sender", "paris"], ["ada", "lyon"], ["ben", "brest"]]) {
    pages.push((await deployment.enter({ name, browser: "chromium", client: "page", region, link })).view.page);
  }
  for (const megabytes of [2, 20]) {
    const name = `plans-${megabytes}.pdf`, up = await timed(async () => {
      await sendFile(pages[0], { name, content: "0123456789", repeat: 1e5 * megabytes });
      await reads(pages[1], name, 60);
    });
    const down = [];
    for (const page of pages.slice(1)) {
      down.push(await timed(async () => assert((await fetchFile(page, name, 90)).size === 1e6 * megabytes, "a part is missing")));
    }
    ctx.report.figure(`a chat file of ${megabytes} MB`, `${up} ms from Send to the message, ${down.join(" and ")} ms to download`);
  }
}

export const chatFiles = { name: "waits-files", cases: [{ name: "chat files", seconds: 300, run: send }] };
