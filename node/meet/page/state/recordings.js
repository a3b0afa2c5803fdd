// @ts-check
// The files of a meeting as its hosts see them: the list, the links that share them, and the attendance list.
import { sleep } from "../../../web/page/client/sleep.js";
import { t } from "../../../web/page/i18n.js";
import { Store } from "../../../web/page/state/store.js";
import { POLL_INTERVAL, POLL_TIMEOUT, isTransient } from "../client/api.js";
import { attendanceRows } from "./attendancefile.js";
import { csv } from "./csv.js";
import { callsOf } from "./calls.js";
import { transcriptOf } from "./evidence.js";
import { FileCard } from "./filecard.js";
import { titleOf } from "./format.js";

/** @import { Call, Offer, Share } from "./calls.js" */
/** @import { Editions } from "./editions.js" */
/** @import { Item } from "./timeline.js" */

/**
 * @typedef {{items: Item[], retention_days: number, shares?: Share[], attendance?: boolean}} Listing the route /files
 *
 * @typedef {object} State
 * @property {Item[]} items
 * @property {Call[]} calls
 * @property {boolean} attendance whether there is a list
 * @property {number} retention in days
 * @property {boolean} unreachable the last poll failed
 */

/**
 * @param {State} state
 * @param {Listing} listing
 */
function listed(state, { items, retention_days: retention, shares = [], attendance = false }) {
  Object.assign(state, { items, calls: callsOf(items, shares), attendance, retention, unreachable: false });
}

/** @param {State} state */
export function statusOf({ items, retention, unreachable }) {
  if (unreachable) return t("error_unreachable");
  return items.some((item) => item.state === "processing") ? t("filesProcessing") : t("retention", { n: retention });
}

/** @type {(call: Call, editions: Editions) => string} */
const cardKey = (call, { original }) => `${call.key} ${original.id}`;

/** @extends {Store<State>} */
export class Recordings extends Store {
  /** @type {Map<string, FileCard>} */
  #cards = new Map();
  /** Number the requests for the list, so that a slow poll cannot undo a later change. */
  #requested = 0;
  #shown = 0;

  /** @param {import("./context.js").MeetingContext} context */
  constructor(context) {
    super({ items: [], calls: [], attendance: false, retention: 0, unreachable: false });
    this.context = context;
  }

  /**
   * @param {Call} call
   * @param {Editions} editions of one of its files
   */
  cardOf(call, editions) { return /** @type {FileCard} */ (this.#cards.get(cardKey(call, editions))); }

  async refresh() {
    const turn = ++this.#requested;
    const listing = await this.context.client.request("GET", "/files", { timeout: POLL_TIMEOUT });
    if (turn < this.#shown) return;
    this.#shown = turn;
    this.update(listed, listing);
    this.#updateCards();
  }

  /** A card lasts as long as its file, so that a poll closes no text and stops no player. */
  #updateCards() {
    const previous = this.#cards;
    this.#cards = new Map();
    this.state.calls.forEach((call, i) => {
      const transcripts = call.texts.map(({ shown }) => shown)
        .filter(({ kind, state }) => kind === "transcript" && state === "ready");
      for (const editions of [...call.recordings, ...call.texts]) {
        const card = previous.get(cardKey(call, editions)) ?? new FileCard(this.context, editions, {
          expanded: i === 0,
          refresh: () => this.refresh(),
          transcript: (minutes) => transcriptOf(minutes, this.state.items),
        });
        this.#cards.set(cardKey(call, editions), card);
        card.show(editions, transcripts);
      }
    });
  }

  /**
   * Keeps the list up to date until the user leaves the screen. It rejects if they may no longer see it.
   * @param {() => boolean} isVisible
   */
  async poll(isVisible) {
    const { signal } = this.context;
    for (;;) {
      await sleep(POLL_INTERVAL, signal);
      if (signal.aborted) return;
      if (!isVisible()) continue;
      await this.refresh().catch((err) => {
        if (!isTransient(err)) throw err;
        this.set({ unreachable: true });
      });
    }
  }

  /** @param {Offer} offer */
  async share({ share, shared, offered }) {
    // The first item names the link.
    const items = [...new Set([...share ? [share.id] : [], ...[...shared, ...offered].map(({ id }) => id)])];
    await this.context.client.post("/shares", { items });
    await this.refresh();
  }

  /** @param {Share} share */
  async unshare({ id }) {
    await this.context.client.request("DELETE", `/shares/${id}`);
    await this.refresh();
    this.context.feedback.confirm(t("unshared"));
  }

  async attendanceFile() {
    const { client, meeting, feedback } = this.context;
    const { visits, incomplete } = await client.request("GET", "/attendance");
    if (incomplete) feedback.error(t("attendanceIncomplete"));
    const rows = attendanceRows(visits, (kind) => t(kind === "host" ? "markHost" : `visitor_${kind}`));
    const text = csv([t("attendanceColumns").split(","), ...rows], t("csvSeparator"));
    return { name: `${titleOf(meeting)} - ${t("attendance")}.csv`, content: new Blob([text], { type: "text/csv" }) };
  }

  async deleteAttendance() {
    await this.context.client.request("DELETE", "/attendance");
    await this.refresh();
  }
}
