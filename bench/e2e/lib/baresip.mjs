// A phone: baresip, which says a sentence again and again, and stores what it hears.
import { execFile } from "node:child_process";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import net from "node:net";
import path from "node:path";
import { promisify } from "node:util";
import { until } from "./check.mjs";
import { start } from "./program.mjs";

let phones = 0;

export class Baresip {
  /** codec is as in SDP, with the rate of its sound; account has further parameters of baresip's accounts. */
  static async open(ctx, number, { sentence, codec, account = "", regint = 0, seconds = 120, network, site }) {
    const phone = new Baresip();
    const address = network?.sites[site].ipv4 ?? "127.0.0.1";
    const name = `baresip-${++phones}`;
    const dir = (phone.dir = path.join(ctx.out, name));
    phone.port = 16000 + 10 * phones;
    await mkdir(dir);
    // The call ends with this file.
    await promisify(execFile)("ffmpeg", ["-stream_loop", "-1", "-i", sentence, "-t", String(seconds),
      "-ar", codec.split("/")[1], "-bitexact", "-map_metadata", "-1", `${dir}/say.wav`]);
    const modules = ["g711", "g722", "opus", "srtp", "aufile", "aubridge", "sndfile"].map((m) => `module ${m}.so`);
    await writeFile(`${dir}/config`, [
      `sip_listen ${address}:${phone.port}`, `net_interface ${address}`,
      "dns_server 127.0.0.1:53", "rtp_ports 24000-24999", `ctrl_tcp_listen 127.0.0.1:${phone.port + 5}`,
      `audio_source aufile,${dir}/say.wav`, "audio_player aubridge,none", "audio_alert aubridge,ring", `snd_path ${dir}`, "opus_stereo no", "opus_sprop_stereo no",
      "module_path /usr/lib/baresip/modules", ...modules, "module_app account.so", "module_app menu.so", "module_app ctrl_tcp.so", "",
    ].join("\n"));
    await writeFile(`${dir}/accounts`, `<sip:${number}@${address}>;regint=${regint};audio_codecs=${codec}${account}\n`);
    const [program, ...args] = [...(network?.sites[site].command() ?? []), "baresip", "-4", "-f", dir];
    phone.child = start(ctx, name, program, args);
    await phone.prints("baresip is ready");
    const control = await network?.reach(site, phone.port + 5) ?? phone.port + 5;
    phone.control = net.connect(control, "127.0.0.1").on("error", () => {}).resume();
    return phone;
  }

  prints(text, times = 1) {
    return until(`baresip prints "${text}"`, 10, () => this.child.printed.split(text).length > times || this.child.printed.slice(-800));
  }

  command(command, params) {
    const json = JSON.stringify({ command, params });
    this.control.write(`${json.length}:${json},`); // a netstring
  }

  async dial(address) {
    this.command("dial", address);
    await this.prints("Call established");
  }

  press(keys) {
    this.command("sndcode", keys);
  }

  /** Hangs up, and returns the file of what the phone has heard. */
  async close() {
    this.child.kill("SIGTERM");
    await this.child.ended;
    return path.join(this.dir, (await readdir(this.dir)).find((f) => f.endsWith("-dec.wav")));
  }
}
