// The meeting's API, with sessions of its own: it reads what is stored, and does what no rule is about.
import { assert } from "../../../lib/check.mjs";

export class Server {
  #origin;
  #cookies;

  /**
   * @param {string} origin of a node
   * @param {Map<import("./user.mjs").User, string>} cookies of each host, the owner first
   */
  constructor(origin, cookies) {
    this.#origin = origin;
    this.#cookies = cookies;
  }

  /** @param {import("./user.mjs").User} host */
  async meetingsOf(host) {
    return (await this.request("GET", "/m/api/meetings", undefined, this.#cookies.get(host))).meetings;
  }

  /** Creates the meeting that get and post are about. */
  async createMeeting() {
    const { id, path } = await this.request("POST", "/m/api/meetings", { title: "Council", access: "link" });
    Object.assign(this, { id, path });
  }

  /** @type {(route: string) => Promise<any>} */
  get(route) { return this.request("GET", `/m/api/meetings/${this.id}/${route}`); }

  /** @type {(route: string, body?: object) => Promise<any>} */
  post(route, body = {}) { return this.request("POST", `/m/api/meetings/${this.id}/${route}`, body); }

  /**
   * Ends another session, as a sign-out in another tab does.
   * @param {string} cookie
   */
  endSession(cookie) { return this.request("POST", "/auth/signout", undefined, cookie); }

  async request(method, path, body, cookie = this.#cookies.values().next().value) {
    const headers = { cookie, "content-type": "application/json" };
    const response = await fetch(this.#origin + path, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    assert(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return text && JSON.parse(text);
  }
}
