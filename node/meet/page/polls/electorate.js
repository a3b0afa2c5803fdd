// @ts-check
// The dialog in which the chair chooses who may vote, records the proxies, and opens the vote.
import { element } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { put } from "../../../web/page/tile.js";
import { Feedback, box, button, choice, hint, openDialog } from "../widgets.js";

/**
 * @typedef {{id: string, name: string, kind: "host" | "user" | "guest" | "phone"}} Candidate
 * @typedef {{for: string, holder: string}} Proxy
 * @typedef {{people: Candidate[], voters: string[], proxies: Proxy[]}} Voters the last two are of the previous vote
 */

/** In characters, as on the server. */
const NAME_LIMIT = 60;

/** @param {Candidate} person */
const isIdentified = ({ kind }) => kind === "host" || kind === "user";

/**
 * @param {import("./results.js").Poll} poll
 * @param {Voters} previous
 * @param {import("../incall.js").Command} command
 */
export function chooseElectorate(poll, { people, voters, proxies }, command) {
  const feedback = new Feedback(), total = element("p", { id: "vote-total", role: "status" });
  const boxes = people.map((person) => element("input", {
    type: "checkbox", value: person.id, checked: voters.length ? voters.includes(person.id) : isIdentified(person),
  }));
  /** @type {Set<{name: HTMLInputElement, holder: HTMLSelectElement}>} */
  const rows = new Set();
  const chosen = () => boxes.filter(({ checked }) => checked).map(({ value }) => value);
  const count = () => put(total, t("voteBallots", { n: chosen().length + rows.size }));
  /** @type {(label: string, id: string, wanted: (person: Candidate) => boolean) => HTMLElement} */
  const select = (label, id, wanted) => button(label, { id, className: "small" }, () => {
    boxes.forEach((input, i) => { input.checked = wanted(people[i]); });
    count();
  });

  const proxyList = box("stack tight");
  const add = button(t("voteAddProxy"), { id: "vote-add-proxy", icon: "add", className: "small" },
    () => addProxy({ for: "", holder: "" }).focus());
  /** @param {Proxy} proxy */
  function addProxy(proxy) {
    const name = element("input", { value: proxy.for, required: true, maxLength: NAME_LIMIT, autocomplete: "off" });
    const holders = people.filter(({ kind }) => kind !== "phone").map((person) => new Option(person.name, person.id));
    const holder = element("select", { required: true }, new Option("", ""), ...holders);
    holder.value = proxy.holder;
    const row = { name, holder }, remove = button(t("voteRemoveProxy"), { className: "plain caution small" }, () => {
      rows.delete(row);
      root.remove();
      add.focus();
      count();
    });
    const root = proxyList.appendChild(box("proxy part stack tight", box("pair",
      element("label", {}, t("voteAbsent"), name), element("label", {}, t("voteHolder"), holder)), box("row", remove)));
    rows.add(row);
    count();
    return name;
  }

  async function open() {
    const held = [...rows].map(({ name, holder }) => ({ for: name.value, holder: holder.value }));
    await command(`/polls/${poll.id}/open`, { voters: chosen(), proxies: held });
    dialog.close();
  }
  const labelOf = (/** @type {Candidate} */ { kind }) => t(kind === "host" ? "markHost" : `visitor_${kind}`);
  const list = box("choices listing", ...people.map((person, i) => choice(boxes[i], person.name, labelOf(person))));
  list.onchange = count;
  const dialog = openDialog(poll.question, feedback.form(open,
    element("fieldset", { className: "stack tight" }, element("legend", {}, t("voteWho")), hint(t("voteWhoHint")),
      box("row", select(t("voteEveryone"), "vote-everyone", () => true),
        select(t("voteIdentified"), "vote-identified", isIdentified)), list),
    proxyList, box("row", add), total, feedback.root,
    box("row end", button(t("cancel"), {}, () => dialog.close()),
      button(t("voteOpen"), { id: "vote-open", className: "primary" }))));
  dialog.classList.add("activity");
  for (const proxy of proxies) addProxy(proxy);
  count();
}
