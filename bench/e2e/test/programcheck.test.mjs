// The checks of the Python participants in make bursts can fail, and excuse only what the guarantees do.
import assert from "node:assert/strict";
import { test } from "node:test";
import { stalled, violations } from "../bursts/programcheck.mjs";
import { PROGRAMS } from "../bursts/schedule.mjs";

const identities = Object.keys(PROGRAMS);
const period = { since: 0, until: 9000, crashes: [5000] };

/** Every participant sends one item of each type at each time, and all arrive. */
function traffic(...times) {
  return times.flatMap((at, n) => identities.flatMap((peer) => {
    const [item, others] = [`${peer} run ${n}`, identities.filter((identity) => identity !== peer)];
    return ["message", "text", "file", "rpc", "frame"].flatMap((type) => [
      ...["started", "sent"].map((kind) => ({ at, identity: peer, kind, type, item })),
      ...others.map((identity) => ({ at, identity, kind: "received", type, item, peer })),
    ]).concat(others.map((identity) => ({ at, identity, kind: "heard", peer })));
  }));
}

const lose = (events, type, item) =>
  events.filter((e) => !(e.kind === "received" && e.identity === "quin" && e.type === type && e.item === item));
const reconnecting = (identity) => ({ at: 5100, identity, kind: "reconnecting" });

test("a data track that has stopped is found", () => {
  assert.deepEqual(stalled(traffic(1000, 8000), 7000), []);
  assert.deepEqual(stalled(lose(traffic(1000, 8000), "frame", "pia run 1"), 7000), ["quin gets no frame from pia"]);
});

test("only a sender whose node crashes may lose what was in flight", () => {
  const check = (n, outage, severity) => violations([...lose(traffic(1000, 4900, 8000), "text", `pia run ${n}`),
    reconnecting(outage)], period, severity);
  assert.deepEqual(check(1, "pia", "crash"), []);
  assert.deepEqual(check(1, "pia", "orderly"), ["quin missed text 1 of pia"]);
  assert.deepEqual(check(1, "quin", "crash"), ["quin missed text 1 of pia"]);
  assert.deepEqual(check(0, "pia", "crash"), ["quin missed text 0 of pia"]);
  assert.deepEqual(check(2, "pia", "crash"), ["quin missed text 2 of pia"]);
});

test("overlapping faults excuse no duplicate and no loss between participants who stayed connected", () => {
  const duplicate = { at: 2000, identity: "quin", kind: "received", type: "message", item: "pia run 0", peer: "pia" };
  assert.deepEqual(violations([...traffic(1000), duplicate], period, "overlapping"),
    ["quin received message 0 of pia after 0"]);
  assert.deepEqual(violations([...lose(traffic(1000), "message", "pia run 0"), reconnecting("agent")], period,
    "overlapping"), ["quin missed message 0 of pia"]);
});

test("a single fault ends no session", () => {
  const events = [{ at: 6000, identity: "quin", kind: "departure", peer: "pia" }];
  assert.deepEqual(violations(events, period, "crash"), ["quin saw pia leave"]);
});

test("only overlapping faults excuse a duplicate after a resume", () => {
  const events = [...traffic(1000), reconnecting("quin"),
    { at: 6000, identity: "quin", kind: "received", type: "message", item: "pia run 0", peer: "pia" }];
  assert.deepEqual(violations(events, period, "overlapping"), []);
  assert.deepEqual(violations(events, period, "crash"), ["quin received message 0 of pia after 0"]);
});
