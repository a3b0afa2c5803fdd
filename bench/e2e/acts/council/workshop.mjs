// The council works in two groups.
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { say, shows } from "../../lib/meetingservice.mjs";
import { converse, gapsOf } from "../timings/group-move.mjs";
import { convene, dialKeys, meets } from "./chamber.mjs";

export async function prepare({ chamber }) {
  const user = await chamber.openSettings(chamber.leader);
  for (let i = 0; i < 2; i++) await user.press("#plan-add");
  await user.page.locator(".activity .part input").first().fill("<u>Budget</u>");
  await user.page.reload(); // the draft survives
  await user.sees("#plan-name-2");
  const other = await chamber.openSettings(chamber.leader);
  await other.press("#plan-add");
  await other.press("#plan-save");
  await other.sees(".toast");
  await other.page.close();
  await user.press("#plan-save");
  await user.check("plan-conflict", "[data-draft=draftKeepMine]");
  await user.press("[data-draft=draftKeepMine]");
  await user.press("#plan-save");
  await user.sees(".toast");
  await user.press("#poll-new");
  await user.type("#poll-question", "=Adopt the <u>budget</u>?");
  await user.page.check("[value=secret]");
  await user.check("poll-editor", "dialog[open]");
  await user.press("#poll-save");
  await user.check("activities", ".part h3", "Adopt");
  await user.page.close();
}

/** Selects people in the assignment, and moves them to a group by its number. */
async function send(user, names, group) {
  for (const name of names) await user.press(`#assignment .person:has-text("${name}")`);
  await user.press(`#assignment .room:nth-child(${group + 1}) .move`);
}

export async function split(ctx) {
  const { chamber } = ctx;
  await convene(ctx, chamber);
  const { chair, member, firefox, application } = chamber;
  await converse([member, firefox]);
  await say(member.view.page, "for the main room");

  const user = chamber.keyboard(chair.view);
  await user.press("#groups-toggle");
  await user.type("#groups-minutes", "10");
  await user.check("planner", "#groups-open");
  await user.press("#groups-assign");
  await send(user, ["Member", "Firefox"], 1);
  await send(user, ["Phone"], 2);
  await user.page.dragAndDrop('#assignment .person:has-text("Application")', "#assignment .room:last-child");
  await user.check("assignment", "#assignment .room");
  await application.do(10, async ({ room }) => { await room.localParticipant.setScreenShareEnabled(true); });
  await shows(user.page, ".big .who", "Application");
  await user.press("#assignment-open");
  await all([meets(member, "Firefox"), meets(firefox, "Member"), meets(chair)]);
  await until("livekit-client is with the caller", 15, () => application.do(5, ({ room }) =>
    room.state === "connected" && room.name.includes("-group-") && room.remoteParticipants.size === 1));
  const brought = await application.do(5, ({ room }) => room.localParticipant.trackPublications.size);
  assert(brought === 0, "livekit-client has brought its screen to the group");
  await gapsOf([member, firefox]);

  await say(firefox.view.page, "for the group");
  await until("the chat is that of the group", 10, async () => {
    const text = await member.view.page.textContent("#messages");
    return text.includes("for the group") && !text.includes("for the main room") || text;
  });
}

export async function supervise({ chamber }) {
  const { chair, member, firefox, phone, keyboard } = chamber, host = keyboard(chair.view);
  const guest = keyboard(member.view);
  await guest.press("#groups-ask");
  await dialKeys(phone, "*0");
  await host.sees("#groups-help", /Budget.*2/);
  await host.type("#groups-text", "<u>Five</u> more minutes: https://example.org/brief");
  await host.press("#groups-send");
  await shows(firefox.view.page, "#notice", "more minutes");
  await guest.check("in-group", "#groups-timer", "9:");
  await host.check("board", "#groups .occupants li");

  await host.press("#groups-visit");
  await meets(member, "Chair", "Firefox");
  await host.press("#groups-assign");
  await send(host, ["Phone"], 1);
  await meets(firefox, "Chair", "Member", "Phone");
  await host.press("#assignment-add");
  await host.check("move", "#assignment .room:nth-child(4)");
  await host.escapeTo("#groups-assign");

  await host.type("#groups-text", "<u>Finish</u> your sentence");
  await host.press("#groups-end");
  await host.check("close-groups", "#pending li:nth-child(2)"); // the caller's request for help, and the message
  await host.press("#confirm-yes");
  await meets(member, "Application", "Chair", "Firefox", "Phone");
  await gapsOf([member, firefox]);
  await host.check("unsent-message", "#groups-unsent", "your sentence");
  await until("the main room's chat is back", 10, async () => {
    const text = await member.view.page.textContent("#messages");
    return text.includes("for the main room") && !text.includes("for the group") || text;
  });
  await guest.press("#chat-toggle");
  await guest.press("#debrief summary");
  await guest.sees("#messages a[href='https://example.org/brief']");
  await guest.check("debrief", "#debrief .kept", "for the group");
  await guest.press("#chat-close");
}

export async function reopen({ chamber }) {
  const { chair, member, firefox, keyboard, enter, second, context } = chamber;
  const host = keyboard(chair.view), guest = keyboard(member.view);
  await host.press("#groups-reopen");
  await meets(firefox, "Member", "Phone");
  await host.check("earlier-message", "#groups [data-draft=draftKeep]");
  await host.press("#groups [data-draft=discard]");
  await host.press("#groups-return", "Space");
  await guest.check("may-return", "#groups-leave");
  await guest.press("#groups-leave");
  await meets(member, "Chair");
  await guest.press("#groups-back");
  await host.press("#groups .part:nth-child(2) .enter");
  await meets(firefox, "Chair", "Member", "Phone");

  await host.press("#groups-close");
  const late = await enter("Late", { region: second, context });
  await host.check("latecomer", "#groups-help", "Late");
  await host.press("#groups-visit");
  await meets(late, "Chair");
  await late.view.page.click("#leave");
  await host.press("#groups-list");
  await host.press("#groups-end");
  await meets(member, "Application", "Chair", "Firefox", "Phone");
}

export async function choose({ chamber }) {
  const { chair, member, keyboard } = chamber, host = keyboard(chair.view), guest = keyboard(member.view);
  await member.ask(5, "microphone", false);
  await member.ask(5, "screen", true);
  await shows(host.page, ".big .who", "Member");
  await host.page.check("#groups [value=choose]");
  await host.press("#groups-open");
  await guest.press("#groups-list");
  await guest.check("choose", "#groups .enter");
  await guest.page.evaluate(() => { // a screen reader also announces a problem that lasts only for the move
    const problems = document.getElementById("problems"), record = () => window.problemsShown += problems.textContent;
    window.problemsShown = "";
    new MutationObserver(record).observe(problems, { childList: true, characterData: true, subtree: true });
  });
  await guest.press("#groups .part:last-child .enter");
  await meets(member);
  const state = await member.do(5, (client) => [Boolean(client.sender("screen")),
    document.getElementById("microphone").classList.contains("off"), window.problemsShown]);
  assert(state.join() === "false,true,", `after the move, the screen, the mute state and the problems are ${state}`);
  await host.press("#groups-end");
  await meets(member, "Application", "Chair", "Firefox", "Phone");
}
