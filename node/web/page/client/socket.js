// The signalling WebSocket: opens it, finds the reason of a failure, and detects a lost connection by pings.
import { encodeRequest, decodeResponse } from "./messages.js";
import { PingTimeout } from "./pingtimeout.js";

const OPEN_TIMEOUT = 12000, FIRST_TIMEOUT = 5000;
// In ms beyond a handshake's time. A prepared socket may have died unnoticed, as when the network has changed.
const ACKNOWLEDGE_TIMEOUT = 500;
const PROTOCOL = 16; // the signal protocol version the page speaks

// Refused is a failed join. Its kind selects the text to show, and text is the one of the node.
export class Refused extends Error {
  constructor(kind, text = "") {
    super(`${kind} ${text}`);
    this.kind = kind;
    this.text = text;
  }
}

// query returns the parameters of /rtc (LiveKit signalling, version 0).
export function query(token, region, resume) {
  const q = new URLSearchParams({
    access_token: token, auto_subscribe: "0", adaptive_stream: "1", protocol: String(PROTOCOL), version: "1.2.0", other_sdks: "maille-page",
    page_messages: "1", // for a media node of v1.4.0
  });
  // Nodes move a session to another node only for clients that accept a new DTLS certificate. Others have to rejoin.
  if (/Chrome\//.test(navigator.userAgent)) q.set("sdk", "js");
  if (region) q.set("region", region);
  if (resume) {
    q.set("reconnect", "1");
    q.set("sid", resume);
  }
  return q;
}

export class Socket {
  // open resolves with a socket whose first message has arrived, at socket.first; all
  // messages after it go to on.message, and on.close is called once when it ends. signal abandons the attempt.
  // head.prepared is a socket from the lobby to try first, and head.request the promise of a request to send early.
  static async open(base, q, on, signal, head = {}) {
    const url = new URL("/rtc", base), { prepared, request } = head;
    const ws = new URL(url);
    ws.protocol = url.protocol.replace("http", "ws");
    ws.search = q;
    const socket = new Socket(prepared?.ws ?? new WebSocket(ws), on);
    signal.onabort = () => socket.end();
    if (prepared) {
      prepared.ws.send(String(q));
      setTimeout(() => socket.acknowledged || socket.end(), ACKNOWLEDGE_TIMEOUT + prepared.setupTime);
    }
    (prepared ? Promise.resolve() : socket.ready).then(() => request).then((early) => early && socket.send(early), () => {});
    try {
      await socket.ready;
      return socket;
    } catch (err) {
      socket.close();
      if (prepared && !socket.acknowledged && !signal.aborted) return Socket.open(base, q, on, signal, { request });
      throw err instanceof Refused ? err : signal.aborted ? new Refused("unreachable") : await why(url, q);
    }
  }

  constructor(ws, on) {
    this.ws = ws;
    this.on = on;
    this.rtt = 0;
    this.pingedAt = 0; // when the first ping since the last message was sent
    this.heard = performance.now();
    ws.binaryType = "arraybuffer";
    this.ready = new Promise((resolve, reject) => {
      let timer = setTimeout(() => reject(new Error("timeout")), OPEN_TIMEOUT);
      ws.onopen = () => {
        clearTimeout(timer);
        timer = setTimeout(() => reject(new Refused("silent")), FIRST_TIMEOUT);
      };
      this.settle = (first) => {
        clearTimeout(timer);
        if (first) resolve(this.first = first);
        else reject(new Error("closed"));
      };
    });
    ws.onmessage = (event) => this.receive(event.data);
    ws.onclose = () => this.end();
  }

  receive(data) {
    this.acknowledged = true;
    if (typeof data === "string") return; // only the join of a prepared socket is answered with text
    this.heard = performance.now();
    this.pingedAt = 0;
    let message;
    try {
      message = decodeResponse(new Uint8Array(data));
    } catch (err) {
      console.warn("signalling message not understood", err);
      return;
    }
    if (message.pongResp) this.rtt = Math.max(0, Date.now() - message.pongResp.lastPingTimestamp);
    if (!this.first) {
      this.settle(message);
      return;
    }
    this.on.message(message);
  }

  // keepAlive starts the pings, with the interval and timeout from the JoinResponse in seconds.
  keepAlive(interval, timeout) {
    clearInterval(this.pinger);
    if (!interval) return;
    this.ping();
    const silence = new PingTimeout(interval * 1000, timeout * 1000, performance.now());
    this.pinger = setInterval(() => {
      if (silence.expired(this.heard, performance.now())) {
        this.end();
        return;
      }
      this.ping();
    }, interval * 1000);
  }

  ping() {
    this.pingedAt ||= performance.now();
    this.send({ pingReq: { timestamp: Date.now(), rtt: Math.round(this.rtt) } });
  }

  /** @returns {import("./messages.js").PageFeatures | undefined} those of the media node */
  get features() { return (this.first.join || this.first.reconnect)?.serverInfo?.pageFeatures; }

  // node is the name of the media node.
  get node() { return (this.first.join || this.first.reconnect)?.serverInfo?.nodeId.replace(/^ND_/, ""); }

  /** @param {import("./messages.js").SignalRequestInit} request */
  send(request) {
    if (this.ws.readyState === WebSocket.OPEN) this.ws.send(encodeRequest(request));
  }

  end() {
    this.settle(null);
    if (this.ended) return;
    this.ended = true;
    clearInterval(this.pinger);
    this.ws.close();
    if (this.first) this.on.close();
  }

  // close closes the socket without calling on.close.
  close() {
    this.ended = true;
    clearInterval(this.pinger);
    this.ws.close();
  }
}

// why requests the reason of a failure over HTTP, because a WebSocket does not have it.
async function why(url, q) {
  let response;
  try {
    const check = new URL("/rtc/validate", url);
    check.search = q;
    response = await fetch(check, { cache: "no-store", signal: AbortSignal.timeout(FIRST_TIMEOUT) });
  } catch {
    return new Refused(navigator.onLine ? "unreachable" : "offline");
  }
  const text = response.ok ? "" : (await response.text()).trim().slice(0, 300);
  if (response.ok) return new Refused("blocked");
  if (response.status === 401 || response.status === 403) return new Refused("token", text);
  if (response.status === 404) return new Refused("missing", text);
  if (response.status === 503) return new Refused("busy", text);
  return new Refused("node", text);
}
