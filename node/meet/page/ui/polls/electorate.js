// @ts-check
// The dialog in which the chair chooses who may vote, records the proxies, and opens the vote.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import {
  actionForm, box, button, choice, feedbackArea, hint, select, submitButton,
} from "../../../../web/page/ui/widgets.js";
import {
  Electorate, addProxy, chooseVoters, editProxy, isIdentified, possibleHolders, removeProxy, setVoter,
} from "../../state/polls/electorate.js";

/** @import { State, Voters } from "../../state/polls/electorate.js" */

/** In characters, as on the server. */
const NAME_LIMIT = 60;

/** @param {number} key of a proxy */
const absentID = (key) => `vote-absent-${key}`;

/**
 * @param {import("../../state/polls/agenda.js").Agenda} agenda
 * @param {import("../../state/polls/results.js").Poll} poll
 * @param {Voters} previous
 */
export function chooseElectorate(agenda, poll, previous) {
  const electorate = new Electorate(previous), feedback = new Feedback();
  async function open() {
    await agenda.open(poll, electorate.request);
    dialog.close();
  }
  function add() {
    electorate.update(addProxy, { for: "", holder: "" });
    focus(absentID(electorate.state.lastKey));
  }
  const dialog = openDialog(poll.question, ({ close }) => {
    const { voters, proxies } = electorate.state;
    return actionForm(feedback, "vote-open", open,
      memo("voters", [voters], () => voterList(electorate)),
      box("stack tight", proxies.map((proxy) => memo(String(proxy.key), [proxy], () => proxyRow(electorate, proxy)))),
      box("row", button(t("voteAddProxy"), { id: "vote-add-proxy", icon: "add", class: "small" }, add)),
      h("p", { id: "vote-total", role: "status" }, t("voteBallots", { n: voters.length + proxies.length })),
      feedbackArea(feedback),
      box("row end",
        button(t("cancel"), {}, close),
        submitButton(feedback, t("voteOpen"), { id: "vote-open", class: "primary" })));
  }, { class: "sheet activity" });
}

/** @param {Electorate} electorate */
function voterList(electorate) {
  const { people, voters } = electorate.state;
  return h("fieldset", { class: "stack tight" },
    h("legend", {}, t("voteWho")),
    hint(t("voteWhoHint")),
    box("row",
      button(t("voteEveryone"), { id: "vote-everyone", class: "small" },
        () => electorate.update(chooseVoters, () => true)),
      button(t("voteIdentified"), { id: "vote-identified", class: "small" },
        () => electorate.update(chooseVoters, isIdentified))),
    box("choices listing", people.map(({ id, name, kind }) => choice({
      type: "checkbox", value: id, checked: voters.includes(id),
      onchange: ({ target }) => electorate.update(setVoter, id, target.checked),
    }, name, t(kind === "host" ? "markHost" : `visitor_${kind}`)))));
}

/**
 * @param {Electorate} electorate
 * @param {State["proxies"][number]} proxy
 */
function proxyRow(electorate, { key, for: absent, holder }) {
  const holders = possibleHolders(electorate.state).map(({ id, name }) => ({ value: id, label: name }));
  return h("div", { class: "proxy part stack tight", "data-focus-fallback": "vote-add-proxy" },
    box("pair",
      h("label", {}, t("voteAbsent"), h("input", {
        id: absentID(key), required: true, maxlength: NAME_LIMIT, autocomplete: "off", value: absent,
        oninput: ({ target }) => electorate.update(editProxy, key, { for: target.value }),
      })),
      h("label", {}, t("voteHolder"), select({
        required: true, value: holder,
        onchange: ({ target }) => electorate.update(editProxy, key, { holder: target.value }),
      }, [{ value: "", label: "" }, ...holders]))),
    box("row",
      button(t("voteRemoveProxy"), { class: "plain caution small" }, () => electorate.update(removeProxy, key))));
}
