// The browser side of lib/standing.mjs. It observes the browser's API, so it works with any client.

/**
 * Reports reconnects and media over TCP as console messages, which outlive the page. The function is serialised and runs
 * before the page's scripts, so it cannot use anything else from this module.
 * @param {string} prefix starts each message; JSON follows
 */
export function observe(prefix) {
  const SAMPLE_INTERVAL_MS = 1000;
  // ICE may use a TCP pair briefly, until its check of a UDP pair succeeds.
  const TCP_SAMPLE_LIMIT = 3;

  const report = (kind, detail) => console.info(prefix + JSON.stringify({ kind, detail }));

  function onConstruct(name, callback) {
    window[name] = new Proxy(window[name], {
      construct(...args) {
        const instance = Reflect.construct(...args);
        callback(instance);
        return instance;
      },
    });
  }

  function identityOf(token) {
    try {
      return JSON.parse(atob(token.split(".")[1].replaceAll("-", "+").replaceAll("_", "/"))).sub;
    } catch {
      return token; // some cases send malformed tokens
    }
  }

  // Both a resume and a full reconnect open another signalling connection for an identity that a node has answered.
  const answered = new Set();
  onConstruct("WebSocket", (socket) => {
    const url = new URL(socket.url);
    function joins(query) {
      const identity = identityOf(new URLSearchParams(query).get("access_token"));
      if (answered.has(identity)) report("reconnects", `unrequested reconnect of ${identity} to ${url.host}`);
      socket.addEventListener("message", ({ data }) => data !== "" && answered.add(identity));
    }
    if (/\/rtc(\/v\d+)?$/.test(url.pathname)) joins(url.search);
    if (url.pathname !== "/rtc/prepare") return;
    socket.send = (query) => {
      delete socket.send;
      joins(query);
      socket.send(query);
    };
  });

  /** Returns the payload bytes of each candidate pair that uses ICE-TCP, or TURN over TCP or TLS. */
  function tcpBytes(stats) {
    const bytes = new Map();
    for (const pair of stats.values()) {
      if (pair.type !== "candidate-pair") continue;
      const local = stats.get(pair.localCandidateId);
      const protocols = [local?.protocol, local?.relayProtocol];
      if (protocols.includes("tcp") || protocols.includes("tls")) bytes.set(pair.id, pair.bytesSent + pair.bytesReceived);
    }
    return bytes;
  }

  onConstruct("RTCPeerConnection", async (pc) => {
    let previous = new Map();
    let samples = 0;
    while (pc.signalingState !== "closed") {
      await new Promise((resolve) => setTimeout(resolve, SAMPLE_INTERVAL_MS));
      const current = tcpBytes(await pc.getStats().catch(() => new Map())); // it may have closed
      samples = [...current].some(([id, bytes]) => bytes > (previous.get(id) ?? 0)) ? samples + 1 : 0;
      if (samples >= TCP_SAMPLE_LIMIT) report("tcp", "media over TCP");
      previous = current;
    }
  });
}
