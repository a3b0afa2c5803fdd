// @ts-check
// A meeting while a host changes its settings.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { Store } from "../../../web/page/state/store.js";
import { HOME } from "./context.js";

/** @import { Host, Meeting } from "../client/api.js" */
/** @import { MeetingContext } from "./context.js" */

/**
 * @typedef {object} State
 * @property {Meeting} meeting as it is stored
 * @property {string} repeat the recurrence that the date's form shows
 *
 * @typedef {Record<string, unknown>} Fields of a form, which omits a switch that is off
 */

/** The controls with which each meeting on a link starts: each switch's field, and the key of its label. */
export const PRESET_SWITCHES = /** @type {const} */ ([
  ["webinar", "webinar"], ["screen_share", "screenForAll"], ["chat_history", "chatHistory"],
  ["private_chat", "privateChat"],
]);

/**
 * @param {State} state
 * @param {Meeting} changed a response, which omits a removed date, and the host link unless it is new
 */
export function stored(state, changed) {
  const { schedule } = state.meeting;
  state.meeting = { ...state.meeting, schedule: undefined, ...changed };
  if (JSON.stringify(schedule) !== JSON.stringify(changed.schedule)) state.repeat = changed.schedule?.repeat ?? "";
}

/** @extends {Store<State>} */
export class Settings extends Store {
  /** The list of organisers is far down the screen, so it shows its own errors. */
  organiserFeedback = new Feedback();

  /** @param {MeetingContext} context */
  constructor(context) {
    super({ meeting: context.meeting, repeat: context.meeting.schedule?.repeat ?? "" });
    this.context = context;
  }

  /** The time zone in which the host enters the date. */
  get zone() { return this.state.meeting.schedule?.zone ?? new Intl.DateTimeFormat().resolvedOptions().timeZone; }

  /** @param {Fields} fields */
  saveAccess(fields) { return this.#patch({ ...fields, attendance: "attendance" in fields }); }

  /** @param {Fields} fields */
  savePresets(fields) {
    return this.#patch({ ...fields, ...Object.fromEntries(PRESET_SWITCHES.map(([name]) => [name, name in fields])) });
  }

  /** @param {Fields} fields */
  saveSchedule(fields) {
    const until = fields.repeat && fields.until;
    return this.#patch({ schedule: { ...fields, zone: this.zone, minutes: Number(fields.minutes), until } });
  }

  removeSchedule() { return this.#patch({ schedule: {} }); }

  async revoke() { this.#accept(await this.context.client.post("/revoke"), t("revoked")); }

  async deleteMeeting() {
    const { client, feedback, navigate } = this.context;
    await client.request("DELETE", "");
    await navigate(HOME);
    feedback.confirm(t("meetingDeleted"));
  }

  /** @param {Fields} fields */
  async addOrganiser(fields) { this.#accept(await this.context.client.post("/organisers", fields)); }

  /** @param {Host} host */
  async removeOrganiser({ id }) {
    const changed = await this.context.client.request("DELETE", "/organisers", { body: { id } });
    if (changed.role === "host") this.#accept(changed);
    else await this.context.navigate(HOME);
  }

  /** @param {Host} host */
  async handOver({ id }) { this.#accept(await this.context.client.post("/owner", { id })); }

  /** @param {object} body */
  async #patch(body) { this.#accept(await this.context.client.request("PATCH", "", { body })); }

  /** @param {Meeting} changed */
  #accept(changed, confirmation = t("saved")) {
    const { signal, replaceURL, feedback } = this.context;
    if (signal.aborted) return;
    replaceURL(`${changed.path}#settings`);
    this.update(stored, changed);
    feedback.confirm(confirmation);
  }
}
