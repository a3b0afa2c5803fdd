// @ts-check
// The hosts' control that shares one call's recording and minutes by a link.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box, hint } from "../../../web/page/ui/widgets.js";
import { linkField } from "./invitation.js";

/** @param {import("../state/timeline.js").Item[]} items */
const named = (items) => ({ files: [...new Set(items.map(({ kind }) => t(`kind_${kind}`)))].join(", ") });

/**
 * @param {import("../state/recordings.js").Recordings} recordings
 * @param {import("../state/calls.js").Offer} offer
 */
export function shareControl(recordings, offer) {
  const { feedback } = recordings.context, { share, shared, offered } = offer;
  const add = offered.length > 0 && actionButton(feedback, t(share ? "shareMore" : "share", named(offered)),
    { key: `share ${offered[0].id}`, class: "share tonal small", icon: "invite" }, () => recordings.share(offer));
  if (!share) return box("row", add);
  return h("div", { key: share.id, class: "share-link card stack tight" },
    linkField(`share-${share.id}`, t("shareLink", named(shared)), location.origin + share.path, feedback),
    box("row spread", hint(t("shareHint")), box("row", add,
      actionButton(feedback, t("unshare"), { key: `unshare ${share.id}`, class: "unshare caution small" },
        () => recordings.unshare(share)))));
}
