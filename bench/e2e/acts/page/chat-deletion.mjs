// A host deletes a chat message while a guest is offline.
import { until } from "../../lib/check.mjs";
import { openOffice, say, shows } from "../../lib/meetingservice.mjs";

const lacks = (page, text) => until(`"${text}" is gone`, 20,
  () => page.$eval("#messages", (list, text) => !list.textContent.includes(text), text));

async function start(ctx) {
  const office = ctx.office = await openOffice(ctx, { access: "link" });
  ctx.host = (await office.enter("host", { link: office.meeting.host })).view.page;
  const instance = await office.deployment.launch("chromium", "guest", "home");
  ctx.guest = (await office.enter("guest", { instance })).view.page;
  for (const page of [ctx.host, ctx.guest]) await page.click("#chat-toggle");
}

/** The guest is offline until outage has resolved and the host has deleted the message. */
async function deleteDuring({ office, host, guest }, text, outage) {
  await say(host, text);
  await shows(guest, "#messages", text);
  await office.setOffline("home", true);
  await outage();
  await host.$eval("#messages .from button", (button) => button.click());
  await host.click("#confirm-yes");
  await lacks(host, text);
  await office.setOffline("home", false);
  await lacks(guest, text);
}

const resumes = (ctx) => deleteDuring(ctx, "first mistake",
  () => until("the guest reconnects", 20, () => ctx.guest.isVisible("#banner")));
const rejoins = (ctx) => deleteDuring(ctx, "second mistake",
  () => until("the host is alone", 90, () => ctx.host.$eval("#people-count", (count) => count.textContent === "1")));

export default {
  name: "page-chat-deletion", allow: { reconnects: ["guest"] },
  cases: [
    { name: "a host and a guest meet", seconds: 60, vital: true, run: start },
    { name: "a deleted message disappears when the guest's session resumes", seconds: 60, run: resumes },
    { name: "a deleted message disappears when the guest joins again", seconds: 130, run: rejoins },
  ],
};
