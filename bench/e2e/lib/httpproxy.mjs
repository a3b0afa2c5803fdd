// A reverse proxy that chooses a node for each HTTP request, as the proxies in deploy/ do.
import { once } from "node:events";
import http from "node:http";
import http2 from "node:http2";
import net from "node:net";

/** HTTP/2 forbids them (RFC 9113 section 8.2.2). */
const HOP_BY_HOP = ["connection", "keep-alive", "transfer-encoding"];

const endToEnd = (headers) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !name.startsWith(":") && !HOP_BY_HOP.includes(name)));

/**
 * Starts a proxy on loopback, which ends with the act.
 * @param {object} ctx the act's context
 * @param {(request: http.IncomingMessage) => string | number | null} choose returns the URL of a node, or an HTTP
 *   status to answer with, or null to let the request hang
 * @param {{key: Buffer, cert: Buffer}} [tls] selects HTTP/2, without WebSockets
 * @returns {Promise<number>} its port
 */
export async function startHTTPProxy(ctx, choose, tls) {
  const server = tls ? http2.createSecureServer(tls) : http.createServer(), sockets = new Set();
  server.on("connection", (socket) => sockets.add(socket));
  server.on("request", (request, response) => {
    const node = choose(request);
    if (typeof node === "number") response.writeHead(node).end();
    if (typeof node !== "string") return;
    const headers = { host: request.headers[":authority"], ...endToEnd(request.headers) };
    request.pipe(http.request(node + request.url, { method: request.method, headers }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode, endToEnd(answer.headers)));
    })).on("error", () => response.destroy());
  });
  server.on("upgrade", (request, client) => {
    const { hostname, port } = new URL(choose(request)), node = net.connect(port, hostname);
    const headers = Object.entries(request.headers).map(([name, value]) => `${name}: ${value}\r\n`).join("");
    node.write(`GET ${request.url} HTTP/1.1\r\n${headers}\r\n`);
    node.on("error", () => client.destroy()).pipe(client).on("error", () => node.destroy()).pipe(node);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  ctx.undo.push(async () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return server.address().port;
}
