// The page's extensions of the protocol on the wire.
import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeRequest, encodeRequest } from "../client/messages.js";
import { query, Socket } from "../client/socket.js";
import { fakeBrowser } from "./fakebrowser.mjs";

const ALL = { sharedAudio: true, fullRoster: true, dataReceipts: true, recordsChat: true };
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
  test(`after a ${first}, the socket has the node's features, and exchanges their messages`, async (t) => {
    const { socket, node, received, expectSent } = await connect(t, { [first]: { serverInfo: { pageFeatures: ALL } } });
    assert.equal(query("token").get("page_messages"), "1");
    assert.deepEqual(socket.features, ALL);
    for (const request of REQUESTS) socket.send(request);
    expectSent(REQUESTS);
    node.say({ dataReceipt: { sequence: 7 } });
    assert.deepEqual(received, [{ dataReceipt: { sequence: 7 } }]);
  });
}
