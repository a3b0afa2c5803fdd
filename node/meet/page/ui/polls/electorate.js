// @ts-check
// The form in which the chair chooses who may vote, and records the proxies, without a list of members.
import { t } from "../../../../web/page/i18n.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import { actionForm, box, button, feedbackArea, hint, select } from "../../../../web/page/ui/widgets.js";
import {
  addProxy, chooseVoters, editProxy, isIdentified, possibleHolders, removeProxy, setVoter,
} from "../../state/polls/electorate.js";

/** @import { Electorate, State } from "../../state/polls/electorate.js" */

/** In characters, as on the server. */
const NAME_LIMIT = 60;

/** @param {number} key of a proxy */
const absentID = (key) => `vote-absent-${key}`;

/**
 * @param {Electorate} electorate
 * @param {string[]} missing the names of earlier voters who have no ballot now
 * @param {import("../../../../web/page/state/feedback.js").Feedback} feedback
 * @param {() => Promise<unknown>} open
 */
export function electorateForm(electorate, missing, feedback, open) {
  const { voters, proxies } = electorate.state;
  function add() {
    electorate.update(addProxy, { for: "", holder: "" });
    focus(absentID(electorate.state.lastKey));
  }
  const form = actionForm(feedback, "vote-open", open,
    feedbackArea(feedback),
    missing.length > 0 && h("p", { id: "vote-missing", class: "alert calm" },
      t("voteMissing", { names: missing.join(", ") })),
    memo("voters", [voters], () => voterList(electorate)),
    box("stack tight", proxies.map((proxy) => memo(String(proxy.key), [proxy], () => proxyRow(electorate, proxy)))),
    box("row", button(t("voteAddProxy"), { id: "vote-add-proxy", icon: "add", class: "small" }, add)));
  return h("form", { ...form.props, id: "voters" }, form.children);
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
    box("seats listing", people.map(({ id, name, kind }) => h("label", { class: "seat" },
      h("input", {
        type: "checkbox", value: id, checked: voters.includes(id),
        onchange: ({ target }) => electorate.update(setVoter, id, target.checked),
      }),
      h("bdi", {}, name), " ", h("small", {}, t(kind === "host" ? "markHost" : `visitor_${kind}`))))));
}

/**
 * @param {Electorate} electorate
 * @param {State["proxies"][number]} proxy
 */
function proxyRow(electorate, { key, for: absent, holder }) {
  const holders = possibleHolders(electorate.state).map(({ id, name }) => ({ value: id, label: name }));
  return h("div", { class: "proxy part", "data-focus-fallback": "vote-add-proxy" },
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
