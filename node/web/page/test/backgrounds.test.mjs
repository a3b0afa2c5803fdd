// Camera backgrounds: the checks of an image file, and what the filter draws while images load or fail.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { FILE_SIZE_LIMIT, ImageError, checkImage } from "../browser/imagefile.js";
import { Backgrounds } from "../media/effects/backgrounds.js";
import { cropToCover, keptSize } from "../media/effects/imagefit.js";
import { SCENES } from "../media/effects/scenes.js";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";
import { fakeMemory } from "../../../meet/page/test/meetcall.mjs";

const bytes = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part, "latin1")));
const bigEndian = (n, length) => Array.from({ length }, (_, i) => Math.floor(n / 256 ** (length - 1 - i)) % 256);
const littleEndian = (n, length) => bigEndian(n, length).reverse();
const segment = (marker, data) => bytes([0xff, marker], bigEndian(data.length + 2, 2), data);
const frame = (marker, w, h) => segment(marker, bytes([8], bigEndian(h, 2), bigEndian(w, 2), [1, 1, 0x11, 0]));
const webp = (chunk, ...data) => bytes("RIFF\0\0\0\0WEBP", chunk, "\0\0\0\0", ...data);

const HEADERS = {
  jpeg: (w, h) => bytes("\xff\xd8", frame(0xc0, w, h)),
  "progressive JPEG with a thumbnail, a Huffman table and fill bytes": (w, h) => bytes("\xff\xd8",
    segment(0xe1, bytes("Exif\0\0\xff\xd8", frame(0xc0, 160, 120))), frame(0xc4, 1, 1), "\0\xff", frame(0xc2, w, h)),
  png: (w, h) => bytes("\x89PNG\r\n\x1a\n\0\0\0\rIHDR", bigEndian(w, 4), bigEndian(h, 4)),
  "lossy WebP": (w, h) => webp("VP8 ", "\0\0\0\x9d\x01\x2a", littleEndian(w, 2), littleEndian(h, 2)),
  "lossless WebP": (w, h) => webp("VP8L", "\x2f", littleEndian(w - 1 + (h - 1) * 2 ** 14 + 2 ** 28, 4)),
  "extended WebP": (w, h) => webp("VP8X", "\x10\0\0\0", littleEndian(w - 1, 3), littleEndian(h - 1, 3)),
};

const verdict = (data) => checkImage(new Blob([data])).catch((err) => err.kind);

test("an image's size is read from its header, and limited", async () => {
  for (const [name, header] of Object.entries(HEADERS)) {
    assert.deepEqual(await verdict(header(9248, 6936)), { width: 9248, height: 6936 }, name);
    assert.equal(await verdict(header(9000, 9000)), "imageTooManyPixels", name);
    assert.equal(await verdict(header(640, 360).subarray(0, -5)), "imageDamaged", name);
  }
  assert.equal(await verdict(HEADERS.png(100_000, 1)), "imageTooManyPixels");
  assert.equal(await verdict(HEADERS.jpeg(640, 0)), "imageDamaged");
  await assert.rejects(checkImage({ size: FILE_SIZE_LIMIT + 1, arrayBuffer: assert.fail }), { kind: "imageTooLarge" });
});

test("other formats are refused", async () => {
  const svg = '<svg xmlns="http://www.w3.org/2000/svg"/>';
  for (const data of ["", svg, "\0\0\0\x18ftypheic", "GIF89a", "RIFF0000WAVE"]) {
    assert.equal(await verdict(bytes(data)), "imageFormat", data);
  }
});

test("a corrupted header is accepted within the limits, or refused with a text", async () => {
  const random = seeded(1);
  for (let i = 0; i < 600; i++) {
    const data = random.pick(Object.values(HEADERS))(1920, 1080);
    data[random.below(data.length)] = random.below(256);
    const result = await verdict(data);
    assert.ok(result.width * result.height <= 65e6 || strings.en[result], data.toString("hex"));
  }
});

test("an image covers a frame in either orientation, and is only scaled down", () => {
  const image = { width: 1600, height: 900 };
  assert.deepEqual(cropToCover(image, { width: 640, height: 360 }), [0, 0, 1600, 900]);
  assert.deepEqual(cropToCover(image, { width: 300, height: 600 }), [575, 0, 450, 900]);
  assert.deepEqual(cropToCover({ width: 900, height: 1600 }, { width: 600, height: 300 }), [0, 575, 900, 450]);
  assert.deepEqual([image, { width: 6000, height: 8000 }].map(keptSize), [image, { width: 1479, height: 1973 }]);
});

test("each scene has a name", () => {
  for (const id of SCENES.keys()) assert.ok(strings.en[`background_${id}`], id);
});

const HALL = "/m/backgrounds/0";

/** Images are strings. A download lasts until the test settles it. */
function start(t, { memory = fakeMemory(), disk = { own: null } } = {}) {
  t.mock.method(console, "info", () => {});
  const downloads = [], source = {
    plain: () => "plain", scene: (id) => id,
    download: () => new Promise((resolve, reject) => { downloads.push({ resolve, reject }); }),
    decode: async (file) => (file === "svg" ? Promise.reject(new ImageError("imageFormat")) : file),
    readOwn: async () => disk.own,
    writeOwn: async (image) => { disk.own = image; },
    deleteOwn: async () => { disk.own = null; },
  };
  const backgrounds = new Backgrounds(source, memory);
  backgrounds.onFallback = t.mock.fn();
  backgrounds.offer([{ url: HALL, name: "Town hall" }]);
  backgrounds.start();
  /** Returns the choice, the image and the number of notices. */
  async function shown() {
    await setImmediate();
    return [backgrounds.state.chosen, backgrounds.state.image, backgrounds.onFallback.mock.callCount()];
  }
  return { backgrounds, memory, disk, source, downloads, shown };
}

test("without a stored choice, as after release v1.3.0, the filter blurs", async (t) => {
  assert.deepEqual(await start(t).shown(), ["blur", null, 0]);
});

test("an image hides the room while it loads, and a slow one does not replace a later choice", async (t) => {
  const { backgrounds, downloads, shown } = start(t);
  backgrounds.choose(HALL);
  assert.deepEqual(await shown(), [HALL, "plain", 0]);
  backgrounds.choose("hills");
  downloads[0].resolve("hall");
  assert.deepEqual(await shown(), ["hills", "hills", 0]);
  backgrounds.choose(HALL);
  assert.deepEqual(await shown(), [HALL, "hills", 0]);
});

test("blur replaces an image that fails, and the next visit retries it", async (t) => {
  const first = start(t);
  first.backgrounds.choose(HALL);
  first.downloads[0].reject(new Error("HTTP 502"));
  assert.deepEqual(await first.shown(), ["blur", null, 1]);
  const second = start(t, first);
  second.downloads[0].resolve("hall");
  assert.deepEqual(await second.shown(), [HALL, "hall", 0]);
});

test("an image that is gone is reported once, and never requested", async (t) => {
  for (const id of ["own", "/m/backgrounds/7"]) {
    const memory = fakeMemory();
    memory.set("background", id);
    assert.deepEqual(await start(t, { memory }).shown(), ["blur", null, 1]);
    assert.deepEqual(await start(t, { memory }).shown(), ["blur", null, 0]);
  }
});

test("the user's image is kept until they remove it, and a refused file changes nothing", async (t) => {
  const first = start(t);
  assert.deepEqual([await first.backgrounds.addOwn("cat"), await first.backgrounds.addOwn("svg")], [true, false]);
  assert.deepEqual([await first.shown(), first.backgrounds.state.problem], [["own", "cat", 0], "imageFormat"]);
  const second = start(t, first);
  assert.deepEqual(await second.shown(), ["own", "cat", 0]);
  second.backgrounds.removeOwn();
  assert.deepEqual([await second.shown(), second.disk.own], [["blur", null, 0], null]);
});

test("without storage, the user's image lasts for the visit, and they are told", async (t) => {
  const { backgrounds, source, shown } = start(t);
  source.readOwn = source.writeOwn = () => Promise.reject(new Error("blocked"));
  await backgrounds.addOwn("cat");
  assert.deepEqual([await shown(), backgrounds.state.problem], [["own", "cat", 0], "imageNotStored"]);
});
