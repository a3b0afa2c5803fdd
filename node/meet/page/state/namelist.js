// @ts-check
// The lists of people that hosts paste. The server reads them.
import { t } from "../../../web/page/i18n.js";

/** @typedef {{line: number, text: string, reason: string, group?: string}} Problem a line that is not accepted */

/** @param {Problem} problem */
export function describeProblem({ line, text, reason, group }) {
  const sentence = t("listProblem", { line, text, reason: t(`problem_${reason}`) });
  return group ? t("actionOn", { action: group, name: sentence }) : sentence;
}

/**
 * Writes a list that the server reads back as it is. The quotes keep a name with a comma or a number together.
 * @param {{name: string, address?: string}[]} people
 */
export const formatList = (people) => people.map(({ name, address }) => {
  const written = /^\P{L}|[,;&]| (et|and) /u.test(name) ? `"${name.replaceAll('"', '""')}"` : name;
  return address ? `${written} <${address}>` : written;
}).join("\n");
