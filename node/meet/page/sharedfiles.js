// @ts-check
// The screen behind a link to a shared recording and its minutes.
import { MeetingClient } from "./client/api.js";
import { editionsOf } from "./state/editions.js";
import { transcriptOf } from "./state/evidence.js";
import { FileCard } from "./filecard.js";
import { formatDateTime, titleOf } from "./state/format.js";
import { screen, screenTitle, showScreen } from "./ui/shell.js";
import { box, embed, heading } from "./widgets.js";

/** @param {import("./state/context.js").Context} context */
export async function showSharedFiles(context) {
  const [id, key] = location.pathname.split("/").slice(-2), client = new MeetingClient(id, [location.origin]);
  /** @type {{title: string, items: import("./state/timeline.js").Item[]}} */
  const { title, items } = await client.request("GET", `/shared/${key}`);
  if (context.signal.aborted) return;
  items.sort((a, b) => b.kind.localeCompare(a.kind) || Date.parse(a.started) - Date.parse(b.started));
  const meeting = { title, created: items[0].started }, options = { expanded: true, refresh: async () => {} };
  const cards = items.map((item) => {
    const editions = editionsOf({ ...item, deletable: false }, []), shared = transcriptOf(item, items);
    const transcript = shared && (() => shared);
    return new FileCard({ ...context, client, meeting }, editions, { ...options, transcript }).root;
  });
  const content = embed(heading("h2", formatDateTime(meeting.created)), box("columns", ...cards));
  showScreen(() => screen({ id: "shared", title: titleOf(meeting) }, screenTitle(titleOf(meeting)), content));
}
