// @ts-check
// The files of a meeting as its hosts see them.
import { t } from "../../../web/page/i18n.js";
import { POLL_TIMEOUT, isTransient } from "../client/api.js";
import { callsOf } from "./calls.js";
import { followDocument } from "./documenteditor.js";
import { FILE_RECONCILERS, initialFiles, showFiles } from "./files.js";
import { ServiceLoop, draftScope } from "./loop/loop.js";
import { poll } from "./loop/polling.js";
import { showLinks } from "./sharing.js";
import { applyCorrections } from "./transcripteditor.js";

/** @import { Item } from "./timeline.js" */

/**
 * @typedef {object} Listing the route /files
 * @property {Item[]} items
 * @property {number} retention_days
 * @property {import("./sharing.js").Share[]} [shares]
 * @property {boolean} [attendance] whether there is a list
 *
 * @typedef {object} HostIO
 * @property {import("./passageplayer.js").Clips} clips
 * @property {() => boolean} isVisible a hidden tab does not poll
 *
 * @typedef {object} Hosted
 * @property {Listing} [listing] the latest
 * @property {boolean} unreachable the last poll failed
 * @property {unknown} [refusal] why the screen cannot be shown, such as an expired sign-in
 * @property {Record<string, import("./sharing.js").Link[]>} links by the key of their call
 * @property {import("./attendance.js").Attendance} attendance
 * @property {import("./documenteditor.js").Editor} [editor]
 * @property {number} doubts the items that are marked in the minutes which the host is about to approve
 *
 * @typedef {import("./files.js").Files<import("./files.js").FileIO & HostIO> & Hosted} Recordings
 * @typedef {ServiceLoop<Recordings>} RecordingsLoop
 */

/**
 * A list that has not changed keeps its objects, so that its cards are not drawn again.
 * @param {Recordings} state
 * @param {Listing | undefined} listing
 */
function listed(state, listing) {
  if (!listing) return;
  state.unreachable = false;
  if (JSON.stringify(listing) === JSON.stringify(state.listing)) return;
  state.listing = listing;
  showFiles(state, listing.items, callsOf(listing.items));
  showLinks(state, listing.shares ?? []);
  if (!listing.attendance) state.attendance = { open: false };
}

/** @param {Recordings} state */
function readListing(state) {
  const first = !state.listing;
  poll(state, "files", {
    key: state.refusal ? "" : "files",
    read: ({ client, isVisible }) =>
      Promise.resolve(first || isVisible() ? client.request("GET", "/files", { timeout: POLL_TIMEOUT }) : undefined),
    received: listed,
    failed(later, err) {
      if (isTransient(err) && later.listing) later.unreachable = true;
      else later.refusal = err;
    },
  });
}

/** @param {Readonly<Recordings>} state */
export function statusOf({ items, listing, unreachable }) {
  if (unreachable) return t("error_unreachable");
  const processing = items.some((item) => item.state === "processing");
  return processing ? t("filesProcessing") : t("retention", { n: listing?.retention_days });
}

/**
 * @param {Pick<import("./context.js").MeetingContext, "session" | "client" | "meeting" | "signal">} context
 * @param {HostIO & Pick<import("./files.js").FileIO, "saveFile">} browser
 * @returns {RecordingsLoop}
 */
export function startRecordings(context, browser) {
  const { client, meeting, signal } = context;
  /** @type {Recordings} */
  const initial = { ...initialFiles(meeting), unreachable: false, doubts: 0, links: {}, attendance: { open: false } };
  return new ServiceLoop(initial, {
    io: { client, signal, ...browser }, signal, drafts: draftScope(context, "recordings"),
    reconcilers: [readListing, ...FILE_RECONCILERS, followDocument, applyCorrections],
  });
}
