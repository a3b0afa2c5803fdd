// Episodes in the chat. A user starts a message, is interrupted, and presses Enter, perhaps during an outage.
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../lib/check.mjs";
import { shuffled } from "./plan.mjs";
import { eventually } from "./user.mjs";

const QUESTION = "#chat [data-draft=draftKeep]";
/** In ms: how long a message that must stay in the composer is given to appear in the log. */
const HOLD_TIME = 300;

/** Each has an audience, the interruptions, and whose network is cut when the message is sent. */
const PLOTS = [
  ["public", ["a reload"], "author"], ["public", ["a move"]], ["public", ["a lost sign-in"]],
  ["public", ["a move", "a reload"]], ["private", ["a reload"], "reader"], ["private", ["a move"], "author"],
  ["private", [], "reader, who then rejoins"],
];

/** @type {Record<string, (message: Message, random: import("./plan.mjs").Random) => Promise<void>>} */
const INTERRUPTIONS = {
  "a reload": ({ rooms, author }) => rooms.rejoin(author),
  "a move": ({ rooms, author }, random) => rooms.move(random, author),
  async "a lost sign-in"({ stage, rooms, author }) {
    await author.loseSignIn(stage.server);
    await author.waitFor("#outcome");
    await author.signIn();
    await rooms.rejoin(author);
  },
};

/** @type {(user: import("./user.mjs").User, text: string) => import("playwright-core").Locator} */
const copiesOf = ({ page }, text) => page.locator("#messages .body", { hasText: text });

/** One message, from its first letter until its readers have it. */
class Message {
  /** The room for which the author has written it, or to which they have agreed. */
  #room;

  /**
   * @param {import("./stage.mjs").Stage} stage
   * @param {import("./rooms.mjs").Rooms} rooms
   * @param {import("./user.mjs").User} author
   * @param {import("./user.mjs").User} [reader] of a private message
   */
  constructor(stage, rooms, author, reader) {
    Object.assign(this, { stage, rooms, author, reader, journal: stage.journal, text: stage.unique("Message") });
  }

  get #label() { return this.reader?.name ?? "Everyone"; }

  async write() {
    const { author, text } = this, option = author.page.locator("#recipient option", { hasText: this.#label }).first();
    author.note(`writes "${text}" to ${this.#label}`);
    await author.openPanel("chat");
    await author.page.selectOption("#recipient", await option.getAttribute("value"));
    await author.page.fill("#text", text);
    this.#room = this.rooms.of(author);
  }

  /** The composer must show the draft with its recipient. The author writes it again otherwise. */
  async resume() {
    const { author, text } = this;
    await author.openPanel("chat");
    const shown = await author.page.inputValue("#text"), to = await author.page.textContent("#recipient option:checked");
    const lost = shown !== text || !to.includes(this.#label);
    this.journal.judge("survives", lost && `the composer has "${shown}" for "${to}"`);
    if (lost) await this.write();
  }

  #pressEnter() {
    this.author.note("presses Enter");
    return this.author.page.press("#text", "Enter");
  }

  /** @returns {Promise<boolean>} whether the page has kept the message back */
  async #isHeld() {
    await this.#pressEnter();
    await sleep(HOLD_TIME);
    return await copiesOf(this.author, this.text).count() === 0;
  }

  /** @returns {Promise<boolean>} whether the message remains to be sent, after its audience may have changed */
  async #confirmAudience(random) {
    const { author, reader, rooms, journal } = this, discards = random.below(3) === 0;
    if (reader && rooms.of(reader) !== rooms.of(author)) {
      const held = await this.#isHeld();
      journal.judge("audience", !held && `the message is sent, although ${reader.name} is in another room`);
      if (!held) return false;
      await rooms.gather();
      await this.resume();
    } else if (!reader && this.#room !== rooms.of(author)) {
      const held = await this.#isHeld(), asks = held && await author.sees(QUESTION);
      journal.judge("audience", !asks && `the message is ${held ? "held" : "sent to another room"} without a question`);
      this.#room = rooms.of(author);
      if (!asks) return false;
    }
    if (!await author.sees(QUESTION)) return true;
    author.note(discards ? "discards the message" : "agrees to the new audience");
    await author.press(discards ? "#chat [data-draft=discard]" : QUESTION);
    if (discards) this.#room = undefined;
    return !discards;
  }

  /** The author's page may only show the message as sent if someone has it. */
  async #judgeDuringOutage(readers) {
    const sent = await this.author.page.locator("#messages [data-delivery=sent]", { hasText: this.text }).count() > 0;
    const copies = await Promise.all(readers.map((reader) => copiesOf(reader, this.text).count()));
    this.journal.judge("arrives", sent && !copies.some(Boolean) && "the message is shown as sent, but has not arrived");
  }

  /** @param {string} [outage] as in PLOTS */
  async send(random, outage) {
    const { author, reader, rooms, text } = this, rejoins = outage?.endsWith("rejoins");
    if (!await this.#confirmAudience(random)) return;
    const readers = reader ? [reader] : rooms.companyOf(author);
    if (!outage) await this.#pressEnter();
    else {
      await (outage === "author" ? author : reader).outage(() => this.#pressEnter(), async () => {
        await this.#judgeDuringOutage(readers);
        if (rejoins) await reader.page.goto("about:blank");
      });
    }
    if (rejoins) await rooms.rejoin(reader);
    await until("the message leaves the composer", 2, async () => await copiesOf(author, text).count() > 0);
    for (const user of readers) {
      await eventually(async () => await copiesOf(user, text).count() > 0);
      const count = await copiesOf(user, text).count();
      this.journal.judge("arrives", count !== 1 && `${user.name} has the message ${count} times`);
    }
  }

  /** Returns the users who have the message although it is not for them. */
  async eavesdroppers() {
    const { stage, rooms, author, reader, text } = this, found = [];
    for (const user of stage.users) {
      const entitled = user === author || (reader ? user === reader : rooms.of(user) === this.#room);
      if (!entitled && await copiesOf(user, text).count() > 0) found.push(user);
    }
    return found;
  }
}

/**
 * @param {import("./stage.mjs").Stage} stage
 * @param {import("./rooms.mjs").Rooms} rooms
 * @param {import("./plan.mjs").Random} planning
 * @returns {import("./plan.mjs").Episode[]}
 */
export const chatEpisodes = (stage, rooms, planning) => PLOTS.map(([audience, events, outage]) => {
  const interruptions = shuffled(planning, events);
  return {
    title: [`a ${audience} message`, ...interruptions, ...outage ? [`an outage of the ${outage}`] : []].join(", "),
    async play(random) {
      const author = random.pick(events.includes("a lost sign-in") ? stage.hosts : stage.users);
      if (rooms.companyOf(author).length === 0) await rooms.gather();
      const reader = audience === "private" ? random.pick(rooms.companyOf(author)) : undefined;
      const message = new Message(stage, rooms, author, reader);
      await message.write();
      for (const name of interruptions) {
        await INTERRUPTIONS[name](message, random);
        await message.resume();
      }
      await message.send(random, outage);
      for (const { name } of await message.eavesdroppers()) stage.journal.judge("audience", `${name} has the message`);
    },
  };
});
