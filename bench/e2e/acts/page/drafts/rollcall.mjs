// Episodes of a roll call. The chair ticks the votes of those in the room, is interrupted, and closes the vote.
import { assert, until } from "../../../lib/check.mjs";
import { shuffled } from "./plan.mjs";

const IN_ROOM = ["Bernard PETIT", "Chloé VASSEUR", "Hugo LACOMBE", "Inès GUÉRIN", "Marc TISSOT"];
/** For, against and abstain. */
const CHOICE_COUNT = 3;
const QUESTION = "[role=alertdialog]";

/** Each has what interrupts the ticking, and what is unfinished when the chair first presses Close. */
const PLOTS = [["a reload", "ticks"], ["Escape", "ballot"]];

class RollCall {
  /** The choice of each member in the room whom the chair has ticked, and of those whose votes are recorded. */
  #ticks = new Map();
  #recorded = new Map();

  /** @param {import("./stage.mjs").Stage} stage */
  constructor(stage) {
    const [chair, member] = stage.hosts, question = stage.unique("Motion");
    const id = question.toLowerCase().replace(/\W/g, "");
    Object.assign(this, { stage, chair, member, question, id, journal: stage.journal });
  }

  #stored() { return this.stage.server.get(`polls/${this.id}`); }

  /** Returns the names of those whose ballots are stored, while the vote is open. */
  async #voters() {
    const { current } = await this.stage.server.get("polls?all");
    return current.roll.filter(({ voted }) => voted).map(({ name }) => name);
  }

  #seat(name) { return this.chair.page.locator(".recordable", { hasText: name }); }

  async open() {
    const { chair, id, question } = this;
    await this.stage.server.post("polls", { id, kind: "roll_call", question });
    chair.note(`opens the roll call "${question}"`);
    await chair.openPanel("polls");
    for (const control of [`#polls .part:has-text("${question}") .open`, "#vote-open"]) await chair.press(control);
    await chair.waitForNo("#vote-open");
    await this.#openBoard();
  }

  async #openBoard() {
    await this.chair.openPanel("polls");
    await this.chair.press("#poll-board");
    await this.chair.waitFor(".recordable");
  }

  async #tick(name, choice) {
    this.chair.note(`ticks choice ${choice + 1} for ${name}`);
    await this.#seat(name).locator("button").nth(choice).press("Enter");
    this.#ticks.set(name, choice);
  }

  async tick(random) {
    for (const name of shuffled(random, IN_ROOM).slice(random.below(2))) await this.#tick(name, random.below(CHOICE_COUNT));
  }

  /** The board must show the ticks. The chair ticks again otherwise. */
  async resume() {
    await this.#openBoard();
    const lost = [];
    for (const [name, choice] of this.#ticks) {
      if (await this.#seat(name).locator("button").nth(choice).getAttribute("aria-pressed") !== "true") lost.push(name);
    }
    this.journal.judge("survives", lost.length > 0 && `the ticks of ${lost.join(", ")} are gone`);
    for (const name of lost) await this.#tick(name, this.#ticks.get(name));
  }

  /** Records the ticks during an outage. The board may only take a member off its list once their vote is stored. */
  async record() {
    const { chair, journal } = this, listed = () => chair.page.locator(".recordable").count(), before = await listed();
    chair.note("records the ticks");
    await chair.outage(() => chair.press("#record-votes"), async () =>
      journal.judge("arrives", await listed() < before && "the board shows votes as recorded without a network"));
    await until("the board shows the votes as recorded", 4, async () => await listed() === before - this.#ticks.size);
    const voters = await this.#voters(), missing = [...this.#ticks.keys()].filter((name) => !voters.includes(name));
    journal.judge("arrives", missing.length > 0 && `the votes of ${missing.join(", ")} are not stored`);
    this.#recorded = new Map([...this.#recorded, ...this.#ticks]);
    this.#ticks.clear();
  }

  async castBallot(random) {
    const { member } = this, choice = random.below(CHOICE_COUNT);
    member.note(`votes for choice ${choice + 1}`);
    await member.openPanel("polls");
    await member.page.press(`#polls form [value="${choice}"]`, "Space");
    await member.press("#polls form .cast");
    await member.waitFor("#poll-status:has-text('recorded')");
    this.journal.judge("arrives", !(await this.#voters()).includes(member.name) && "the ballot is not stored");
    this.#recorded.set(member.name, choice);
  }

  /** @returns {Promise<string>} the page's question, or "" if the vote has closed without one */
  async #pressClose() {
    const { chair } = this;
    chair.note("presses Close");
    await chair.press("#progress-vote-close");
    await until("the vote closes, or the page asks", 4, async () =>
      await chair.sees(QUESTION) || (await this.#stored()).state === "closed");
    return chair.reads(QUESTION);
  }

  /** Returns the votes that the result lacks. */
  async #uncounted() {
    const { roll } = await this.#stored();
    return [...this.#recorded, ...this.#ticks]
      .filter(([name, choice]) => roll.find((voter) => voter.name === name).choice !== choice).map(([name]) => name);
  }

  /**
   * The page must name what is unfinished, unless it counts the ticks by itself.
   * @returns {Promise<boolean>} whether the vote is still open
   */
  async closeEarly() {
    const { chair, member, journal } = this, question = await this.#pressClose();
    const awaited = !this.#recorded.has(member.name);
    if (!question) {
      const lost = await this.#uncounted();
      journal.judge("warns", lost.length > 0 ? `the vote closes unasked, without the votes of ${lost.join(", ")}`
        : awaited && `the vote closes unasked, although ${member.name} is connected and has not voted`);
      return false;
    }
    chair.note(`is asked "${question.replace(/\s+/g, " ")}", and cancels`);
    const unnamed = [...this.#ticks.keys(), ...awaited ? [member.name] : []].filter((name) => !question.includes(name));
    journal.judge("warns", unnamed.length > 0 && `the question does not name ${unnamed.join(", ")}`);
    await chair.press("#confirm-no");
    await chair.waitForNo(QUESTION);
    assert((await this.#stored()).state === "open", "the vote has closed, although the chair cancelled");
    return true;
  }

  async close() {
    if (await this.#pressClose()) await this.chair.confirm();
    await until("the vote closes", 4, async () => (await this.#stored()).state === "closed");
    const lost = await this.#uncounted();
    this.journal.judge("arrives", lost.length > 0 && `the result lacks the votes of ${lost.join(", ")}`);
  }
}

/**
 * Makes the second host a member, who votes online, and adds those in the room.
 * @param {import("./stage.mjs").Stage} stage
 */
export async function seatMembers({ server, hosts: [, member] }) {
  await server.post("council/members", { list: [`${member.name} <${member.email}>`, ...IN_ROOM].join("\n") });
  const { members } = await server.get("council");
  const notes = members.filter(({ name }) => IN_ROOM.includes(name)).map(({ id }) => ({ member: id, in_room: true }));
  await server.post("council/sitting", { notes });
}

/**
 * @param {import("./stage.mjs").Stage} stage
 * @param {import("./rooms.mjs").Rooms} rooms
 * @returns {import("./plan.mjs").Episode[]}
 */
export const rollCallEpisodes = (stage, rooms) => PLOTS.map(([interruption, unfinished]) => ({
  title: `a roll call, ${interruption}, closed without the ${unfinished}`,
  async play(random) {
    const vote = new RollCall(stage);
    const finish = { ticks: () => vote.record(), ballot: () => vote.castBallot(random) };
    await rooms.gather();
    await vote.open();
    await vote.tick(random);
    await (interruption === "a reload" ? rooms.rejoin(vote.chair) : vote.chair.closeDialogs());
    await vote.resume();
    await finish[unfinished === "ticks" ? "ballot" : "ticks"]();
    if (!await vote.closeEarly()) return;
    await finish[unfinished]();
    await vote.close();
  },
}));
