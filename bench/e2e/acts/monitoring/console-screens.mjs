// The console's screens on a desktop and on a phone: with the running cluster, and with the mocked status of large ones.
import { KeyboardUser, DESKTOP } from "../../lib/accessibility.mjs";
import { nodes } from "../../lib/addresses.mjs";
import { open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { Person } from "../../lib/people.mjs";

export const CONSOLE = "http://127.0.0.1:6789/";

const REGIONS = [
  "auvergne-rhone-alpes", "bourgogne-franche-comte", "bretagne", "centre-val-de-loire", "corse", "grand-est", "guadeloupe",
  "guyane", "hauts-de-france", "ile-de-france", "la-reunion", "martinique", "mayotte", "normandie", "nouvelle-aquitaine",
  "occitanie", "pays-de-la-loire", "provence-alpes-cote-d-azur",
];

/** Returns the status of a cluster with a busy and a draining node. Enrolled nodes have a suffix in their names. */
function statusOf(size) {
  const all = Array.from({ length: size }, (_, i) => {
    const region = REGIONS[i % REGIONS.length];
    return {
      name: `${region}-${(0xa1b2c3 + i).toString(16)}`, region, state: i === 1 ? "draining" : "serving",
      raft: ["leader", "voter", "voter"][i] ?? "nonvoter", participants: 1200 + i, cpu: i === 17 ? 0.93 : 0.3 + i / 200,
      bits_in: 1.2e9, bits_out: 2.4e9, uptime_ms: "86340000", restart_risk: i === 2 ? "a voter is draining" : undefined,
    };
  });
  const summary = size > 20, [{ name: self }] = all;
  const links = summary ? [] : all.flatMap((a) => all.filter((b) => b !== a).map((b) => ({ node: a.name, peer: b.name, up: true, rtt_ms: 12 })));
  return {
    self, leader: self, at_ms: String(Date.now()), nodes: all, summary, links, rooms_total: 2,
    rooms: [
      { name: "meet-kxq-wbzt-hrd", title: "Comité de pilotage <u>budget</u>", participants: 40, serving: [{ nodes: [self] }] },
      { name: "standup", participants: 3 },
    ],
    cutover: { rule: { share: 50 }, maille_rooms: 4100, livekit_rooms: 3900, livekit_answers: true, waiting_for: ["a share of 100%", "3,900 rooms to end"] },
  };
}

const trends = () => ({
  samples: Array.from({ length: 121 }, (_, i) => ({
    time_ms: String(Date.now() - (120 - i) * 30_000), duration_ms: 30_000, refused_joins: i % 40 ? 0 : 12, unconnected_joins: i % 3,
    load: { participants: 540 * i, rooms: 34 * i, bits_in: 5e8 * i, bits_out: 1e9 * i, mean_cpu: i / 280, max_cpu: i / 130 },
  })),
});

/** Opens the console for a keyboard user. Once `use` has finished, it fails if a screen had a fault. */
async function withConsole(ctx, beforeLoad, use) {
  const view = await open(ctx.browser, "screens", CONSOLE, ctx.out, { ...DESKTOP, beforeLoad }), findings = new Set();
  try {
    await use(new KeyboardUser(view, findings, ctx.out));
  } finally {
    await view.close();
  }
  assert(findings.size === 0, [...findings].join("\n"));
}

async function expectWholeTables(page) {
  const cut = await page.locator(".wide:visible").evaluateAll((all) =>
    all.filter((e) => e.scrollWidth > e.clientWidth).map((e) => `${e.querySelector("th").textContent}: ${e.scrollWidth} of ${e.clientWidth} px`));
  assert(cut.length === 0, `tables are cut off: ${cut.join(", ")}`);
}

async function expectWholeNames(page) {
  const cut = await page.locator("#map .name").evaluateAll((names) => names.filter((name) => {
    const { left, right } = name.getBoundingClientRect(), map = name.ownerSVGElement.getBoundingClientRect();
    return left < map.left || right > map.right;
  }).map((name) => name.textContent));
  assert(cut.length === 0, `the map cuts off ${cut}`);
}

async function large(ctx) {
  let size = 54;
  const mock = async (page) => {
    await page.route("**/console/status?*", (route) => route.fulfill({ json: statusOf(size) }));
    await page.route("**/console/trends?*", (route) => route.fulfill({ json: trends() }));
  };
  await withConsole(ctx, mock, async (user) => {
    const { page } = user;
    await user.sees("#trends", "64,800");
    await user.sees("#cutover", "Rooms on LiveKit3900");
    await user.sees("#rooms", "<u>budget</u> meet-kxq-wbzt-hrd");
    await page.getByRole("button", { name: REGIONS.at(-1), exact: true }).press("Enter");
    await user.check("console-54-nodes", "#nodes-title", `Nodes in ${REGIONS.at(-1)}`);
    await expectWholeTables(page);
    for (size of [18, 4]) {
      await page.reload();
      await page.locator("#links-title").press("Enter");
      await page.locator("#cursor").press("Home");
      await user.sees("#trends", "Connected 0");
      await user.check(`console-${size}-nodes`, "#map", REGIONS[0]);
      await expectWholeTables(page);
      await expectWholeNames(page);
    }
  });
}

async function crash(ctx) {
  const room = `${ctx.room}-crash`, dan = await Person.enter(ctx, room, { name: "dan", url: nodes.lyon.ws, region: "lyon" }, { publish: false });
  await dan.do(10, (client) => {
    client.room.engine.client.sendLeave = async () => {};
    return client.room.disconnect();
  });
  await dan.close();
  await until("the command line names the crash", 30, async () => {
    const text = await cli(ctx.binary, "sessions", "--room", room);
    return text.includes("The client crashed") || text;
  });
  await withConsole(ctx, undefined, async (user) => {
    const { page } = user;
    await page.getByRole("img", { name: "Participants over time" }).waitFor();
    await page.locator("#cursor").press("End");
    await user.check("console-overview", "#trends", /Connected [34]/);
    await expectWholeTables(page);
    await page.goto(`${CONSOLE}#view=sessions&period=1h`);
    await user.check("console-sessions", ".results", "The client crashed");
    await page.getByRole("link", { name: "dan", exact: true }).first().press("Enter");
    await user.check("console-session", ".verdict", "The client crashed");
    assert(!(await page.locator("body").innerText()).includes("STATE_MISMATCH"), "the session shows its code");
    await page.getByRole("link", { name: "Meeting timeline" }).press("Enter");
    await user.check("console-timeline", ".timeline", "The client crashed");
  });
}

export default [
  { name: "the console has trends when it opens, and calls a crash a crash", seconds: 120, run: crash },
  { name: "the console fits 54 nodes in 18 regions on a laptop and on a phone", seconds: 120, run: large },
];
