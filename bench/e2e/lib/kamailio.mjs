// Debian's Kamailio on loopback, as the proxy and registrar of a phone operator. kamailio.cfg has its routing.
import { execFile } from "node:child_process";
import { mkdir } from "node:fs/promises";
import net from "node:net";
import path from "node:path";
import { promisify } from "node:util";
import { Hopeless, until } from "./check.mjs";
import { need, start } from "./program.mjs";
import { file } from "./site.mjs";

/** The password of every account. */
export const PASSWORD = "a-long-password";
/** Requests from this number are challenged. */
export const BILLED_NUMBER = "8000";
export const PORTS = { udp: 15160, tcp: 15160, tls: 15161 };
// Longer than any act takes.
const LIFETIME_S = 3600;

export class Kamailio {
  /** nodes has a host:port for each transport. A call to a name that starts with "udp", "tcp" or "tls" is sent there. */
  static async open(ctx, nodes) {
    need("kamailio", "kamailio and kamailio-tls-modules");
    need("openssl");
    const proxy = new Kamailio();
    const dir = path.join(ctx.out, `${ctx.room}-proxy`);
    await mkdir(dir);
    const key = path.join(dir, "key.pem");
    proxy.certificate = path.join(dir, "certificate.pem");
    // As with real operators, the certificate has only a name, while Record-Route has an IP address.
    await promisify(execFile)("openssl", [
      "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=localhost",
      "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", proxy.certificate,
    ]);
    const strings = { PASSWORD, BILLED_NUMBER, CERTIFICATE: proxy.certificate, PRIVATE_KEY: key, UDP_NODE: nodes.udp, TCP_NODE: nodes.tcp, TLS_NODE: nodes.tls };
    const defines = [
      ...Object.entries(strings).map(([name, value]) => `${name}="${value}"`),
      ...Object.entries(PORTS).map(([transport, port]) => `${transport.toUpperCase()}_SOCKET=${transport}:127.0.0.1:${port}`),
    ];
    // Kamailio stops its workers on SIGTERM, but SIGKILL would orphan them. So the act kills timeout, and setpriv turns
    // that into SIGTERM.
    proxy.child = start(ctx, "proxy", "timeout", [
      LIFETIME_S, "setpriv", "--pdeathsig", "TERM",
      "kamailio", "-DD", "-E", "-f", file("lib/kamailio.cfg"), "-Y", dir, "-w", dir, ...defines.flatMap((d) => ["-A", d]),
    ]);
    await until("Kamailio listens", 10, () => {
      if (proxy.child.exitCode !== null) throw new Hopeless(`Kamailio has stopped:\n${proxy.child.printed}`);
      return accepts(PORTS.tcp);
    });
    return proxy;
  }

  /** Waits until kamailio.cfg has logged a line. */
  logs(text, times = 1) {
    return until(`Kamailio logs "${text}"`, 5, () => this.child.printed.split(text).length > times || this.child.printed.slice(-1500));
  }
}

function accepts(port) {
  return new Promise((resolve) => {
    const socket = net.connect(port, "127.0.0.1", () => socket.end(() => resolve(true))).on("error", (err) => resolve(String(err)));
  });
}
