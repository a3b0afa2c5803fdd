// One burst: a new meeting, its schedule of faults and actions, and the check of its history.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../lib/check.mjs";
import { all } from "../lib/deployment.mjs";
import { token } from "../lib/token.mjs";
import { actions } from "./actions.mjs";
import { faults } from "./faults.mjs";
import { rosterEntry } from "./page/roster.mjs";
import { TYPES } from "./programcheck.mjs";
import { Programs } from "./programs.mjs";
import { IDENTITIES, REGIONS } from "./schedule.mjs";

// Rosters converge within 20 s of a session's timeout. The report of a client that vanished can take 75 s.
const SETTLE_TIMEOUT_MS = 30_000;
const WEBHOOK_TIMEOUT_MS = 90_000;
const CHECK_INTERVAL_MS = 500;

export class Burst {
  #events = [];
  #pages = 0;
  #started = Date.now();
  #finished = 0;

  /**
   * @param {import("./rig.mjs").Rig} rig
   * @param {import("./schedule.mjs").Schedule} schedule
   */
  constructor(rig, schedule) {
    Object.assign(this, { rig, schedule, main: `main-${schedule.seed}`, side: `side-${schedule.seed}`,
      programs: new Programs(rig, schedule) });
  }

  /**
   * Adds an event to the history, and returns it. Its times are in milliseconds since the epoch.
   * @param {object} event
   * @returns {object}
   */
  record(event) {
    this.#events.push({ at: Date.now(), ...event });
    return this.#events.at(-1);
  }

  /**
   * Starts to join the main room on a new page, with a token from the backend.
   * @param {string} identity
   * @returns {Promise<void>}
   */
  async join(identity) {
    const user = this.rig.users[identity];
    const { region, entry, ...options } = this.schedule.users[identity];
    const credential = token(this.main, identity, { nbf: Math.floor(Date.now() / 1000), attributes: { role: "admin" } }, this.rig.deployment.key);
    user.frontend.entry = entry;
    const page = `${identity}${++this.#pages}`;
    await all([user.reload(), user.start("join", { ...options, page, identity, token: credential, url: `${user.url}?region=${region}` })]);
  }

  /**
   * Plays the schedule, waits for the meeting to converge, and ends it.
   * @returns {Promise<{violations: string[], counts: string}>}
   */
  async run() {
    try {
      await all([this.programs.join(), ...IDENTITIES.map((identity) => this.join(identity))]);
      await this.#connected();
      await this.#play();
      await this.#connected();
      await this.#askAll("stopChat");
      const [report, ofPrograms] = await all([
        this.#converge("history", Date.now() + SETTLE_TIMEOUT_MS, () => this.#observe()),
        this.programs.check(this.#events.filter(({ kind, name }) => kind === "fault" && name === "down")
          .map(({ at }) => at)),
      ]);
      return { ...report, violations: [...report.violations, ...ofPrograms] };
    } finally {
      await this.programs.stop();
      await all(IDENTITIES.map((identity) => this.rig.users[identity].reload()));
      await this.rig.healthy();
      await Promise.allSettled([this.main, this.side, this.programs.room].map((room) =>
        this.rig.api(REGIONS[0], "DeleteRoom", { room }))); // they need not exist
      this.#finished = Date.now();
    }
  }

  /**
   * Checks that webhooks have reported the end of every session and room. Call it some time after run.
   * @returns {Promise<string[]>} the violations
   */
  async checkDepartures() {
    const events = () => this.#events.filter(({ kind }) => ["webhook", "joined", "ended", "call", "fault"].includes(kind));
    return (await this.#converge("webhooks", this.#finished + WEBHOOK_TIMEOUT_MS, events)).violations;
  }

  async #play() {
    const { steps, rolling } = this.schedule;
    const run = (step) => sleep(step.at).then(() => (faults[step.op] ?? actions[step.op])(this, step));
    if (!rolling) return void await all(steps.map(run));
    for (const step of steps) {
      await faults[step.op](this, step);
      // After a move to a node of v1.4.0, the newest SDK has no data tracks until its next. The final check includes frames.
      const types = step.op === "upgrade" ? TYPES.filter((type) => type !== "frame") : TYPES;
      await all([this.rig.healthy(), this.#connected(), this.programs.flowing(types)]);
    }
  }

  #askAll(method) {
    return all(IDENTITIES.map((identity) => this.rig.users[identity].ask(method)));
  }

  #connected() {
    return until("all pages are connected", 10, async () => {
      const settled = await this.#askAll("settled");
      return settled.every(Boolean) || IDENTITIES.filter((_, i) => !settled[i]);
    });
  }

  /** Checks a history until it has no violations or the deadline has passed. The last version stays on disk. */
  async #converge(name, deadline, history) {
    const file = path.join(this.rig.out, `${this.schedule.seed}-${name}.jsonl`);
    const relative = (key, value) => (["at", "since", "until"].includes(key) ? value - this.#started : value);
    for (; ; await sleep(CHECK_INTERVAL_MS)) {
      const events = (await history()).toSorted((a, b) => a.at - b.at);
      await writeFile(file, events.map((event) => `${JSON.stringify({ time: new Date(event.at), ...event }, relative)}\n`).join(""));
      const report = await this.rig.check(file);
      if (report.violations.length === 0 || Date.now() > deadline) return report;
    }
  }

  /** Returns the history and the current state. Webhooks about past sessions and rooms are left to checkDepartures. */
  async #observe() {
    const views = (await this.#askAll("view")).filter(Boolean);
    const state = await all(REGIONS.flatMap((node) => [this.#listing(node, this.main), this.#listing(node, this.side), this.#rules(node)]));
    const current = (event) => views.some((view) => (event.sid ? view.sid === event.sid : view.roomSid === event.roomSid));
    return [...this.#events.filter((event) => event.kind !== "webhook" || current(event)), ...[...views, ...state].map((event) => ({ at: Date.now(), ...event }))];
  }

  async #listing(node, room) {
    const event = { kind: "listing", node, room };
    try {
      const { rooms: [found] = [] } = await this.rig.api(node, "ListRooms", { names: [room] });
      if (!found) return event;
      const { participants = [] } = await this.rig.api(node, "ListParticipants", { room });
      const entry = (p) => rosterEntry(p, (p.tracks ?? []).map((track) => ({ ...track, audio: track.type !== "VIDEO" })));
      return { ...event, roomSid: found.sid, value: found.metadata, participants: participants.map(entry) };
    } catch (err) {
      return { ...event, error: err.message };
    }
  }

  async #rules(node) {
    const { items = [], error } = await this.rig.api(node, "ListSIPDispatchRule", {}).catch((err) => ({ error: err.message }));
    return { kind: "stored", node, error, entries: Object.fromEntries(items.map((r) => [`rule/${r.sip_dispatch_rule_id}`, r.rule.dispatch_rule_direct.pin])) };
  }
}
