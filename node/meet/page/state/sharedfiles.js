// @ts-check
// The files behind a link to a shared recording and its minutes.
import { MeetingClient } from "../client/api.js";
import { editionsOf } from "./editions.js";
import { transcriptOf } from "./evidence.js";
import { FileCard } from "./filecard.js";

/** @param {import("./context.js").Context} context */
export async function loadSharedFiles(context) {
  const [id, key] = location.pathname.split("/").slice(-2), client = new MeetingClient(id, [location.origin]);
  /** @type {{title: string, items: import("./timeline.js").Item[]}} */
  const { title, items } = await client.request("GET", `/shared/${key}`);
  items.sort((a, b) => b.kind.localeCompare(a.kind) || Date.parse(a.started) - Date.parse(b.started));
  const meeting = { title, created: items[0].started };
  const cards = items.map((item) => {
    const editions = editionsOf({ ...item, deletable: false }, []), shared = transcriptOf(item, items);
    const options = { expanded: true, transcript: shared && (() => shared) };
    const card = new FileCard({ ...context, client, meeting }, editions, options);
    card.show(editions, []);
    return card;
  });
  return { meeting, cards };
}
