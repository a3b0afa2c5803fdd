// The page's languages: their files, and the grammar of their sentences.
import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { TEXTS } from "../browser/loadfailure.js";
import { LANGUAGES } from "../browser/language.js";
import { fill } from "../catalogue.js";
import { sectionsOf, strings } from "../../../../bench/e2e/lib/texts.mjs";

const NODE = new URL("../../../", import.meta.url);
const formsOf = (text) => (typeof text === "string" ? [text] : Object.values(text));
const placesOf = (text) => [...new Set(text.match(/\{\w+\}/g))].sort();

/** Returns the first group of each match in the files of node/meet and node/web whose names match. */
function scan(names, pattern) {
  const files = ["meet/", "web/"].flatMap((directory) =>
    readdirSync(new URL(directory, NODE), { recursive: true }).map((name) => directory + name));
  const found = files.filter((name) => names.test(name) && !name.startsWith("web/assets/bundles/"))
    .flatMap((name) => [...readFileSync(new URL(name, NODE), "utf8").matchAll(pattern)].map((match) => match[1]));
  assert.ok(found.length > 0, `nothing matches ${pattern}`);
  return found;
}

test("every language has a file with the same keys, placeholders and plurals", () => {
  assert.deepEqual(readdirSync(new URL("web/page/texts", NODE)), LANGUAGES.map((tag) => `${tag}.json`).sort());
  for (const language of LANGUAGES) {
    assert.deepEqual(Object.values(sectionsOf(language)).flatMap(Object.keys), Object.keys(strings.en), language);
    for (const [key, english] of Object.entries(strings.en)) {
      const text = strings[language][key], where = `${key} in ${language}`;
      if (typeof english !== "string") assert.ok(text.one && text.other, where);
      for (const form of formsOf(text)) {
        assert.ok(form || key === "translationNote", where);
        assert.deepEqual(placesOf(form), placesOf(formsOf(english)[0]), where);
      }
    }
  }
  assert.deepEqual(LANGUAGES.filter((language) => strings[language].translationNote), ["de", "nl"]);
});

test("the message about a failed load exists in every language", () => {
  for (const language of LANGUAGES) assert.ok(language in TEXTS, language);
});

test("every text that the code names, and every error code, exists", () => {
  const calls = scan(/\.js$/, /\bt\(([^(){}[`,]*)/g).flatMap((call) =>
    [...call.matchAll(/(?<![=!]= )"(\w+)"/g)].map(([, key]) => key));
  // No page calls the application API, or shows an error of the chat history.
  const codes = scan(/(?<!_test|application)\.go$/, /(?:\{|Fail\()http\.Status\w+, "(?!unauthenticated)([a-z_]+)"/g);
  const used = [...calls, ...codes.map((code) => `error_${code}`), ...scan(/\.go$/, /\.Text\("(\w+)"[,)]/g)];
  assert.deepEqual(used.filter((key) => !(key in strings.en)), []);
});

test("the guide names existing labels, and has its screenshots in every language", () => {
  for (const [key, text] of Object.entries(sectionsOf("en").guide)) {
    for (const place of placesOf(text)) assert.ok(place.slice(1, -1) in strings.en, `${place} in ${key}`);
    for (const language of LANGUAGES) {
      const screenshot = `meet/page/guide/${key.split("_")[1]}-${language}.webp`;
      assert.ok(existsSync(new URL(screenshot, NODE)), screenshot);
    }
  }
});

const say = (language, key, values) => fill(strings[language][key], values, language).replace(/\s/g, " ");

test("plurals follow each language's rule", () => {
  assert.deepEqual([0, 1, 2, 1200].map((n) => say("fr", "audienceOf", { n }).split(" dans")[0]),
    ["0 personne", "1 personne", "2 personnes", "1 200 personnes"]);
  assert.deepEqual([0, 1].map((n) => say("en", "audienceOf", { n }).split(" in")[0]), ["0 people are", "1 person is"]);
  assert.equal(say("fr", "unreadChat", { n: 1 }), "Discussion, 1 message non lu");
  assert.equal(say("de", "unreadChat", { n: 2 }), "Chat, 2 ungelesene Nachrichten");
});

test("French elides de before a vowel, and Dutch does not", () => {
  assert.deepEqual(["Odile", "Émile", "Hélène", "Yves", "Yann", "Karim"].map((name) => say("fr", "screenOf", { name })),
    ["d’Odile", "d’Émile", "d’Hélène", "d’Yves", "de Yann", "de Karim"].map((end) => `Écran ${end}`));
  assert.equal(fill("de {x}", { x: "opname" }, "nl"), "de opname");
});

test("a value stays text, and one from right to left is isolated", () => {
  assert.equal(say("en", "said", { name: "{text}", text: "$&" }), "{text}: $&");
  assert.equal(say("en", "you", { name: "ليلى" }), "\u2068ليلى\u2069 (you)");
});

test("each language has one word for a host", () => {
  const others = {
    en: /moderator/i, fr: /modérateur|animateur|hôte/i, de: /moderator|gastgeber/i, nl: /moderator|host/i,
  };
  for (const [language, word] of Object.entries(others)) {
    assert.deepEqual(Object.values(strings[language]).flatMap(formsOf).filter((text) => word.test(text))
      .filter((text) => !/localhost|\{host/.test(text)), []);
  }
});

test("the accessible name of an editing tool contains its label (WCAG 2.5.3)", () => {
  for (const texts of Object.values(strings)) {
    for (const tool of ["listen", "split", "merge", "insert"]) {
      assert.match(texts[`tool_${tool}_description`], new RegExp(`(^| )${texts[`tool_${tool}`]}`, "i"));
    }
  }
});
