// Standing checks apply to every case: no participant reconnects, no media uses TCP, and no node logs an error, unless
// the case allows it.
//
// A case or an act declares that in its field allow, with the names of the pages or with patterns for the log lines, as
// in allow: { reconnects: ["publisher"] }. standing.allow({ errors: [/data cannot be written/] }) lasts until the act
// ends. An error in a node's log is final, even if the act passes in a replay.
import { createReadStream, existsSync } from "node:fs";
import path from "node:path";
import { buffer } from "node:stream/consumers";
import { observe } from "../page/observer.mjs";
import { within } from "./check.mjs";

const PREFIX = "standing check: ";
// The error level in slog's text and JSON formats, and crashes of the Go runtime and of an HTTP handler.
const ERROR_LINE = /^time=\S+ level=ERROR|^\{"time":"[^"]*","level":"ERROR|^panic: |^fatal error: |http: panic serving/;

/**
 * @typedef {object} Allowance
 * @property {string[]} [reconnects] pages that may resume or rejoin
 * @property {string[]} [tcp] pages whose media may use ICE-TCP, or TURN over TCP or TLS
 * @property {RegExp[]} [errors] error lines that nodes may log
 */

/**
 * @typedef {object} Violation
 * @property {keyof Allowance} kind
 * @property {string} text the page or log, and what happened
 * @property {Date} at when it was first noticed
 */

export class StandingChecks {
  #pages = new Set();
  /** The number of bytes already checked, by file. */
  #logs = new Map();
  #allowances = new Set();
  /** By text, so that a repeated violation is listed once. */
  #violations = new Map();

  /**
   * Watches the documents that a page loads from now on.
   * @param {string} name identifies the page in allowances and violations
   * @param {import("playwright-core").Page | import("puppeteer-core").Page} page
   * @returns {Promise<void>}
   */
  async watchPage(name, page) {
    this.#pages.add(page);
    page.on("close", () => this.#pages.delete(page));
    page.on("console", (message) => {
      if (!message.text().startsWith(PREFIX)) return;
      const { kind, detail } = JSON.parse(message.text().slice(PREFIX.length));
      if (!this.#allowed(kind).includes(name)) this.#add(kind, `${name}: ${detail}`);
    });
    await (page.addInitScript ?? page.evaluateOnNewDocument).call(page, observe, PREFIX);
  }

  /**
   * Watches a node's log, which may not exist yet and must only be appended to.
   * @param {string} file
   */
  watchLog(file) {
    if (!this.#logs.has(file)) this.#logs.set(file, 0);
  }

  /**
   * Allows what a case provokes on purpose.
   * @param {Allowance} [allowance]
   * @returns {() => Promise<void>} revokes the allowance for later events
   */
  allow(allowance) {
    const entry = { ...allowance };
    this.#allowances.add(entry);
    return async () => {
      await this.#flush();
      this.#allowances.delete(entry);
    };
  }

  /** Revokes all allowances. */
  reset() {
    this.#allowances.clear();
  }

  /** @returns {Promise<Violation[]>} the violations that collect will return */
  async peek() {
    await this.#flush();
    return [...this.#violations.values()];
  }

  /** @returns {Promise<Violation[]>} the violations since the previous call */
  async collect() {
    await this.#flush();
    const violations = [...this.#violations.values()];
    this.#violations.clear();
    return violations;
  }

  #allowed(kind) {
    return [...this.#allowances].flatMap((allowance) => allowance[kind] ?? []);
  }

  #add(kind, text) {
    if (!this.#violations.has(text)) this.#violations.set(text, { kind, text, at: new Date() });
  }

  async #flush() {
    // A page's earlier console messages arrive before its reply. A page that is closing does not reply.
    await Promise.allSettled([...this.#pages].map((page) => within("a page replies", 1, page.evaluate("0"))));
    for (const [file, start] of this.#logs) {
      if (!existsSync(file)) continue;
      const added = await buffer(createReadStream(file, { start }));
      const complete = added.lastIndexOf("\n") + 1;
      this.#logs.set(file, start + complete);
      for (const line of added.toString("utf8", 0, complete).split("\n")) {
        if (!ERROR_LINE.test(line) || this.#allowed("errors").some((pattern) => pattern.test(line))) continue;
        this.#add("errors", `${path.basename(file)}: ${line}`);
      }
    }
  }
}

/** The checks of this process. browser.mjs adds every page to them, and nodeprocess.mjs every node's log. */
export const standing = new StandingChecks();
