// @ts-check
// The lines of a pasted list that the server has not accepted.
import { h } from "../../../web/page/ui/elements.js";
import { describeProblem } from "../state/namelist.js";

/** @param {import("../state/namelist.js").Problem[]} problems */
export const problemList = (problems) => problems.length > 0
  && h("ul", { class: "problems", role: "list" }, problems.map((problem) => h("li", {}, describeProblem(problem))));
