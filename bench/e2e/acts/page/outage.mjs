// A real outage, long enough for the room to close and for the guest's admission to lapse.
import { until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { openOffice, say, shows } from "../../lib/meetingservice.mjs";
import { strings } from "../../lib/texts.mjs";

async function run(ctx) {
  const office = await openOffice(ctx, { access: "waiting_room", room: { departure_timeout_s: 1 } });
  const { view: { page: host } } = await office.enter("host", { link: office.meeting.host });
  async function admit() {
    await host.click("#waiting-open");
    await host.click("#waiting-list .admit");
  }
  const instance = await office.deployment.launch("chromium", "guest", "home");
  const [{ view: { page: guest } }] = await all([office.enter("guest", { instance, context: { locale: "fr-FR" } }), admit()]);
  for (const button of ["#microphone", "#chat-toggle"]) await guest.click(button);
  await say(guest, "avant");
  await shows(guest, "[data-delivery=sent]", "avant");

  for (const site of ["home", "chromium"]) await office.setOffline(site, true);
  await say(guest, "pendant");
  await until("the microphone is muted after a minute", 15, () => guest.isVisible("#microphone.off"));
  await shows(guest, "[data-delivery=pending]", "pendant");
  for (const site of ["home", "chromium"]) await office.setOffline(site, false);
  await shows(guest, "#banner", strings.fr.readmitting);
  await admit();
  await shows(guest, "[data-delivery=sent]", "pendant");
  await shows(guest, "#messages", "avant");
  await shows(guest, "#problems", strings.fr.mutedAfterAbsence);
  await host.click("#chat-toggle");
  await shows(host, "#messages", "pendant");

  await office.setOffline("home", true);
  for (const button of ["#host-toggle", "#end", "#confirm-yes"]) await host.click(button);
  await shows(guest, "#banner", strings.fr.reconnecting);
  await office.setOffline("home", false);
  await shows(guest, "#outcome[data-reason=ended]");
}

export default {
  name: "page-outage", allow: { reconnects: ["host", "guest"] },
  cases: [{ name: "a guest returns muted and with the chat, but not to a meeting that has ended", seconds: 60, run }],
};
