// One host at one form, and the model of their draft, against which the screen and the stored values are judged.
import { assert, until } from "../../../lib/check.mjs";
import { shuffled } from "./plan.mjs";
import { eventually } from "./user.mjs";

const CONFLICT = "[data-draft=draftKeepMine]", ERROR = ".alert.error:not(:empty), #outcome";
/** A save may meet a conflict and the rate limit, each more than once. */
const SAVE_ATTEMPT_LIMIT = 5;

const show = JSON.stringify;

export class Editor {
  /** @type {Map<string, {value: unknown, seen: unknown}>} by field: what the host entered, and what that replaced */
  draft = new Map();
  /** @type {Editor} the other host's, at the same form */
  rival;
  /** What was stored when the draft was started. */
  #base = {};

  /**
   * @param {import("./stage.mjs").Stage} stage
   * @param {import("./user.mjs").User} user
   * @param {import("./forms.mjs").Form} form
   */
  constructor(stage, user, form) {
    Object.assign(this, { stage, user, form, journal: stage.journal });
  }

  /**
   * Returns an editor for each of the two hosts.
   * @param {import("./stage.mjs").Stage} stage
   * @param {import("./forms.mjs").Form} form
   */
  static pair(stage, form) {
    const [one, other] = stage.hosts.map((host) => new Editor(stage, host, form));
    return [Object.assign(one, { rival: other }), Object.assign(other, { rival: one })];
  }

  get #entered() { return Object.fromEntries([...this.draft].map(([name, { value }]) => [name, value])); }

  async stored() {
    const found = await this.form.stored(this.stage.server, this.#entered, this.user);
    if (found.length > 1) this.journal.judge("arrives", `${this.form.name} is stored ${found.length} times`);
    return Object.fromEntries(Object.keys(this.form.fields).map((name) => [name, found[0]?.[name]]));
  }

  /** Goes to the form from wherever the host is. */
  async open() {
    const { user, form: { name, screen, opener, save } } = this, { page } = user;
    const path = screen === "home" ? "/m/" : `${this.stage.server.path}#${screen}`, link = `main a[href="${path}"]`;
    const there = page.url() === user.origin + path;
    if (there && user.form === this.form && await user.sees(save)) return;
    user.note(`opens ${name}`);
    if (!there) {
      const linked = await user.sees(link) && !await user.sees("dialog[open]");
      await (linked ? user.press(link) : page.goto(user.origin + path));
    }
    await user.waitFor(`main#${screen}`);
    if (opener) {
      await user.waitFor(opener);
      await user.closeDialogs(); // a page may reopen the dialog of any draft
      await user.press(opener);
    }
    await user.waitFor(save);
    user.form = this.form;
  }

  /**
   * The host first reloads if the field is out of date. The page could otherwise refresh it at any moment, and the model
   * would not know which value they have replaced.
   * @param {string} name of a field
   * @param {unknown} value
   */
  async enter(name, value) {
    const { user, form: { fields, creates } } = this, stored = await this.stored();
    if (!creates && !this.draft.has(name) && await fields[name].read(user.page) !== stored[name]) {
      await user.reload();
      await this.resume();
    }
    if (!this.draft.size) this.#base = stored;
    await this.#write(name, { value, seen: this.draft.get(name)?.seen ?? stored[name] });
  }

  async #write(name, edit) {
    this.user.note(`enters ${show(edit.value)} as ${name}`);
    await this.form.fields[name].write(this.user.page, edit.value);
    this.draft.set(name, edit);
  }

  /**
   * Gives fields values that are neither stored nor part of a draft, where there are any. A page may forget an edit
   * once it has seen that value stored, and the model cannot know whether it has.
   * @param {import("./plan.mjs").Random} random
   * @param {string[]} names
   */
  async change(random, names) {
    const stored = await this.stored();
    for (const name of names) {
      const known = [stored[name], ...[this, this.rival].flatMap(({ draft }) => Object.values(draft.get(name) ?? {}))];
      const values = shuffled(random, this.form.fields[name].values(this.stage, random));
      const value = values.find((other) => !known.includes(other));
      if (value !== undefined) await this.enter(name, value);
    }
  }

  /** Returns to the form, which must show the draft. The host enters again what is lost. */
  async resume() {
    await this.open();
    if (!this.draft.size) return;
    const { user: { page }, form: { fields } } = this, lost = [];
    for (const [name, { value }] of this.draft) {
      const shown = await fields[name].read(page);
      if (shown !== value) lost.push({ name, value, shown });
    }
    const describe = ({ name, value, shown }) => `${name} is ${show(shown)}, not ${show(value)}`;
    this.journal.judge("survives", lost.map(describe).join("; "));
    for (const { name, value, shown } of lost) await this.#write(name, { value, seen: shown });
  }

  /** Discards the draft. A page that offers no way to do that loses it in a reload. */
  async discard() {
    const { user, form: { opener, discard = "[data-draft=discard]" } } = this;
    user.note("discards the draft");
    this.draft.clear();
    const button = `${opener ? "dialog[open]" : "main"} ${discard}`;
    if (!await user.sees(button)) return user.reload();
    await user.press(button);
    if (await user.sees("#confirm-yes")) await user.confirm();
    return user.closeDialogs();
  }

  /** @returns {Promise<"conflict" | "refused" | "saved" | "">} what the page says about the last save, if it has ended */
  #outcome() {
    return this.user.page.evaluate(([save, conflict, error]) => {
      const sees = (selector) => [...document.querySelectorAll(selector)].some((element) => element.checkVisibility());
      if (sees(`:is(${save})[aria-disabled=true]`)) return "";
      if (sees(conflict)) return "conflict";
      if (sees(error)) return "refused";
      return !sees(save) || sees(`${sees("dialog[open]") ? "dialog[open] " : ""}.toast:not(:empty)`) ? "saved" : "";
    }, [this.form.save, CONFLICT, ERROR]);
  }

  /** Waits for the end of a save, and answers its questions. */
  async conclude() {
    const { user, form } = this;
    let outcome;
    await until("the save ends", 4, async () => {
      outcome = await this.#outcome();
      return !await form.answer?.(user) && outcome !== "";
    });
    user.note(`is told: ${outcome} ${await user.reads(ERROR)}`);
    return outcome;
  }

  async pressSave() {
    this.user.note("presses Save");
    await this.user.press(this.form.save);
  }

  /**
   * Presses Save once, and judges what the page says and what is stored.
   * @param {{offline?: boolean}} [options]
   */
  async trySave({ offline } = {}) {
    const before = await this.stored();
    if (offline) {
      await this.user.outage(() => this.pressSave(), async () =>
        this.journal.judge("arrives", await this.#outcome() === "saved" && "the page says saved without a network"));
    } else await this.pressSave();
    const outcome = await this.conclude(), { failures } = this.journal;
    this.#judge(outcome, before, await this.stored());
    if (outcome === "saved") this.draft.clear();
    if (this.journal.failures > failures) await this.discard();
  }

  /** Returns the fields of the draft that someone else has given another value. */
  #conflicts(stored) {
    if (this.form.creates) return [];
    return [...this.draft].filter(([name, { value, seen }]) => ![value, seen].includes(stored[name])).map(([name]) => name);
  }

  #judge(outcome, before, after) {
    const conflicts = this.#conflicts(before), names = Object.keys(before);
    const describe = (name) => `${name} was ${show(before[name])}, and is ${show(after[name])}`;
    const theirs = this.form.creates ? [] : names.filter((name) => !this.draft.has(name) || conflicts.includes(name));
    const overwritten = theirs.filter((name) => after[name] !== before[name]).map(describe).join("; ");
    if (overwritten || theirs.some((name) => before[name] !== this.#base[name] || conflicts.includes(name))) {
      this.journal.judge("merges", overwritten || (conflicts.length > 0 && outcome === "saved" && "no conflict is shown"));
    }
    if (outcome !== "saved") return;
    const missing = [...this.draft].filter(([name, { value }]) => !conflicts.includes(name) && after[name] !== value);
    this.journal.judge("arrives", missing.map(([name]) => `the page says saved, but ${describe(name)}`).join("; "));
  }

  /**
   * Saves, and decides each conflict at random.
   * @param {import("./plan.mjs").Random} random
   * @param {{offline?: boolean}} [options] for the first attempt
   */
  async save(random, options) {
    const keepsOwn = random.below(2) === 0;
    for (let attempt = 0; this.draft.size > 0; attempt++) {
      assert(attempt < SAVE_ATTEMPT_LIMIT, `${this.user.name} cannot save ${this.form.name}`);
      await this.trySave(attempt === 0 ? options : {});
      if (this.draft.size > 0) await this.#resolve(keepsOwn, attempt > 0);
    }
  }

  async #resolve(keepsOwn, retried) {
    const { user } = this, stored = await this.stored();
    if (!await eventually(() => user.sees(CONFLICT), 0.3)) {
      // An error that persists also shows a conflict, but leaves no choice.
      if (retried && !this.form.creates && show(stored) !== show(this.#base)) await this.discard();
      return;
    }
    user.note(keepsOwn ? "keeps their own changes" : "takes the other host's changes");
    await user.press(keepsOwn ? CONFLICT : "[data-draft=draftTakeTheirs]");
    for (const name of this.#conflicts(stored)) {
      if (keepsOwn) this.draft.get(name).seen = stored[name];
      else this.draft.delete(name);
    }
    this.#base = stored;
    await this.resume();
  }
}
