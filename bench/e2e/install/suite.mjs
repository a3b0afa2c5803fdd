// The CA and the participants for deploy/install-test.sh. This script prints a line when a step is done, and waits for a
// line on its standard input before the next:
//
//   1. Pebble runs. The line is its directory URL and the file that a node must trust.
//   2. Two participants meet over wss, one of them through TCP port 443 alone.
//   3. They were not interrupted, and they see a third participant who has joined on another node.
import { createInterface } from "node:readline";
import { framesFlow, meet } from "../acts/network/https-acme.mjs";
import { assert, until } from "../lib/check.mjs";
import { Namespace } from "../lib/namespace.mjs";
import { get, pebble } from "../lib/pebble.mjs";
import { Person } from "../lib/people.mjs";
import { token } from "../lib/token.mjs";

const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

/** @param {string} line */
async function report(line) {
  console.log(line);
  assert(!(await input.next()).done, "the installation has ended early");
}

async function run(ctx, opt) {
  const key = { name: opt.key, secret: opt.secret };
  ctx.ns = await Namespace.open();
  ctx.undo.push(() => ctx.ns.close());
  const ca = await pebble(ctx, opt.address, opt.ca);
  await report(`${ca.url} ${ca.trust}`);

  const ready = () => get(`https://${opt.address}/readyz`, { servername: opt.domain, ca: ca.root });
  await until("/readyz answers with a certificate from the CA", 30, () => ready().then((res) => res.status === 200 || res, String));
  const shared = await meet(ctx, { domain: opt.domain, address: opt.address, key });
  const { olga, ines } = ctx.people;
  for (const person of [olga, ines]) {
    await person.do(5, (client) => {
      for (const event of ["signalReconnecting", "reconnecting", "disconnected"]) client.room.on(event, () => (window.interrupted = event));
    });
  }
  await report("two participants meet over HTTPS, one of them through port 443 alone");

  const leon = await Person.open({ ...ctx, ...shared }, { name: "leon", url: opt.other });
  await leon.join(token(ctx.room, leon.name, {}, key));
  await framesFlow([olga, ines, leon]);
  for (const person of [olga, ines]) {
    const interrupted = await person.do(5, () => window.interrupted);
    assert(!interrupted, `${person.name} was interrupted: ${interrupted}`);
  }
  await report("the meeting was not interrupted, and all see and hear a participant on another node");
}

const FLAGS = ["ca", "domain", "address", "other", "key", "secret"];

/** @type {import("../lib/suite.mjs").Suite} */
export default { options: Object.fromEntries(FLAGS.map((name) => [name, { type: "string" }])), run };
