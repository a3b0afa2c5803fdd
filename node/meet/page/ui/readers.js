// @ts-check
// The text of a transcript or of minutes, for reading on the page.
import { failure, t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, button, hint } from "../../../web/page/ui/widgets.js";
import { documentOf, retryDocuments } from "../state/documents.js";
import { entriesOf, summaryOf, transcriptOf } from "../state/evidence.js";
import { readersOf, toggleReader } from "../state/files.js";
import { formatDuration } from "../state/format.js";
import { resultLine } from "../state/polls/results.js";
import { doubtMark, doubtNotice, excerptPanel, excerptToggle } from "./evidence.js";
import { searchBar, searchedSegments } from "./search.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { Entry, Minutes } from "../state/evidence.js" */
/** @import { Excerpts } from "./evidence.js" */

/**
 * @param {import("./filecard.js").FilesView} view
 * @param {import("../state/editions.js").Editions} editions
 */
export function readers(view, editions) {
  const { loop, host } = view, { original } = editions, { id, kind } = original;
  return readersOf(editions).map(({ key, item }, i) => {
    const open = Boolean(loop.state.opened[key]), { content, error } = open ? documentOf(loop.state, item) : {};
    function text() {
      if (kind === "transcript" && !content.segments?.length) return hint(t("nothingSaid"));
      if (kind === "transcript") return searchedSegments(content, i === 0 ? loop.state.searches[id] : undefined);
      const excerpts = host || transcriptOf(original, loop.state.items) ? { loop, minutes: original } : undefined;
      return minutesText(content, `${item.id} ${item.version}`, excerpts);
    }
    return h("details", { open, ontoggle: (event) => loop.update(toggleReader, key, event.target.open) },
      h("summary", {}, t(i > 0 ? "readOriginal" : kind === "minutes" ? "readMinutes" : "readTranscript")),
      kind === "transcript" && i === 0 && searchBar(view, id),
      h("div", { class: "reader", tabindex: 0, role: "group", "aria-label": t(`kind_${kind}`) },
        content && text(),
        Boolean(error) && box("row spread", h("p", { role: "alert" }, failure(error)),
          button(t("retry"), { class: "small" }, () => loop.update(retryDocuments)))));
  });
}

/**
 * @param {Minutes} minutes
 * @param {string} version
 * @param {Excerpts} [excerpts] omitted if the reader has no access to the transcript
 */
function minutesText(minutes, version, excerpts) {
  const lang = minutes.language ?? "", entries = entriesOf(minutes);
  /** @type {(title: string, items: Child[]) => Child} */
  const section = (title, items) => items.length > 0 && [h("h4", {}, title), h("ul", {}, items)];
  /** @param {string} text */
  const plain = (text) => h("li", { lang }, text);
  /** @param {keyof typeof entries} name */
  const timed = (name) => entries[name].map((entry, i) => entryItem(entry, `${version} ${name} ${i}`, lang, excerpts));
  return box("minutes",
    doubtNotice(minutes),
    minutes.gaps && hint(t("minutesGaps")),
    minutes.unreconciled && hint(t("minutesUnreconciled")),
    section(t("minutesParticipants"), minutes.participants ? [plain(minutes.participants.join(", "))] : []),
    h("h4", {}, t("minutesSummary")), h("p", { lang }, minutes.summary), doubtMark(summaryOf(minutes)),
    section(t("polls"), (minutes.votes ?? []).map(resultLine).map(plain)),
    section(t("minutesDecisions"), timed("decisions")),
    section(t("minutesActions"), timed("actions")),
    section(t("minutesSuperseded"), timed("superseded")));
}

/**
 * @param {Entry} entry
 * @param {string} key
 * @param {string} lang
 * @param {Excerpts} [excerpts]
 */
function entryItem(entry, key, lang, excerpts) {
  const { text, span } = entry;
  const time = span && (excerpts ? excerptToggle(excerpts, key, span) : `(${formatDuration(span.start)})`);
  return h("li", {}, box("entry",
    h("p", {}, h("span", { lang }, text), " ", time),
    doubtMark(entry),
    span && excerpts && excerptPanel(excerpts, key)));
}
