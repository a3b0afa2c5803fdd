// Checks an implementation of HPKE against Go's crypto/hpke, in both directions.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { file } from "../../lib/site.mjs";

const seed = Array.from({ length: 32 }, (_, i) => i), info = [1, 2, 3], context = [4, 5];

/**
 * @param {number} kem
 * @param {Record<string, number[]>} fields
 * @returns {Promise<Record<string, number[]>>}
 */
async function ask(kem, fields) {
  const encoded = Object.entries({ seed, info, context, ...fields })
    .map(([name, bytes]) => [name, Buffer.from(bytes).toString("base64")]);
  const request = JSON.stringify({ kem, ...Object.fromEntries(encoded) });
  const { stdout } = await promisify(execFile)("go", ["run", ".", request], { cwd: file("acts/encryption/hpkepeer") });
  return JSON.parse(stdout, (_, value) => (typeof value === "string" ? [...Buffer.from(value, "base64")] : value));
}

/**
 * Wraps the page's modules in an interface of plain arrays, which can cross into a browser. It uses only its arguments.
 * @param {typeof import("../../../../node/web/page/client/encryption/hpke.js")} hpke
 * @param {import("../../../../node/web/page/client/encryption/hpke.js").Kem} kem
 */
export const endpointOf = (hpke, kem) => ({
  describe: () => ({ id: kem.id, publicKey: [...kem.publicKey] }),
  async send(publicKey, info, context) {
    const { encapsulation, exporter } = await hpke.setupSender(kem, Uint8Array.from(publicKey), Uint8Array.from(info));
    return { encapsulation: [...encapsulation], secret: [...await exporter(Uint8Array.from(context))] };
  },
  async receive(encapsulation, info, context) {
    const exporter = await hpke.setupRecipient(kem, Uint8Array.from(encapsulation), Uint8Array.from(info));
    return [...await exporter(Uint8Array.from(context))];
  },
});

/** @param {(method: string, ...args: number[][]) => Promise<any>} call a method of a result of endpointOf */
export async function agreeWithGo(call) {
  const { id, publicKey } = await call("describe"), fromGo = await ask(id, { publicKey });
  assert.equal(fromGo.secret.length, 32);
  assert.deepEqual(await call("receive", fromGo.encapsulation, info, context), fromGo.secret);
  const { encapsulation, secret } = await call("send", fromGo.publicKey, info, context);
  assert.deepEqual((await ask(id, { encapsulation })).secret, secret);
}
