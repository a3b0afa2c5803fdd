// @ts-check
// The groups that a host prepares before the meeting.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";
import { GROUP_LIMIT, defaultName } from "./layout.js";

/** @import { MeetingClient } from "../../client/api.js" */

/** Finds the addresses in a list as a mail program or a spreadsheet copies it. */
const ADDRESS = /[^\s,;<>"()]+@[^\s,;<>"()]+/g;

/**
 * @typedef {{key: number, name: string, members: string}} Row members is the text that the host has entered
 * @typedef {{rows: Row[], lastKey: number, choose: boolean, minutes: string}} State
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
    super({ rows: [], lastKey: 0, choose: false, minutes: "" });
    this.#client = client;
  }

  async load() {
    /** @type {import("./groups.js").Overview} */
    const { plan } = await this.#client.request("GET", "/groups?people");
    if (!plan) return;
    this.set({ choose: Boolean(plan.choose), minutes: String(plan.minutes || "") });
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
    const { rows, choose, minutes } = this.state;
    const groups = rows.map(({ name, members }) => ({ name, members: members.match(ADDRESS) ?? [] }));
    const { saved, unknown } = await this.#client.post("/groups/plan", { groups, choose, minutes: Number(minutes) });
    if (saved) this.feedback.confirm(t("saved"));
    else this.feedback.error(t("groupsUnknown", { addresses: unknown.join(", ") }));
  }
}
