// @ts-check
// The dialog in which the chair chooses who may vote, and records the proxies, without a list of members.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import { actionForm, box, button, feedbackArea, hint, select, submitButton } from "../../../../web/page/ui/widgets.js";
import { codeOf } from "../../client/api.js";
import {
  addProxy, chooseVoters, editProxy, isIdentified, openForVoters, possibleHolders, proxiesOf, readProposal, removeProxy,
  votersOf,
} from "../../state/polls/electorate.js";
import { openWideDialog } from "../widedialog.js";
import { submitOpening, termsFields, unsavedTerms } from "./terms.js";

/** @import { Opening } from "../../state/polls/terms.js" */
/** @import { Polls } from "./context.js" */

/** In characters, as on the server. */
const NAME_LIMIT = 60;

/** @param {number | undefined} key of a proxy */
const absentID = (key) => `vote-absent-${key}`;

/**
 * @param {Polls} polls whose state has a new proposal
 * @param {Opening} opening
 */
export function askVoters(polls, opening) {
  const { loop } = polls, feedback = new Feedback();
  const open = () => loop.perform(openForVoters, opening).catch(async (err) => {
    if (codeOf(err) === "voter_left") await loop.perform(readProposal);
    throw err;
  });
  openWideDialog(opening.poll.question, "electorate", ({ close }) => {
    const { state } = loop, n = votersOf(state, opening).length + proxiesOf(state, opening).length;
    const form = actionForm(feedback, "vote-open", () => submitOpening(polls, opening, close, open),
      feedbackArea(feedback), electorateFields(loop, opening));
    return {
      body: h("form", { ...form.props, id: "voters" }, form.children),
      footer: [
        termsFields(polls, opening, state.proposal.rules),
        box("row end",
          unsavedTerms(polls, opening),
          h("p", { id: "vote-total", role: "status" }, t("voteBallots", { n })),
          submitButton(feedback, t("voteOpen"), { id: "vote-open", class: "primary", form: "voters" })),
      ],
    };
  });
}

/**
 * @param {Polls["loop"]} loop
 * @param {Opening} opening
 */
function electorateFields(loop, opening) {
  const { state } = loop, { proposal } = state, { missing } = proposal, voters = votersOf(state, opening);
  function add() {
    loop.update(addProxy, opening);
    focus(absentID(proxiesOf(loop.state, opening).at(-1)?.key));
  }
  return [
    missing.length > 0 && h("p", { id: "vote-missing", class: "alert calm" },
      t("voteMissing", { names: missing.join(", ") })),
    memo("voters", [proposal, voters.join()], () => voterList(loop, opening, new Set(voters))),
    box("stack tight", proxiesOf(state, opening).map((proxy) =>
      memo(String(proxy.key), [proposal, proxy.for, proxy.holder], () => proxyRow(loop, opening, proxy)))),
    box("row", button(t("voteAddProxy"), { id: "vote-add-proxy", icon: "add", class: "small" }, add)),
  ];
}

/**
 * @param {Polls["loop"]} loop
 * @param {Opening} opening
 * @param {Set<string>} voters
 */
function voterList(loop, opening, voters) {
  const { people } = loop.state.proposal;
  return h("fieldset", { class: "stack tight" },
    h("legend", {}, t("voteWho")),
    hint(t("voteWhoHint")),
    box("row",
      button(t("voteEveryone"), { id: "vote-everyone", class: "small" },
        () => loop.update(chooseVoters, opening, people, () => true)),
      button(t("voteIdentified"), { id: "vote-identified", class: "small" },
        () => loop.update(chooseVoters, opening, people, isIdentified))),
    box("seats listing", people.map(({ id, name, kind }, i) => h("label", { key: id, class: "seat" },
      h("input", {
        type: "checkbox", value: id, checked: voters.has(id),
        onchange: ({ target: { checked } }) => loop.update(chooseVoters, opening, [people[i]], () => checked),
      }),
      h("bdi", {}, name), " ", h("small", {}, t(kind === "host" ? "markHost" : `visitor_${kind}`))))));
}

/**
 * @param {Polls["loop"]} loop
 * @param {Opening} opening
 * @param {import("../../state/polls/electorate.js").ProxyRow} proxy
 */
function proxyRow(loop, opening, { key, for: absent, holder }) {
  const holders = possibleHolders(loop.state).map(({ id, name }) => ({ value: id, label: name }));
  return h("div", { class: "proxy part", "data-focus-fallback": "vote-add-proxy" },
    box("pair",
      h("label", {}, t("voteAbsent"), h("input", {
        id: absentID(key), required: true, maxlength: NAME_LIMIT, autocomplete: "off", value: absent,
        oninput: ({ target }) => loop.update(editProxy, opening, key, { for: target.value }),
      })),
      h("label", {}, t("voteHolder"), select({
        required: true, value: holder,
        onchange: ({ target }) => loop.update(editProxy, opening, key, { holder: target.value }),
      }, [{ value: "", label: "" }, ...holders]))),
    box("row",
      button(t("voteRemoveProxy"), { class: "plain caution small" }, () => loop.update(removeProxy, opening, key))));
}
