// Many calls at once: sipp, with scenarios that are made of the steps here.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { assert } from "./check.mjs";
import { start } from "./program.mjs";

export const SDP = "v=0\no=- 1 1 IN IP4 [local_ip]\ns=-\nc=IN IP4 [local_ip]\nt=0 0\nm=audio [media_port] RTP/AVP 8\n";

/** The nth request of a call. The ACK of a refusal has the branch of its INVITE. */
export function send(method, n, body = "", { type = "application/sdp", branch = method } = {}) {
  return `<send ${method === "ACK" ? "" : 'retrans="500"'}><![CDATA[
${method} sip:[service]@[remote_ip]:[remote_port] SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=z9hG4bK-[pid]-[call_number]-${n}-${branch}
From: <sip:[local_port][call_number]@[local_ip]>;tag=[call_number]
To: <sip:[service]@[remote_ip]>[peer_tag_param]
Call-ID: [call_id]
CSeq: ${n} ${method}
Contact: <sip:sipp@[local_ip]:[local_port]>
Content-Type: ${type}
Content-Length: [len]

${body}]]></send>`;
}

export const expect = (status) => `<recv response="100" optional="true"/><recv response="${status}"/>`;

/** Keys by INFO, from the second request on. */
export const press = (keys) => [...keys].map((k, i) => send("INFO", 2 + i, `Signal=${k}\nDuration=100\n`, { type: "application/dtmf-relay" }) + expect(200));

export const untilBye = `<recv request="BYE"/><send><![CDATA[
SIP/2.0 200 OK
[last_Via:]
[last_From:]
[last_To:]
[last_Call-ID:]
[last_CSeq:]
Content-Length: 0

]]></send>`;

let runs = 0;

/** Calls a number at a port of this machine so many times, and fails unless each call goes as the steps say. */
export async function sipp(ctx, number, port, calls, steps, from = "127.0.0.1") {
  const n = ++runs;
  const file = path.join(ctx.out, `sipp-${n}.xml`);
  await writeFile(file, `<?xml version="1.0"?>\n<scenario name="calls">\n${steps.flat().join("\n")}\n</scenario>\n`);
  const child = start(ctx, `sipp-${n}`, "sipp", [
    `127.0.0.1:${port}`, "-sf", file, "-s", number, "-m", calls, "-l", calls, "-r", 20, "-aa", "-nostdin",
    "-i", from, "-p", 17000 + n, "-mi", from, "-mp", 18000 + 10 * n, "-ci", "127.0.0.1", "-max_socket", 100,
  ]);
  assert((await child.ended) === 0, `calls of sipp failed:\n${child.printed.slice(-3000)}`);
}
