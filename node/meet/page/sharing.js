// @ts-check
// The hosts' control that shares one call's recording and minutes by a link.
import { t } from "/assets/i18n.js";
import { linkField } from "./invitation.js";
import { box, hint } from "./widgets.js";

/** @typedef {{id: string, path: string, items: string[]}} Share */

/**
 * Returns the links to the files of a call, or the IDs that a new link would have.
 * @param {import("./timeline.js").Item[]} items of the call
 * @param {Share[]} shares of the meeting
 * @returns {(Share | string[])[]}
 */
export function sharesOf(items, shares) {
  const own = shares.filter((share) => items.some(({ id }) => share.items.includes(id)));
  const ready = items.filter(({ kind, state }) => (kind === "recording" && state === "ready") || (kind === "minutes" && state !== "failed")).map(({ id }) => id);
  return own.length || !ready.length ? own : [ready];
}

/**
 * @param {import("./main.js").MeetingContext} context
 * @param {Share | string[]} share from sharesOf
 * @param {() => Promise<void>} refresh
 */
export function shareControl({ client, shell: { feedback } }, share, refresh) {
  if (Array.isArray(share)) {
    return box("row", feedback.button(t("share"), { className: "share tonal small", icon: "invite" }, () => client.post("/shares", { items: share }).then(refresh)));
  }
  const stop = () => client.request("DELETE", `/shares/${share.id}`).then(refresh).then(() => feedback.confirm(t("unshared")));
  return box("share-link card stack tight", linkField(`share-${share.id}`, t("shareLink"), location.origin + share.path, feedback),
    box("row spread", hint(t("shareHint")), feedback.button(t("unshare"), { className: "unshare caution small" }, stop)));
}
