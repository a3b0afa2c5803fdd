// The cryptography of end-to-end encrypted meetings against independent sources, and the framing of each codec.
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { EMPTY, concat } from "../../../node/web/page/client/encryption/bytes.js";
import { Cipher } from "../../../node/web/page/client/encryption/cipher.js";
import { readRED, writeRED } from "../../../node/web/page/client/encryption/framing.js";
import * as hpke from "../../../node/web/page/client/encryption/hpke.js";
import { CLASSICAL, classicalKem } from "../../../node/web/page/client/encryption/kem.js";
import { generatePrimitives } from "../../../node/web/page/client/encryption/primitives.js";
import * as sframe from "../../../node/web/page/client/encryption/sframe.js";
import { Keyring } from "../../../node/web/page/client/encryption/keyring.js";
import { Receiver, Sender } from "../../../node/web/page/client/encryption/streams.js";
import { agreeWithGo, endpointOf } from "../acts/encryption/peer.mjs";
import { file } from "../lib/site.mjs";
import { generator, hex } from "./keyworld.mjs";

/** test-vectors.json of the IETF's SFrame working group. */
const VECTORS = process.env.SFRAME_VECTORS ?? file("../../../shared/reference/sframe-vectors.json");
const MARKER = concat("a marker that must not leave the page in the clear");

const bytesOf = (text) => new Uint8Array(Buffer.from(text, "hex"));

test("HPKE with X25519 agrees with Go's crypto/hpke", async () => {
  const endpoint = endpointOf(hpke, await classicalKem());
  await agreeWithGo(async (method, ...args) => endpoint[method](...args));
});

test("SFrame agrees with the vectors of RFC 9605", { skip: !existsSync(VECTORS) && "set SFRAME_VECTORS" }, async () => {
  const vectors = JSON.parse(readFileSync(VECTORS, "utf8"));
  assert.ok(vectors.header.length > 200);
  for (const { kid: keyID, ctr: counter, encoded } of vectors.header) {
    const fits = Number.isSafeInteger(keyID) && Number.isSafeInteger(counter);
    assert.deepEqual(sframe.readHeader(bytesOf(encoded)), fits ? { keyID, counter, size: encoded.length / 2 } : null);
    if (fits) assert.equal(hex(sframe.writeHeader(keyID, counter)), encoded);
  }
  const { kid, ctr, base_key: baseKey, metadata, pt, ct } = vectors.sframe.find((vector) => vector.cipher_suite === 5);
  const key = await sframe.deriveKey(bytesOf(baseKey), kid), frame = bytesOf(ct);
  assert.equal(hex(await sframe.encrypt(key, ctr, bytesOf(pt), bytesOf(metadata))), ct);
  assert.equal(hex(await sframe.decrypt(key, sframe.readHeader(frame), frame, bytesOf(metadata))), pt);
});

test("a wrap opens only for its recipient, channel and epoch, and a signature only for its data", async () => {
  const generate = async () => generatePrimitives([await classicalKem()]);
  const [holder, member, other] = await Promise.all([generate(), generate(), generate()]);
  const info = concat("info"), key = holder.random(32);
  const { encapsulation, channel } = await holder.encapsulate(CLASSICAL, member.publicKeys.get(CLASSICAL), info);
  const wrap = await channel.wrap(7, key);
  const unwrap = async (keys, context, epoch) =>
    (await keys.decapsulate(CLASSICAL, encapsulation, context)).unwrap(epoch, wrap);
  assert.deepEqual(await unwrap(member, info, 7), key);
  for (const wrong of [[other, info, 7], [member, EMPTY, 7], [member, info, 8]]) await assert.rejects(unwrap(...wrong));
  await assert.rejects(holder.encapsulate(CLASSICAL, new Uint8Array(32), info)); // a point of small order
  const signature = await holder.sign(info), verify = (keys, data) => member.verify(keys.signer, signature, data);
  const verdicts = await Promise.all([verify(holder, info), verify(other, info), verify(holder, key)]);
  assert.deepEqual(verdicts, [true, false, false]);
});

/** Returns a stream from a to b in virtual time, in which a wait for a key takes 100 ms. */
function connect() {
  const line = { now: 1000, requests: [], onWait() {} }, ciphers = [new Cipher(), new Cipher()], removed = new Set();
  ciphers[0].keyring = new Keyring(({ identity }) => !removed.has(identity));
  line.remove = (identity) => {
    removed.add(identity);
    ciphers[0].keyring.review(line.now);
  };
  const keysOf = (cipher) => ({
    cipher, now: () => line.now,
    async changed() {
      line.now += 100;
      line.onWait();
    },
  });
  line.grant = (position, number, identities = ["a", "b"]) => {
    const { keyring } = ciphers[position], members = identities.map((identity) => ({ identity, name: identity }));
    const grant = { term: EMPTY, number, tag: number, key: new Uint8Array(32).fill(number), members, position };
    const epoch = keyring.add(grant, line.now);
    keyring.confirm(epoch, line.now + 30_000);
    keyring.schedule(epoch, new Set(), false, line.now);
  };
  for (const position of [0, 1]) line.grant(position, 1, ["a", "b", "c"]);
  const sender = new Sender(keysOf(ciphers[0]), () => line.requests.push("sender"));
  const receiver = new Receiver(keysOf(ciphers[1]), () => line.requests.push("receiver"));
  receiver.owner = { identity: "a", name: "a" };
  return Object.assign(line, { sender, receiver });
}

const video = (data, mimeType = "video/vp8", keyframe = false) => ({ data, mimeType, keyframe });
const opus = (data) => ({ data, mimeType: "audio/opus" });

test("each video codec leaves only its header in the clear, and every byte is authenticated", async () => {
  const { sender, receiver } = connect(), large = concat(...Array(400).fill(MARKER));
  const cases = [["vp8", true, 10], ["vp8", false, 1], ["vp9", true, 0], ["av1", true, 0], ["av1", false, 0]];
  for (const [mimeType, keyframe, clear] of cases) {
    const seal = (data) => sender.video(video(data, `video/${mimeType}`, keyframe)), sealed = await seal(MARKER);
    assert.equal([...MARKER].findIndex((byte, i) => sealed[i] !== byte), clear);
    assert.ok(!Buffer.from(sealed).includes(MARKER.subarray(12, 20)));
    assert.deepEqual(await receiver.video(video(await seal(large))), large);
    for (let i = mimeType === "av1" ? 5 : 0; i < sealed.length; i++) { // AV1's wrapper is discarded
      assert.equal(await receiver.video(video(sealed.with(i, sealed[i] ^ 1))), null, `${mimeType}, byte ${i}`);
    }
    assert.deepEqual(await receiver.video(video(sealed)), MARKER);
  }
});

test("other codecs, clear frames, noise, replayed audio and another's video are dropped", async () => {
  const { sender, receiver } = connect(), random = generator(1);
  for (const mimeType of ["video/h264", "audio/pcmu", "constructor", ""]) {
    assert.equal(await sender.video(video(MARKER, mimeType)), null);
    assert.equal(await sender.audio({ data: MARKER, mimeType }), null);
  }
  const audio = opus(await sender.audio(opus(MARKER)));
  assert.equal(await receiver.video(video(concat(audio.data, [0]))), null);
  assert.deepEqual([await receiver.audio(audio), await receiver.audio(audio)], [MARKER, null]);
  receiver.owner = { identity: "a", name: "c" };
  assert.equal(await receiver.video(video(await sender.video(video(MARKER)))), null);
  for (let i = 0; i < 3000; i++) {
    const data = Uint8Array.from({ length: 1 + random() * 40 }, () => (random() < 0.3 ? random() * 4 : random() * 256));
    const red = { data, mimeType: "audio/red" };
    const results = [receiver.video(video(data)), receiver.audio(opus(data)), receiver.audio(red)];
    assert.deepEqual(await Promise.all(results), [null, null, null]);
  }
});

test("RED keeps its headers, so a node can take the primary block, and a lost packet is recovered", async () => {
  const { sender, receiver } = connect();
  const block = (n, offset) => ({ payloadType: 111, offset, data: concat(MARKER, [n]) });
  const packets = [];
  for (let n = 0; n < 4; n++) {
    const data = writeRED([block(n - 1, 960), block(n, 0)]), timestamp = (960 * (n - 2)) >>> 0;
    packets.push(await sender.audio({ data, mimeType: "audio/red", timestamp }));
    assert.ok(!Buffer.from(packets[n]).includes(MARKER.subarray(0, 8)));
  }
  const receive = async (n) => readRED(await receiver.audio({ data: packets[n], mimeType: "audio/red" }));
  assert.deepEqual(await receiver.audio(opus(readRED(packets[0]).at(-1).data)), block(0).data);
  assert.deepEqual(await receive(1), [block(1, 0)]);
  assert.deepEqual(await receive(3), [block(2, 960), block(3, 0)]);
});

test("after a removal, frames wait briefly for the new key, and are otherwise dropped", async () => {
  const line = connect(), { sender, receiver } = line;
  await sender.video(video(MARKER));
  line.remove("c");
  line.onWait = () => line.grant(0, 2);
  const sealed = await sender.video(video(MARKER));
  line.onWait = () => line.grant(1, 2);
  assert.deepEqual([await receiver.video(video(sealed)), line.requests], [MARKER, []]);

  line.onWait = () => {};
  line.remove("b");
  assert.deepEqual([await sender.video(video(MARKER)), await sender.audio(opus(MARKER))], [null, null]);
  line.grant(0, 3, ["a"]);
  assert.equal(await receiver.video(video(await sender.video(video(MARKER)))), null);
  receiver.recovery.tick(line.now + 1000);
  assert.deepEqual(line.requests, ["sender", "receiver"]);
});

test("a frame that is being encrypted when a removal arrives is not sent", async () => {
  const { sender, remove } = connect(), sealing = sender.audio(opus(MARKER));
  remove("c");
  assert.equal(await sealing, null);
});
