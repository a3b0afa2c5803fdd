// The page's protobuf codec against Go's. proto/jscodec/vectors_test.go writes the vectors and describes them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import * as messages from "../client/messages.js";

const toHex = (bytes) => Buffer.from(bytes).toString("hex");
/** The bytes are in the middle of their buffer, as a caller may pass them. */
const fromHex = (hex) => Uint8Array.from(Buffer.from(`ff${hex}ff`, "hex")).subarray(1, -1);
const reviveBytes = (_, value) => (value?.$bytes === undefined ? value : fromHex(value.$bytes));
const vectors = readFileSync(new URL("testdata/protobuf.jsonl", import.meta.url), "utf8").trim().split("\n")
  .map((line) => JSON.parse(line, reviveBytes));

test("the codec decodes what Go encodes", () => {
  for (const { name, root, input, decoded } of vectors.filter((vector) => vector.decoded)) {
    assert.deepEqual({ [name]: messages[`decode${root}`](fromHex(input)) }, { [name]: decoded });
  }
});

test("the codec encodes the same bytes as Go", () => {
  for (const { name, root, input, decoded, encoded = input } of vectors.filter((vector) => vector.decoded)) {
    assert.deepEqual({ [name]: toHex(messages[`encode${root}`](decoded)) }, { [name]: encoded });
  }
});

test("the codec refuses the same malformed and truncated input as Go", () => {
  for (const { name, root, input, decoded, prefixes } of vectors) {
    const bytes = fromHex(input);
    for (let size = 0; size <= bytes.length; size++) {
      const decode = () => messages[`decode${root}`](bytes.subarray(0, size));
      const valid = size === bytes.length ? decoded : prefixes.includes(size);
      if (valid) decode();
      else assert.throws(decode, /protobuf/, `${name}, ${size} bytes`);
    }
  }
});

test("decoded messages share no lists, maps or input bytes", () => {
  const bytes = messages.encodeData({ streamHeader: { inlineContent: Uint8Array.of(1) } });
  const first = messages.decodeData(bytes), second = messages.decodeData(bytes);
  bytes.fill(0);
  first.destinationIdentities.push("ann");
  first.streamHeader.attributes.key = "value";
  const { destinationIdentities, streamHeader: { attributes, inlineContent } } = second;
  assert.deepEqual([destinationIdentities, attributes, inlineContent], [[], {}, Uint8Array.of(1)]);
});

test("encoding truncates fractions, skips absent fields and refuses misspelt ones", () => {
  const encode = (trackSetting) => toHex(messages.encodeRequest({ trackSetting }));
  assert.equal(encode({ width: 320.75, height: undefined, fps: null }), encode({ width: 320 }));
  assert.throws(() => encode({ widht: 320 }), /unknown protobuf field widht/);
});
