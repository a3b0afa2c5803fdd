// The six rules about what a user has entered, and the record of how the pages kept them.

/** By the name under which an episode judges them. */
export const RULES = {
  survives: "a draft survives until it is saved or knowingly discarded",
  merges: "a save sends only what the user changed, and shows a conflict",
  audience: "a draft belongs to its audience",
  warns: "an action that cannot be undone says what is pending",
  arrives: "sent, saved and recorded mean that it arrived",
  pastes: "a pasted list gives the same members as a clean one",
};

/** @typedef {keyof typeof RULES} Rule */

export class Journal {
  /** @type {Record<Rule, {exercised: number, violations: string[]}>} */
  rules = Object.fromEntries(Object.keys(RULES).map((rule) => [rule, { exercised: 0, violations: [] }]));
  /** The violations, and the episodes in which a user could not continue. */
  failures = 0;
  /** Of the whole run. */
  steps = [];
  #episode = "";
  #firstStep = 0;

  /** @param {string} episode its title */
  start(episode) {
    this.#episode = episode;
    this.#firstStep = this.steps.length;
    this.note(`-- ${episode}`);
  }

  /** @param {string} step */
  note(step) {
    this.steps.push(`${new Date().toISOString().slice(11, 23)} ${step}`);
  }

  /**
   * Judges a situation in which a page could have broken a rule.
   * @param {Rule} rule
   * @param {string | false} violation
   */
  judge(rule, violation) {
    this.rules[rule].exercised++;
    if (!violation) return;
    this.rules[rule].violations.push(`${this.#episode}: ${violation}`);
    this.fail(`"${RULES[rule]}" is violated: ${violation}`);
  }

  /**
   * Prints a failure after the steps of its episode that are not printed yet.
   * @param {string} text
   */
  fail(text) {
    this.failures++;
    this.note(`FAILED: ${text}`);
    console.log(this.steps.slice(this.#firstStep).join("\n").replace(/^/gm, "     "));
    this.#firstStep = this.steps.length;
  }
}
