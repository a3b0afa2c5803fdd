// @ts-check
// Tells the user whom they cannot hear.
import { language, t } from "./i18n.js";
import { Source } from "./client/messages.js";

/** @typedef {{identity: string, name: string, lost: boolean, tracks: Map<string, {source: number}>}} Person */

/** More people are only counted. */
const NAME_LIMIT = 3;

/**
 * unheard returns a sentence about the people whose microphone does not reach this page, or "".
 * @param {{me: string | null, people: Map<string, Person>}} roster
 */
export function unheard({ me, people }) {
  const names = [...people.values()]
    .filter((p) => p.lost && p.identity !== me && [...p.tracks.values()].some((s) => s.source === Source.MICROPHONE))
    .map((p) => p.name);
  if (names.length > NAME_LIMIT) return t("unheardMany", { n: names.length });
  return names.length ? t("unheard", { names: new Intl.ListFormat(language).format(names) }) : "";
}
