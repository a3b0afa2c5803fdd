// The buttons with which maille dev shows the mesh to a first visitor: a guest in another region, and a node that
// stops in the middle of the meeting.
import { t, number } from "./i18n.js";
import { capital } from "./names.js";
import { list } from "./client/regions.js";
import { put } from "./tile.js";
import { Outage, arrived } from "./client/outage.js";

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const $ = (id) => document.getElementById(id);
const GUEST = "demo-guest"; // identity
const LOOK = 50; // ms between two looks at what arrives
const SETTLED = 1000; // ms for which media has to arrive until it counts as back
const PATIENCE = 30000; // ms
const LEAST = 3; // nodes of which one can stop
const OTHER = "Robin"; // the visitor in another tab

export class Demo {
  constructor(room, gone) {
    Object.assign(this, { room, gone, asked: false, stopped: "" });
    $("demo").hidden = false;
    $("demo-said").textContent = "";
    $("demo-console").href = `${document.documentElement.dataset.console}#${new URLSearchParams({ room })}`;
    $("demo-guest").addEventListener("click", () => this.invite(), { signal: gone });
    $("demo-stop").addEventListener("click", () => this.stop(), { signal: gone });
  }

  draw(session) {
    this.session = session;
    const { regions, roster, self } = session;
    const here = regions.findIndex((r) => r.region === self.region);
    const other = regions[(here + 1) % regions.length];
    this.other = other && other.region !== self.region ? other : null;
    if (roster.people.has(GUEST)) {
      if (this.asked) this.say("");
      this.asked = false;
    }
    const place = this.other ? capital(this.other.region) : "";
    const needless = !this.other || roster.people.size > 1;
    if (needless && document.activeElement === $("demo-guest")) $("demo-stop").focus();
    $("demo-guest").hidden = needless;
    $("demo-guest").ariaDisabled = String(this.asked); // a disabled button would lose the focus
    put($("demo-guest"), t("demoGuest", { place }));
    $("demo-other").hidden = !this.other;
    put($("demo-other"), t("demoOther", { place }));
    if (this.other) $("demo-other").href = `${this.other.url}/r/${encodeURIComponent(this.room)}#${new URLSearchParams({ region: this.other.region, name: OTHER })}`;
    $("demo-stop").hidden = regions.length < LEAST;
    $("demo-stop").ariaDisabled = String(Boolean(this.stopped));
    put($("demo-stop"), this.stopped ? t("demoStarts", { place: capital(this.stopped) }) : t("demoStop", { place: capital(self.region) }));
  }

  say(text) { put($("demo-said"), text); }

  // ask sends a request to the node from which the page comes, and returns whether that worked.
  async ask(what, body) {
    try {
      const response = await fetch(`/dev/${what}`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });
      if (response.ok) return true;
      this.say(t("demoFailed", { text: (await response.text()).trim() }));
    } catch (err) {
      this.say(t("demoFailed", { text: err.message }));
    }
    return false;
  }

  async invite() {
    if (this.asked) return;
    const { region } = this.other;
    this.asked = true;
    this.say(t("demoComes", { place: capital(region) }));
    this.asked = await this.ask("guest", { room: this.room, visitor: this.session.roster.me, region });
    this.draw(this.session);
  }

  async stop() {
    if (this.stopped) return;
    const { region } = this.session.self;
    this.stopped = region;
    const before = await this.counts();
    const media = Object.keys(before).filter((kind) => before[kind]);
    const outage = new Outage(media.length ? media : ["node"], performance.now());
    this.draw(this.session);
    if (await this.ask("stop", { region })) {
      this.say(t("demoStops", { place: capital(region) }));
      await this.watch(outage, region);
      while (!this.gone.aborted && !(await list()).some((r) => r.region === region)) await pause(SETTLED);
    }
    this.stopped = "";
    if (!this.gone.aborted) this.draw(this.session);
  }

  // watch waits until another node serves us and media arrives again.
  async watch(outage, region) {
    const began = performance.now();
    let moved = 0;
    for (let now = began; !this.gone.aborted && now - began < PATIENCE; now = performance.now()) {
      const { self, recovering } = this.session;
      outage.see({ ...await this.counts(), node: recovering ? 0 : now }, now);
      moved = recovering || self.region === region ? 0 : moved || now;
      if (moved && now - moved > SETTLED && outage.since(moved)) {
        this.say(t("demoBack", { n: number(outage.longest / 1000, 1), place: capital(self.region) }));
        return;
      }
      await pause(LOOK);
    }
    this.say(t("demoLost", { n: number(PATIENCE / 1000, 0) }));
  }

  async counts() {
    const { subscriber } = this.session;
    try {
      return arrived(await subscriber.pc.getStats());
    } catch {
      return {}; // there is no connection right now
    }
  }
}
