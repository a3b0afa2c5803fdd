// @ts-check
// The poll that was opened last: the user's ballots while it is open, and then its result.
import { element } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { put } from "../../../web/page/tile.js";
import { KeyedList, box, button, choice, heading, hint } from "../widgets.js";
import { choicesOf, resultOf, tally, turnoutOf } from "./results.js";

/** @import { Poll } from "./results.js" */

/**
 * @typedef {object} Actions
 * @property {import("./ballots.js").Ballots} ballots
 * @property {(sending: Promise<unknown>) => Promise<void>} follow redraws while ballots are sent
 * @property {import("../incall.js").Command} command
 * @property {(poll: Poll) => Promise<Poll>} load
 * @property {import("../widgets.js").Feedback} feedback
 */

export class CurrentPoll {
  #poll;
  #actions;
  #turnout = Object.assign(hint(""), { id: "poll-turnout" });
  /** Says what has become of the user's ballots. */
  #status = element("div", { id: "poll-status", className: "stack tight", role: "status" });
  #forms;
  #result;
  #retry;
  #close;

  /**
   * @param {Poll} poll
   * @param {Actions} actions
   */
  constructor(poll, actions) {
    this.#poll = poll;
    this.#actions = actions;
    const { ballots, follow, command, feedback } = actions, title = heading("h3", poll.question);
    this.#forms = new KeyedList(box("stack"), title);
    this.#result = new KeyedList(box("stack"), title);
    this.#retry = feedback.button(t("voteRetry"), { id: "poll-retry", className: "primary" },
      () => follow(ballots.settle(poll)));
    this.#close = feedback.button(t("pollClose"), { id: "poll-close" },
      () => command(`/polls/${poll.id}/close`));
    const kind = hint(`${t(`poll_${poll.kind}`)}. ${t(`poll_${poll.kind}_hint`)}`);
    this.root = box("current stack tight", title, kind, this.#forms.root, this.#status, this.#retry, this.#result.root,
      this.#turnout, this.#close);
  }

  /**
   * @param {Poll} poll
   * @param {boolean} moderates
   */
  draw(poll, moderates) {
    const { ballots, load } = this.#actions, sent = ballots.of(poll), closed = poll.state === "closed";
    const unsent = (poll.ballots ?? []).filter(({ number }) => !sent.some((entry) => entry.number === number));
    const blank = poll.state === "open" ? unsent.filter(({ cast }) => !cast) : [];
    this.#forms.update(blank, ({ number }) => String(number), (ballot) => ({ root: this.#form(ballot) }));

    const lines = [
      ...sent.map((entry) => this.#describe(entry, poll)),
      ...unsent.filter(({ cast }) => cast).map(() => t("voteCastElsewhere")),
      poll.state === "open" && !poll.ballots?.length ? t("error_no_ballot") : "",
      poll.state === "closing" ? t("voteCounting") : "",
    ].filter(Boolean);
    if (lines.join("") !== this.#status.textContent) {
      this.#status.replaceChildren(...lines.map((line) => element("p", {}, line)));
    }
    this.#retry.hidden = !sent.some((entry) => entry.state === "pending" && !ballots.isSending(entry));

    const receipts = sent.flatMap(({ receipt }) => receipt ?? []);
    this.#result.update(poll.counts ? [poll] : [], () => JSON.stringify([closed, poll.counts, receipts]),
      () => ({ root: closed ? resultOf(poll, () => load(poll), receipts) : tally(poll) }));
    put(this.#turnout, turnoutOf(poll));
    this.#turnout.hidden = closed;
    this.#close.hidden = closed || !moderates;
  }

  /**
   * @param {import("./ballots.js").Entry} entry
   * @param {Poll} poll
   */
  #describe(entry, { kind }) {
    const { state, receipt, error, proxyFor: name } = entry;
    const text = {
      pending: () => t(this.#actions.ballots.isSending(entry) ? "voteSending" : "voteUnconfirmed"),
      counted: () => t(receipt ? "voteReceipt" : kind === "quick" ? "pollAnswered" : "voteCounted", { receipt }),
      refused: () => t(["already_voted", "poll_closed", "poll_full"].includes(error ?? "") ? `error_${error}`
        : "voteRefused"),
    }[state]();
    return name ? t("actionOn", { action: t("voteProxyBallot", { name }), name: text }) : text;
  }

  /** @param {{number: number, proxy_for?: string}} ballot */
  #form({ number, proxy_for: name }) {
    const { ballots, follow, feedback } = this.#actions, poll = this.#poll, quick = poll.kind === "quick";
    const legend = name ? t("voteProxyBallot", { name }) : t(quick ? "pollOwnAnswer" : "voteOwnBallot");
    const choices = choicesOf(poll).map((label, i) =>
      choice(element("input", { type: "radio", name: "choice", value: String(i), required: true }), label, ""));
    return feedback.form((fields) => follow(ballots.cast(poll, number, Number(fields.choice), name)),
      element("fieldset", {}, element("legend", {}, legend), box("choices", ...choices)),
      button(t(quick ? "pollAnswer" : "voteCast"), { className: "cast primary" }));
  }
}
