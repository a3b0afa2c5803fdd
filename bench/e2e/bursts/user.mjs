// A participant's browser tab, which runs page/participant.mjs.
import { within } from "../lib/check.mjs";

export class User {
  #page;
  #queue = Promise.resolve();

  /**
   * @param {import("playwright-core").Page} page
   * @param {import("../lib/balancer.mjs").Frontend} frontend
   * @param {string} url of the frontend
   * @param {(event: object) => void} record receives the page's events with each call of ask or reload
   */
  constructor(page, frontend, url, record) {
    this.#page = page;
    Object.assign(this, { frontend, url, record });
  }

  /**
   * Calls a method of the page's participant, and returns its result.
   * @param {string} method
   * @returns {Promise<any>}
   */
  ask(method) {
    return this.#inTurn(method, () => this.#call(method));
  }

  /**
   * Like ask, but does not wait for the result, which a fault can delay.
   * @param {string} method
   * @param {unknown} [argument]
   * @returns {Promise<void>}
   */
  start(method, argument) {
    return this.#inTurn(method, () => this.#page.evaluate(([method, argument]) => void window.participant[method](argument), [method, argument]));
  }

  /**
   * Leaves the meeting by reloading the page.
   * @returns {Promise<void>}
   */
  reload() {
    return this.#inTurn("reload", async () => {
      if (await this.#call("leave")) await this.#page.reload();
    });
  }

  async #call(method) {
    const reply = await this.#page.evaluate(async (method) => JSON.stringify([await window.participant[method](), window.participant.events.splice(0)]), method);
    const [result, events] = JSON.parse(reply);
    for (const event of events) this.record(event);
    return result;
  }

  /** Keeps calls from running during a reload. */
  #inTurn(what, run) {
    const result = this.#queue.then(() => within(what, 5, run()));
    this.#queue = result.catch(() => {});
    return result;
  }
}
