// @ts-check
// The lines of a pasted list that the server has not accepted, and the question about each doubtful one.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, button } from "../../../web/page/ui/widgets.js";
import { describeProblem } from "../state/namelist.js";

/** @import { Answers, Problem } from "../state/namelist.js" */

/**
 * @param {Problem[]} problems
 * @param {Answers} answers the next save sends them
 * @param {(answers: Answers) => void} answer gets all answers after the user has given one
 */
export function problemList(problems, answers, answer) {
  const doubtful = problems.filter(({ doubt }) => doubt);
  /** @type {(some: Problem[], belongs: boolean) => void} */
  const settle = (some, belongs) =>
    answer({ ...answers, ...Object.fromEntries(some.map(({ text }) => [text, belongs])) });
  /** @type {(problem: Problem, belongs: boolean) => ReturnType<typeof h>} */
  const option = (problem, belongs) => button(t(belongs ? "listInclude" : "listLeaveOut"), {
    class: "small", "data-answer": String(belongs), "aria-pressed": answers[problem.text] === belongs,
  }, () => settle([problem], belongs));
  /** @param {Problem} problem */
  const item = (problem) => h("li", {}, h("span", {}, describeProblem(problem)), problem.doubt
    && h("div", { class: "row", role: "group", "aria-label": problem.text }, option(problem, true), option(problem, false)));
  return problems.length > 0 && box("stack tight",
    h("ul", { class: "problems", role: "list", tabindex: 0, "aria-label": t("listProblems") }, problems.map(item)),
    doubtful.length > 1 && box("row end",
      button(t("listIncludeAll"), { id: "list-include-all", class: "small" }, () => settle(doubtful, true)),
      button(t("listLeaveOutAll"), { id: "list-leave-all", class: "small" }, () => settle(doubtful, false))));
}
