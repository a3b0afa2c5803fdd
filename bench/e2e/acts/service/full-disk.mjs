// A host's recording outlasts a restart of the only server, and then fills its disk.
import { execFile } from "node:child_process";
import { mkdir, readdir, rm, statfs } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { open } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { openOffice, shows } from "../../lib/meetingservice.mjs";
import { need } from "../../lib/program.mjs";
import { strings } from "../../lib/texts.mjs";

const exec = promisify(execFile);
const CHUNK_S = 5;
/** Too little for a node to copy a file. */
const FREE_BYTES = 64 << 20;

async function run(ctx) {
  need("ffmpeg");
  const disk = path.resolve(ctx.out, "small-disk");
  await mkdir(disk);
  await exec("mount", ["-t", "tmpfs", "-o", "size=600m", "none", disk]);
  ctx.undo.push(() => exec("umount", ["-l", disk]));
  const stored = async (dir, extension) => (await readdir(disk, { recursive: true })).filter((name) => name.startsWith(dir) && name.endsWith(extension));
  const chunks = (count) => until(`${count} chunks are stored`, 15, async () => (await stored(".unfinished", ".mkv")).length >= count);

  const office = await openOffice(ctx, { settings: () => ({ meetings: { enabled: true }, record: { dir: disk }, drain_s: 1 }) });
  const { deployment } = office, { out } = deployment;
  const { view: { page: host } } = await office.enter("host", { link: office.meeting.host });
  const visitor = await open(await office.deployment.chromium(), "visitor", office.guestURL, out);
  for (const button of ["#microphone", "#camera", "#host-toggle", "#record"]) await host.click(button);
  await shows(visitor.page, "#join-notice", strings.en.beingRecorded);
  await visitor.page.screenshot({ path: path.join(out, "before-joining.png") });
  await visitor.page.close();

  await chunks(2);
  const server = deployment.child("paris");
  server.kill("SIGTERM");
  await server.ended;
  await deployment.crash("paris"); // forgets the process
  await deployment.restart("paris");
  await chunks((await stored(".unfinished", ".mkv")).length + 3);
  assert(!(await host.isVisible("#recording-interrupted")), "a restart is reported as the end of the recording");

  const { bavail, bsize } = await statfs(disk);
  await exec("fallocate", ["-l", String(bavail * bsize - FREE_BYTES), path.join(disk, "filler")]);
  const filledAt = Date.now();
  await shows(host, "#recording-interrupted");
  ctx.report.measure("full disk: time until the host is told", Date.now() - filledAt, "ms");
  await host.screenshot({ path: path.join(out, "interrupted.png") });
  await until("what was recorded is stored as one file", 15, async () => {
    const files = await stored("meetings", ".mp4");
    if (files.length !== 1) return files;
    const { stdout } = await exec("ffprobe", ["-v", "error", "-show_entries", "format=duration", "-of", "csv=p=0", path.join(disk, files[0])]);
    await exec("ffmpeg", ["-v", "error", "-y", "-i", path.join(disk, files[0]), "-vf", "fps=1/2,scale=320:-1,tile=4x4", "-frames:v", "1", path.join(out, "frames.png")]);
    return Number(stdout) >= 3 * CHUNK_S || stdout;
  });

  await rm(path.join(disk, "filler"));
  await host.click("#record");
  await until("a new recording removes the alert", 5, async () => !(await host.isVisible("#recording-interrupted")));
}

export default {
  name: "service-full-disk", allow: { reconnects: ["host"] },
  cases: [{ name: "visitors know of a recording, and its host of its end", seconds: 90, run }],
};
