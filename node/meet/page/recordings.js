// @ts-check
// The recordings screen: each call's recording, with its transcript and minutes beside it.
import { element, icon, keepingFocus } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { put } from "../../web/page/tile.js";
import { POLL_INTERVAL, POLL_TIMEOUT, isTransient, sleep } from "./client/api.js";
import { attendanceCard } from "./attendance.js";
import { editionsKey, editionsOf } from "./state/editions.js";
import { transcriptOf } from "./state/evidence.js";
import { FileCard } from "./filecard.js";
import { formatDateTime } from "./state/format.js";
import { hostScreen } from "./ui/hostscreen.js";
import { showScreen } from "./ui/shell.js";
import { offerKey, shareControl, sharesOf } from "./sharing.js";
import { callKey, groupByCall } from "./state/timeline.js";
import { KeyedList, box, embed, heading, hint } from "./widgets.js";

/** @import { Item } from "./state/timeline.js" */
/** @import { Share } from "./sharing.js" */

/** @param {Item[]} items of one call */
function callSection(items) {
  const title = heading("h2", formatDateTime(items[0].started));
  /** @type {KeyedList<FileCard>[]} */
  const [videos, texts] = [new KeyedList(box("stack"), title), new KeyedList(box("stack"), title)];
  const links = new KeyedList(box("stack"), title);
  return { videos, texts, links, root: box("stack", title, links.root, box("columns", videos.root, texts.root)) };
}

/**
 * Shows the screen, and keeps it up to date until the user leaves it.
 * @param {import("./state/context.js").MeetingContext} context
 */
export async function showRecordings(context) {
  const { client, signal } = context;
  const status = element("p", { className: "hint", role: "status", tabIndex: -1 });
  /** @type {KeyedList<ReturnType<typeof callSection>>} */
  const calls = new KeyedList(box("stack loose"), status);
  const empty = box("card centred", box("emblem", icon("recorder")), heading("h2", t("noRecordings")), hint(t("noRecordingsHint")));
  const list = attendanceCard(context, refresh);
  /** @type {Item[]} a card outlasts the list from which it was drawn */
  let latest = [];

  /**
   * @param {Item[]} items
   * @param {Share[]} shares
   */
  function draw(items, shares) {
    latest = items;
    empty.hidden = items.length > 0;
    // An edition belongs to the call of its original.
    const groups = groupByCall(items.filter((item) => !item.edition))
      .map((group) => [...group, ...items.filter(({ original }) => group.some(({ id }) => id === original))]);
    calls.update(groups, callKey, callSection).forEach((section, i) => {
      /** @type {(list: KeyedList<FileCard>, kinds: string[]) => FileCard[]} */
      const fill = (list, kinds) => {
        const originals = kinds.flatMap((kind) => groups[i].filter((item) => item.kind === kind && !item.edition));
        return list.update(originals.map((item) => editionsOf(item, items)), editionsKey, (editions) => {
          const transcript = () => transcriptOf(editions.original, latest);
          return new FileCard(context, editions, { expanded: i === 0, refresh, transcript });
        });
      };
      const texts = fill(section.texts, ["minutes", "transcript"]);
      for (const card of texts) card.progress?.update(items);
      const transcripts = texts.filter(({ item }) => item.kind === "transcript" && item.state === "ready");
      for (const card of fill(section.videos, ["recording"])) card.setSubtitles(transcripts);
      section.links.update(sharesOf(groups[i], shares), offerKey,
        (offer) => ({ root: shareControl(context, offer, refresh) }));
    });
  }

  async function refresh() {
    /** @type {{items: Item[], retention_days: number, shares?: Share[], attendance?: boolean}} */
    const { items, retention_days: n, shares = [], attendance } = await client.request("GET", "/files", { timeout: POLL_TIMEOUT });
    draw(items, shares);
    keepingFocus(() => { list.hidden = !attendance; }, () => status);
    put(status, items.some((item) => item.state === "processing") ? t("filesProcessing") : t("retention", { n }));
  }

  await refresh();
  if (signal.aborted) return;
  showScreen(() => hostScreen("recordings", context, embed(status, list, empty, calls.root)));
  for (;;) {
    await sleep(POLL_INTERVAL, signal);
    if (signal.aborted) return;
    if (document.hidden) continue;
    await refresh().catch((err) => {
      if (!isTransient(err)) throw err;
      put(status, t("error_unreachable"));
    });
  }
}
