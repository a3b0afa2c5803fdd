// Members who make the page's requests without its screens, and connect with livekit-client in one shared tab.
import { open } from "../../lib/browser.mjs";
import { assert } from "../../lib/check.mjs";
import { knock } from "./chamber.mjs";

/**
 * @typedef {object} Backbencher
 * @property {(choice: number) => Promise<void>} vote casts their own ballot and their proxies
 * @property {() => Promise<void>} leave
 * @property {() => Promise<void>} enter
 */

/** Returns a function that lets one more member enter, through a node that the act does not kill. */
export async function openBenches(ctx, chamber) {
  const { deployment, meeting, second, third } = chamber, id = meeting.guest.split("/")[2];
  const view = await open(await deployment.chromium(), "Benches", deployment.testPage, deployment.out);
  ctx.guests.push({ view });
  let count = 0;
  /** @returns {Promise<Backbencher>} */
  return async (name) => {
    const region = count++ % 2 ? second : third, node = deployment.nodes[region];
    let { pass } = await knock(chamber, region, "open", name);
    async function request(method, route, body) {
      const response = await fetch(`${node.http}/m/api/meetings/${id}/${route}`,
        { method, headers: { Authorization: `Bearer ${pass}` }, body: body && JSON.stringify(body) });
      const text = await response.text();
      assert(response.ok, `${name}: ${method} ${route} gives ${text}`);
      return JSON.parse(text || "{}");
    }
    const member = {
      async enter() {
        const admission = await request("POST", "join", { name, language: "fr" });
        pass = admission.pass;
        await view.page.evaluate(([key, url, token]) => {
          const room = (window.benches ??= {})[key] = new window.LivekitClient.Room();
          return room.connect(url, token, { autoSubscribe: false });
        }, [name, `${node.ws}?region=${region}`, admission.token]);
      },
      leave: () => view.page.evaluate((key) => window.benches[key].disconnect(), name),
      async vote(choice) {
        const { current } = await request("GET", "polls");
        for (const { number } of current.ballots ?? []) {
          await request("POST", `polls/${current.id}/ballot`, { number, choice, nonce: crypto.randomUUID() });
        }
      },
    };
    await member.enter();
    return member;
  };
}
