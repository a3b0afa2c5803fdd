// @ts-check
// The hosts' control that shares one call's recording and minutes by a link.
import { t } from "../../web/page/i18n.js";
import { mount } from "../../web/page/ui/render.js";
import { linkField } from "./ui/invitation.js";
import { box, forwardTo, hint } from "./widgets.js";

/** @typedef {{id: string, path: string, items: string[]}} Share */

/** @typedef {import("./state/timeline.js").Item} Item */
/** @typedef {{share?: Share, shared: Item[], offered: Item[]}} Offer a link or none, and what it has and could have */

/**
 * Returns the links to the files of a call, or an offer of a new link. Only finished recordings and approved documents
 * are offered.
 * @param {Item[]} items of the call
 * @param {Share[]} shares of the meeting
 * @returns {Offer[]}
 */
export function sharesOf(items, shares) {
  const ready = items.filter(({ kind, state, edition }) =>
    state === "ready" && (kind === "recording" || edition === "approved"));
  const links = shares.map((share) => ({
    share, shared: items.filter(({ id }) => share.items.includes(id)),
    offered: ready.filter(({ id }) => !share.items.includes(id)),
  })).filter(({ shared }) => shared.length);
  return links.length || !ready.length ? links : [{ shared: [], offered: ready }];
}

/** @param {Offer} offer */
export const offerKey = ({ share, offered }) => JSON.stringify([share, offered.map(({ id }) => id)]);

/** @param {Item[]} items */
const named = (items) => ({ files: [...new Set(items.map(({ kind }) => t(`kind_${kind}`)))].join(", ") });

/**
 * @param {import("./state/context.js").MeetingContext} context
 * @param {Offer} offer
 * @param {() => Promise<void>} refresh
 */
export function shareControl({ client, feedback: target, signal }, { share, shared, offered }, refresh) {
  const feedback = forwardTo(target);
  // The first item names the link.
  const items = [...new Set([...share ? [share.id] : [], ...[...shared, ...offered].map(({ id }) => id)])];
  const add = offered.length > 0 && feedback.button(t(share ? "shareMore" : "share", named(offered)),
    { className: "share tonal small", icon: "invite" }, () => client.post("/shares", { items }).then(refresh));
  if (!share) return box("row", add);
  const stop = () => client.request("DELETE", `/shares/${share.id}`).then(refresh).then(() => feedback.confirm(t("unshared")));
  const link = box("stack");
  mount(link, () => linkField(`share-${share.id}`, t("shareLink", named(shared)), location.origin + share.path, target), { signal });
  return box("share-link card stack tight", link,
    box("row spread", hint(t("shareHint")),
      box("row", add, feedback.button(t("unshare"), { className: "unshare caution small" }, stop))));
}
