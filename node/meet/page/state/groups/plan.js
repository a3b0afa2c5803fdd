// @ts-check
// The groups that a host prepares before the meeting.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";
import { GROUP_LIMIT, defaultName } from "./layout.js";

/** @import { MeetingClient } from "../../client/api.js" */

/**
 * @typedef {{key: number, name: string, members: string}} Row members is the text that the host has entered
 *
 * @typedef {object} State
 * @property {Row[]} rows
 * @property {number} lastKey
 * @property {boolean} choose
 * @property {boolean} mayReturn
 * @property {string} minutes
 * @property {import("../namelist.js").Problem[]} problems of the last attempt to save
 */

/**
 * @param {State} state
 * @param {string} name
 * @param {string} members
 */
function addRow(state, name, members) {
  state.lastKey += 1;
  state.rows = [...state.rows, { key: state.lastKey, name, members }];
}

/**
 * @param {State} state
 * @param {number} key
 * @param {Partial<Row>} changes
 */
export function editRow(state, key, changes) {
  state.rows = state.rows.map((row) => (row.key === key ? { ...row, ...changes } : row));
}

/**
 * @param {State} state
 * @param {number} key
 */
export function removeRow(state, key) {
  state.rows = state.rows.filter((row) => row.key !== key);
}

/** @extends {Store<State>} */
export class GroupPlan extends Store {
  feedback = new Feedback();
  #client;

  /** @param {MeetingClient} client */
  constructor(client) {
    super({ rows: [], lastKey: 0, choose: false, mayReturn: false, minutes: "", problems: [] });
    this.#client = client;
  }

  async load() {
    /** @type {import("./groups.js").Overview} */
    const { plan } = await this.#client.request("GET", "/groups?people");
    if (!plan) return;
    const { choose, may_return: mayReturn = false, minutes } = plan;
    this.set({ choose, mayReturn, minutes: String(minutes || "") });
    for (const { name, members } of plan.groups) {
      this.update(addRow, name, members.map(({ email }) => email).join("\n"));
    }
  }

  /** @returns {boolean} false if there is no room for another group */
  addGroup() {
    const count = this.state.rows.length, fits = count < GROUP_LIMIT;
    if (fits) this.update(addRow, defaultName(count), "");
    else this.feedback.error(t("error_groups_too_large"));
    return fits;
  }

  async save() {
    const { rows, choose, mayReturn, minutes } = this.state;
    const groups = rows.map(({ name, members: list }) => ({ name, list }));
    const plan = { groups, choose, may_return: mayReturn, minutes: Number(minutes) };
    const { saved, unknown, problems = [] } = await this.#client.post("/groups/plan", plan);
    this.set({ problems });
    if (saved) this.feedback.confirm(t("saved"));
    else if (problems.length > 0) this.feedback.error(t("listRefused", { n: problems.length }));
    else this.feedback.error(t("groupsUnknown", { addresses: unknown.join(", ") }));
  }
}
