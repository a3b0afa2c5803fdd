// A participant's browser tab, which runs page/participant.mjs.
import { within } from "../lib/check.mjs";

export class User {
  #page;
  #queue = Promise.resolve();

  /**
   * @param {import("playwright-core").Page} page
   * @param {import("./balancer.mjs").Frontend} frontend
   * @param {string} url of the frontend
   */
  constructor(page, frontend, url) {
    this.#page = page;
    Object.assign(this, { frontend, url });
  }

  /**
   * Calls a method of the page's participant, and returns its result.
   * @param {string} method
   * @returns {Promise<any>}
   */
  ask(method) {
    return this.#inTurn(method, () => this.#page.evaluate((method) => window.participant[method](), method));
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
      if (await this.#page.evaluate(() => window.participant.leave())) await this.#page.reload();
    });
  }

  /** Keeps calls from running during a reload. */
  #inTurn(what, run) {
    const result = this.#queue.then(() => within(what, 5, run()));
    this.#queue = result.catch(() => {});
    return result;
  }
}
