// Each standing check can fail, with real browsers and a real node. MAILLE is the binary, by default bin/maille.
import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { interfaceAddress } from "../lib/addresses.mjs";
import { launch, launchFirefox } from "../lib/browser.mjs";
import { until, unwind } from "../lib/check.mjs";
import { Deployment } from "../lib/deployment.mjs";
import { Person } from "../lib/people.mjs";
import { file, site } from "../lib/site.mjs";
import { standing, StandingChecks } from "../lib/standing.mjs";

const out = mkdtempSync(path.join(os.tmpdir(), "maille-standing-"));
after(() => rmSync(out, { recursive: true }));

const collect = async (checks = standing) => (await checks.collect()).map((v) => v.text).join("\n");

function startNode(t) {
  const ctx = { binary: process.env.MAILLE ?? file("../../bin/maille"), out, room: "node", undo: [] };
  t.after(() => unwind(ctx.undo));
  return Deployment.start(ctx, { address: interfaceAddress(), regions: ["paris"], kill: true, settings: () => ({ drain_s: 1 }) });
}

test("error lines are reported once, when they are complete", async () => {
  const checks = new StandingChecks();
  const log = path.join(out, "lines.log");
  checks.watchLog(log);
  assert.equal(await collect(checks), "");
  for (const [line, isError] of [
    ['time=now level=WARN msg="Zoé wrote level=ERROR"', false],
    ['{"time":"now","level":"INFO","msg":"panic: no"}', false],
    ["time=now level=ERROR msg=broken", true],
    ['{"time":"now","level":"ERROR","msg":"broken"}', true],
    ["panic: runtime error", true],
    ["fatal error: concurrent map writes", true],
  ]) {
    appendFileSync(log, line.slice(0, 12));
    assert.equal(await collect(checks), "");
    appendFileSync(log, `${line.slice(12)}\n`);
    assert.equal(await collect(checks), isError ? `lines.log: ${line}` : "");
  }
});

for (const [name, start] of [["Chromium", launch], ["Firefox", launchFirefox]]) {
  test(`reconnects and media over TCP are reported in ${name}`, async (t) => {
    const browser = await start();
    t.after(() => browser.close());
    const pages = await site();
    t.after(pages.close);
    const { key, nodes } = await startNode(t);
    standing.reset();
    await collect();

    const ada = await Person.enter({ browser, site: pages, out, key }, name, { name: "ada", url: nodes.paris.ws }, { publish: false });
    const simulate = async (scenario) => {
      const mark = await ada.mark();
      await ada.do(5, (c, s) => void c.room.simulateScenario(s), scenario);
      await ada.reconnected(mark);
    };
    await ada.ask(10, "microphone", true);
    assert.equal(await collect(), "");

    standing.allow({ reconnects: ["someone else"] });
    for (const scenario of ["signal-reconnect", "full-reconnect"]) {
      await simulate(scenario);
      assert.match(await collect(), /^ada: unrequested reconnect of ada to \S+$/);
    }

    standing.allow({ reconnects: ["ada"] });
    await simulate("force-tcp");
    let found;
    await until("a violation", 5, async () => (found = await collect()) !== "");
    assert.equal(found, "ada: media over TCP");
  });
}

test("a node's error is reported", async (t) => {
  const data = path.join((await startNode(t)).dir, "paris/data");
  renameSync(data, `${data}.moved`);
  writeFileSync(data, "");
  await until("a violation", 10, async () => /maille-paris.log: .*data cannot be written/.test(await collect()));
});
