// The chat's files, from the composer through a store in memory to the saved file.
import assert from "node:assert/strict";
import { File } from "node:buffer";
import { test } from "node:test";
import { cleanName, readAttachment } from "../client/attachment.js";
import { isSmallImage } from "../browser/imagefile.js";
import { download, upload } from "../client/filetransfer.js";
import { Pacer } from "../client/pacer.js";
import { t } from "../i18n.js";
import { receiveMessage, removeMessage } from "../state/chat.js";
import { ChatFiles } from "../state/chatfiles.js";
import { attachFile, cancelUpload, chooseRecipient, draftOf, editDraft, sendDraft } from "../state/composer.js";
import { openPanel } from "../state/panels.js";
import { requestFile, startUpload } from "../state/transfers.js";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

const TEXT = "the marker of the file ".repeat(3000);

function png(width, height) {
  const header = Buffer.from("89504e470d0a1a0a0000000d494844520000000000000000", "hex");
  header.writeUInt32BE(width, 16);
  header.writeUInt32BE(height, 20);
  return new File([header], "image.png");
}

class Store {
  sizeLimit = 100_000;
  files = new Map();
  /** Runs before each chunk. */
  before = () => {};
  isTransient = () => false;

  async create(size) {
    const id = `file-${size}`;
    this.files.set(id, Buffer.alloc(size));
    return id;
  }

  async write(id, offset, bytes) {
    await this.before(offset);
    this.files.get(id).set(bytes, offset);
    return 0;
  }

  async read(id, offset, length) {
    await this.before(offset);
    return { bytes: Uint8Array.from(this.files.get(id).subarray(offset, offset + length)).buffer, took: 0 };
  }

  async remove(id) { this.files.delete(id); }
}

function user(store) {
  const call = new TestCall(), saved = [];
  call.files = new ChatFiles(call, store, (file) => saved.push(file));
  const running = () => [...call.state.chat.transfers.values()].some(({ status }) => status === "running");
  const idle = () => new Promise((resolve) => (running() ? call.subscribe(() => running() || resolve()) : resolve()))
    .then(() => new Promise(setImmediate));
  function send(file) {
    call.update(attachFile, file);
    call.update(sendDraft, "1");
  }
  return { call, saved, idle, send };
}

/** Returns a reader who has the message with a file. */
async function shared(store, file) {
  const sender = user(store), reader = user(store);
  sender.send(file);
  await sender.idle();
  const { attributes } = sender.call.take("deliver")[0].packets[0].streamHeader;
  reader.call.update(receiveMessage, { id: "1", from: "ada", text: file.name, file: attributes["maille.file"] });
  const request = () => reader.call.update(requestFile, "ada/1", reader.call.state.chat.messages[0].file);
  return { ...reader, request };
}

test("a requested file arrives whole, as a type that no browser renders, and is stored encrypted", async () => {
  const store = new Store(), { call, saved, idle, request } = await shared(store, new File([TEXT], "page.html"));
  call.update(openPanel, "chat");
  assert.equal(call.state.chat.transfers.size, 0);
  request();
  await idle();
  const [{ name, content }, ...more] = saved;
  assert.deepEqual([name, content.type, await content.text(), more],
    ["page.html", "application/octet-stream", TEXT, []]);
  assert(![...store.files.values()][0].includes("marker"));
  assert.equal(call.state.chat.transfers.size, 0, "the file stays in memory");
});

test("a file that a node has changed is not saved", async () => {
  const store = new Store(), { call, saved, idle, request } = await shared(store, new File([TEXT], "a.pdf"));
  [...store.files.values()][0][5000] ^= 1;
  request();
  await idle();
  assert.deepEqual([saved, call.notices], [[], [`a.pdf: ${t("fileDamaged")}`]]);
});

test("an image is fetched once the chat is open, and dropped with its message", async () => {
  const { call, saved, idle } = await shared(new Store(), png(800, 600));
  assert.equal(call.state.chat.transfers.size, 0);
  call.update(openPanel, "chat");
  await idle();
  assert.deepEqual([call.state.chat.transfers.get("ada/1").content.size, saved], [24, []]);
  call.update(removeMessage, { id: "1", from: "ada" });
  assert.equal(call.state.chat.transfers.size, 0);
});

test("an upload that is cancelled or left in another room sends nothing, and leaves nothing", async () => {
  for (const [interrupt, draft, kept] of [
    [(call) => call.update(cancelUpload, "me/1"), "The budget", []],
    [(call) => call.join(info("me", { sid: "PA_2" }), ["bob"], { name: "group" }), "", ["failed"]],
  ]) {
    const store = new Store(), { call, idle, send } = user(store);
    store.before = (offset) => offset > 0 && interrupt(call);
    call.update(editDraft, "The budget");
    send(new File([TEXT], "a.pdf"));
    await idle();
    const deliveries = call.state.chat.messages.map(({ delivery }) => delivery);
    assert.deepEqual([call.take("deliver"), deliveries, store.files.size, draftOf(call.state).text], [[], kept, 0, draft]);
  }
});

test("a failed upload says why, and its retry goes to the readers that it was written for", async () => {
  const store = new Store(), { call, idle, send } = user(store), file = new File([TEXT], "a.pdf");
  store.before = () => Promise.reject({ kind: "error_unreachable" });
  call.update(chooseRecipient, { identity: "ada", name: "ada" });
  send(file);
  await idle();
  assert.deepEqual([call.take("deliver"), call.notices], [[], [`a.pdf: ${t("error_unreachable")}`]]);
  store.before = () => {};
  call.update(chooseRecipient, "everyone");
  call.update(startUpload, "me/1", file);
  await idle();
  assert.deepEqual(call.take("deliver")[0].packets[0].destinationIdentities, ["ada"]);
});

test("an upload's text and key stay with the readers that it was written for", async () => {
  const store = new Store(), { call, idle, send } = user(store), cohost = { attributes: { "maille.role": "cohost" } };
  const file = new File([TEXT], "a.pdf");
  for (const identity of ["ada", "bob"]) call.change(identity, cohost);
  call.update(chooseRecipient, "hosts");
  call.update(editDraft, "secret");
  send(file);
  call.update(chooseRecipient, "everyone");
  call.update(cancelUpload, "me/1");
  assert.equal(draftOf(call.state).text, "");

  call.update(chooseRecipient, "hosts");
  call.update(attachFile, file);
  call.update(sendDraft, "2");
  call.change("bob", {});
  for (let i = 0; i < 600; i++) call.update(receiveMessage, { id: String(i), from: "bob", text: "flood" });
  await idle();
  assert.deepEqual(call.take("deliver").map(({ packets }) => packets[0].destinationIdentities), [["ada"]]);
});

test("repeating an image's description causes no further downloads", async () => {
  const { call } = await shared(new Store(), png(800, 600)), started = new Set();
  const file = JSON.stringify(call.state.chat.messages[0].file);
  call.subscribe(({ chat }) => chat.transfers.forEach((_, key) => started.add(key)));
  call.update(openPanel, "chat");
  for (let i = 0; i < 50; i++) call.update(receiveMessage, { id: String(i), from: "bob", text: "again", file });
  assert.equal(started.size, 3);
});

test("a file is refused with the limit, or because the operator allows none", () => {
  for (const [sizeLimit, notice] of [[50_000, "a.pdf is too large. The limit is 50 kB."], [0, t("filesOff")]]) {
    const { call } = user(Object.assign(new Store(), { sizeLimit }));
    call.update(attachFile, new File([TEXT], "a.pdf"));
    assert.deepEqual([call.state.chat.attachment, call.notices], [null, [notice]]);
  }
});

test("only a bitmap of a moderate size has a preview, whatever its name", async () => {
  const jpeg = (size) => new Blob([Buffer.from(`ffd8ffe1000600000000ffc2001108${size}03${"00".repeat(9)}`, "hex")]);
  const svg = new File(['<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>'],
    "a.png", { type: "image/png" });
  const files = [png(4000, 3000), jpeg("0bb80fa0"), png(8000, 8000), jpeg("ffffffff"), svg, new Blob([])];
  assert.deepEqual(await Promise.all(files.map(isSmallImage)), [true, true, false, false, false, false]);
});

test("a description is checked, and a name cannot hide its extension", () => {
  const valid = { id: "a", name: "a.pdf", size: 1, key: "0".repeat(64), digest: "0".repeat(64), image: false };
  assert.deepEqual(readAttachment(JSON.stringify(valid)), valid);
  for (const change of [{ id: "../end" }, { id: ["a"] }, { size: 1e9 }, { size: -1 }, { name: 1 }, { key: "" }]) {
    assert.equal(readAttachment(JSON.stringify({ ...valid, ...change })), undefined);
  }
  assert.deepEqual(["null", "{"].map(readAttachment), [undefined, undefined]);
  assert.deepEqual(["a\u202efdp.exe", "../x", `a.pdf${" ".repeat(99)}.exe`].map(cleanName),
    ["a_fdp.exe", ".._x", "a.pdf .exe"]);
  assert.match(cleanName(`${"é".repeat(300)}.exe`), /^é{92}\.exe$/);
});

test("a paced transfer queues little on a slow link, and still uses a fast one on a busy computer", () => {
  const links = [[1e6, 40, 0.35], [1e6, 200, 0.1], [20e6, 40, 0.2], [100e6, 10, 0.3]];
  for (const [bitsPerSecond, rtt, minimumShare] of links) {
    const random = seeded(rtt), pacer = new Pacer(), rate = bitsPerSecond / 8000;
    let sent = 0, elapsed = 0;
    for (let i = 0; i < 2000; i++) {
      const { size } = pacer, duration = rtt + size / rate + (random.below(4) ? 0 : random.below(60));
      assert(i < 100 || size / rate <= 80, `${size} bytes at ${bitsPerSecond} bit/s`);
      pacer.record(size, duration);
      sent += size;
      elapsed += duration;
    }
    assert(sent / elapsed >= minimumShare * rate, `${sent / elapsed / rate} of ${bitsPerSecond} bit/s`);
  }
});

test("the time that a node takes to fetch a file from another does not count as a queue on the line", async (t) => {
  let now = 0, requests = 0;
  t.mock.method(performance, "now", () => now);
  async function read(_id, _offset, length) {
    const took = length / 1000;
    now += 40 + length / 12_500 + took; // 100 Mbit/s, and 8 between the nodes
    requests++;
    return { bytes: new ArrayBuffer(length), took };
  }
  const job = { store: { read }, signal: new AbortController().signal, progress() {} };
  await assert.rejects(download({ size: 20e6 }, job), { kind: "fileDamaged" });
  assert(requests < 80, `${requests} requests`);
});

test("an upload repeats the chunk that its node may have lost", async () => {
  const store = new Store(), job = { store, signal: new AbortController().signal, progress() {} };
  let last = 0, failed = false;
  store.isTransient = () => true;
  store.before = (offset) => {
    if (offset > 10_000 && !failed) {
      failed = true;
      for (const content of store.files.values()) content.fill(0, last);
      throw new Error("the node has failed");
    }
    last = offset;
  };
  const attachment = await upload(new File([TEXT], "plans.txt"), false, job);
  assert(failed);
  assert.equal(await (await download(attachment, job)).text(), TEXT);
});
