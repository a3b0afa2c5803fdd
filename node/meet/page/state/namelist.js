// @ts-check
// The lists of people that hosts paste. The server reads them, and asks about the lines that may not name a person.
import { t } from "../../../web/page/i18n.js";

/**
 * @typedef {object} Problem a line that is not accepted
 * @property {number} line
 * @property {string} text
 * @property {string} reason
 * @property {string} [doubt] why it may not belong in the list. An answer settles that, without an edit.
 * @property {string} [group]
 *
 * @typedef {Record<string, boolean>} Answers by the text of a doubtful line: whether it belongs in the list
 */

/** @param {Problem} problem */
export function describeProblem({ line, text, reason, doubt, group }) {
  const sentence = t("listProblem", { line, text, reason: t(doubt ? `doubt_${doubt}` : `problem_${reason}`) });
  return group ? t("actionOn", { action: group, name: sentence }) : sentence;
}

/**
 * Says why a list was not saved.
 * @param {Problem[]} problems
 */
export function describeRefusal(problems) {
  const n = problems.filter(({ doubt }) => !doubt).length;
  return n > 0 ? t("listRefused", { n }) : t("listQuestions");
}

/**
 * Writes a list that the server reads back as it is. The quotes keep a name with a comma or a number together.
 * @param {{name: string, address?: string}[]} people
 */
export const formatList = (people) => people.map(({ name, address }) => {
  const written = /^\P{L}|[,;:&]| (et|and|und|en|[-–—]) /u.test(name) ? `"${name.replaceAll('"', '""')}"` : name;
  return address ? `${written} <${address}>` : written;
}).join("\n");
