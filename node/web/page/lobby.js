// The form before the meeting: name, room, devices and region.
import { millis, t } from "./i18n.js";
import { byRegion, list, probe } from "./client/regions.js";
import { capital, memory } from "./names.js";
import { isOpenInTab } from "./media/audiotab.js";
import { Preview } from "./preview.js";

const $ = (id) => document.getElementById(id);

export class Lobby {
  constructor(extension, controller, onJoin) {
    const { wish, needsToken, fixed = [] } = extension;
    this.fixed = fixed;
    this.controller = controller;
    this.nodes = [];
    this.regions = [];
    this.wanted = wish.region || "";
    this.onJoin = onJoin;
    $("name").value = wish.name || memory.get("name") || "";
    $("room").value = wish.room || memory.get("room") || "";
    $("token").value = wish.token || "";
    $("token-part").hidden = !needsToken;
    $("room").hidden = $("room").labels[0].hidden = fixed.includes("room");
    $("name").readOnly = fixed.includes("name");
    this.preview = new Preview(controller);
    $("join").addEventListener("submit", (event) => {
      event.preventDefault();
      this.submit();
    });
    this.room = extension.room ?? (() => $("room").value.trim());
    $("room").addEventListener("input", () => this.checkTabs());
    addEventListener("focus", () => this.checkTabs());
    this.measured = this.measure();
  }

  // show shows the form again, with the reason as a text, which can be an error.
  show(sentence = "", problem = false) {
    document.title = `${t("product")} – ${t("joinTitle")}`;
    $("lobby").hidden = false;
    this.busy(false);
    this.say(sentence, problem);
    this.preview.show();
    this.checkTabs();
    if (sentence) $("join").querySelector("h1").focus();
    else (["name", "room"].map($).find((input) => !input.value && !input.hidden) || $("go")).focus();
  }

  async checkTabs() { $("other-tab").hidden = !await isOpenInTab(this.room()); }

  hide() {
    $("lobby").hidden = true;
    this.preview.hide();
  }

  say(sentence, problem) {
    const p = $("problem");
    p.textContent = sentence;
    p.hidden = !sentence;
    p.classList.toggle("calm", !problem);
  }

  busy(on) {
    $("go").disabled = on;
    $("go").textContent = t(on ? "joining" : "join");
  }

  complain(input, key) {
    this.say(t(key), true);
    input.setAttribute("aria-invalid", "true");
    input.setAttribute("aria-describedby", "problem");
    input.addEventListener("input", () => {
      input.removeAttribute("aria-invalid");
      input.removeAttribute("aria-describedby");
    }, { once: true });
    input.focus();
  }

  async submit() {
    const name = $("name").value.trim(), room = $("room").value.trim(), token = $("token").value.trim();
    const overlong = [$("name"), $("room")].find((input) => input.validity.tooLong);
    if (overlong) return overlong.reportValidity();
    if (!name) return this.complain($("name"), "nameMissing");
    if (!room && !$("room").hidden) return this.complain($("room"), "roomMissing");
    if (!$("token-part").hidden && !token) return this.complain($("token"), "tokenMissing");
    for (const [field, value] of Object.entries({ name, room })) if (!this.fixed.includes(field)) memory.set(field, value);
    this.say("");
    this.busy(true);
    return this.onJoin({ name, room, token, region: this.chosen()?.region ?? this.wanted });
  }

  // take returns the region, which the user can change while waiting to be admitted.
  take() {
    const { url, region = this.wanted } = this.chosen() ?? {};
    return { url, region, regions: this.nodes };
  }

  chosen() {
    const radio = document.querySelector("input[name=region]:checked");
    return radio ? this.regions[Number(radio.value)] : undefined;
  }

  // measure lists the regions, and adds the round-trip time of each when it is known.
  async measure() {
    this.nodes = await list();
    this.regions = byRegion(this.nodes);
    const box = $("region-list");
    box.replaceChildren(...this.regions.map((r, i) => {
      const label = document.createElement("label");
      label.className = "choice";
      const radio = Object.assign(document.createElement("input"), { type: "radio", name: "region", value: String(i) });
      radio.addEventListener("change", () => { this.touched = true; });
      const place = document.createElement("span");
      place.textContent = capital(r.region);
      const detail = document.createElement("span");
      detail.className = "detail";
      Object.assign(r, { radio, detail });
      describe(r, t("measuring"));
      label.append(radio, place, detail);
      return label;
    }));
    $("regions").hidden = this.regions.length < 2;
    const wanted = this.regions.find((r) => r.region === this.wanted);
    if (wanted) {
      wanted.radio.checked = true;
      this.touched = true;
    }
    await Promise.all(this.regions.map(async (r) => {
      await probe(r);
      this.draw(r);
      this.prefer();
    }));
    const best = this.nearest();
    if (best) this.draw(best, true);
  }

  draw(r, nearest = false) {
    const far = Number.isNaN(r.rtt) ? t("away") : millis(r.rtt);
    describe(r, far, nearest ? t("nearest") : "");
  }

  nearest() {
    return this.regions.filter((r) => !Number.isNaN(r.rtt)).sort((a, b) => a.rtt - b.rtt)[0];
  }

  prefer() {
    const best = this.nearest();
    if (best && !this.touched) best.radio.checked = true;
  }
}

// describe sets the text next to a region's name.
function describe(r, ...facts) {
  r.detail.textContent = facts.filter(Boolean).join(" · ");
}
