// A call with polls, whose server the test plays.
import { openPanel } from "../../../web/page/state/panels.js";
import { pollsAnnounced, startPolls } from "../state/polls/polls.js";
import { startCall } from "./meetcall.mjs";

/**
 * @param {import("node:test").TestContext} t
 * @param {object | null} current the poll that was opened last
 * @param {object} [self] as for startCall
 */
export async function startVoting(t, current, self) {
  const world = startCall(t, self), { client, call, context, pass } = world;
  let page = new AbortController();
  const tab = {
    ...world,
    get state() { return tab.polls.state; },
    /** Sets what the server answers, and announces it. */
    async publish(poll, others = []) {
      Object.assign(client.routes, { "/polls": { current: poll }, "/polls?all": { current: poll, others } });
      client.routes[`/polls/${poll?.id}`] = poll;
      tab.polls.update(pollsAnnounced);
      await pass(100);
    },
    async reload() {
      page.abort();
      page = new AbortController();
      call.signal = AbortSignal.any([context.signal, page.signal]);
      tab.polls = startPolls(context, call);
      await pass();
    },
    async showPanel() {
      call.update(openPanel, "polls");
      await pass();
    },
  };
  client.routes["/polls"] = { current: null };
  await tab.reload();
  await tab.publish(current);
  return tab;
}
