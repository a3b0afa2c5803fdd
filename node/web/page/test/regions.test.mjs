import assert from "node:assert/strict";
import test from "node:test";
import { list } from "../client/regions.js";

test("an HTTPS page ignores the nodes that it would reach without TLS", async (t) => {
  const nodes = [{ url: "https://paris.example.org" }, { url: "http://10.0.0.1:7880" }];
  t.mock.method(globalThis, "fetch", async () => Response.json(nodes));
  globalThis.location = { protocol: "https:" };
  assert.deepEqual(await list(), nodes.slice(0, 1));
  globalThis.location = { protocol: "http:" };
  assert.deepEqual(await list(), nodes);
});
