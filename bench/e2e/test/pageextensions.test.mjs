// The page's extensions of the protocol on the wire, with nodes of this release and of v1.3.0.
import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeRequest, encodeRequest, Outcome } from "../../../node/web/page/client/messages.js";
import { query, Socket } from "../../../node/web/page/client/socket.js";
import { fakeBrowser } from "./fakebrowser.mjs";

const ALL = { sharedAudio: true, fullRoster: true, dataReceipts: true, recordsChat: true };
const NONE = { sharedAudio: false, fullRoster: false, dataReceipts: false, recordsChat: false };
const REQUESTS = [
  { sharedAudio: { enabled: true } },
  { fullRoster: {} },
  { undecodableVideo: { trackSid: "TR_1" } },
  { syncState: { sharedAudio: true, subscription: { trackSids: ["TR_1"], subscribe: true } } },
  { syncState: { sharedAudio: false, subscription: { trackSids: ["TR_1"], subscribe: true } } },
];

/** Opens a socket whose node starts with the given message. */
async function connect(t, first) {
  const browser = fakeBrowser(t), received = [], on = { message: (message) => received.push(message) };
  browser.answers.push(first);
  const socket = await Socket.open("http://paris", query("token"), on, new AbortController().signal);
  const send = t.mock.method(browser.socket, "send");
  const expectSent = (requests) => assert.deepEqual(
    send.mock.calls.map((call) => decodeRequest(call.arguments[0])), requests.map(encodeRequest).map(decodeRequest));
  return { socket, node: browser.socket, received, expectSent };
}

for (const first of ["join", "reconnect"]) {
  test(`after a ${first} with features, the socket translates nothing`, async (t) => {
    const { socket, node, received, expectSent } = await connect(t, { [first]: { serverInfo: { pageFeatures: ALL } } });
    assert.equal(query("token").get("page_messages"), "1");
    assert.deepEqual(socket.features, ALL);
    for (const request of REQUESTS) socket.send(request);
    expectSent(REQUESTS);
    node.say({ dataReceipt: { sequence: 7 } });
    assert.deepEqual(received, [{ dataReceipt: { sequence: 7 } }]);
  });

  test(`after a ${first} of v1.3.0, the socket translates both directions`, async (t) => {
    const serverInfo = { debugInfo: "TR_shared_audio TR_full_roster" };
    const { socket, node, received, expectSent } = await connect(t, { [first]: { serverInfo } });
    for (const request of REQUESTS) socket.send(request);
    expectSent([
      { subscription: { trackSids: ["TR_shared_audio"], subscribe: true } },
      { subscription: { trackSids: ["TR_full_roster"], subscribe: true } },
      { subscription: { trackSids: ["TR_undecodable:TR_1"], subscribe: false } },
      { syncState: { subscription: { trackSids: ["TR_shared_audio", "TR_1"], subscribe: true } } },
      REQUESTS.at(-1),
    ]);
    node.say({ requestResponse: { message: "chat" } });
    node.say({ requestResponse: { message: "data", requestId: 7 } });
    assert.deepEqual(received, [{ dataReceipt: { sequence: 7 } }]);
    assert.deepEqual(socket.features, ALL);
  });
}

test("an older node has only the features that it announces", async (t) => {
  const { socket, node, received } = await connect(t, { join: { serverInfo: { debugInfo: "TR_shared_audio" } } });
  node.say({ requestResponse: { reason: Outcome.NOT_ALLOWED, message: "chat" } });
  assert.equal(received[0].requestResponse.reason, Outcome.NOT_ALLOWED);
  assert.deepEqual(socket.features, { ...NONE, sharedAudio: true });
});
