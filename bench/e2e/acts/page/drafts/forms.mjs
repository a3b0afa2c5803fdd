// The forms outside the call: how a host reaches each, what they can enter, and what the server has stored of it.
import { inventMembers, namesMember } from "./pastes.mjs";

/**
 * @typedef {object} Field
 * @property {(page: import("playwright-core").Page) => Promise<unknown>} read
 * @property {(page: import("playwright-core").Page, value: any) => Promise<unknown>} write
 * @property {(stage: import("./stage.mjs").Stage, random: object) => unknown[]} values that a user might enter next
 *
 * @typedef {object} Form
 * @property {string} name
 * @property {"home" | "settings" | "activities" | "recordings"} screen
 * @property {string} [opener] the button of its dialog
 * @property {string} save its buttons
 * @property {string} [discard] its button for that, unless it has the usual one
 * @property {Record<string, Field>} fields
 * @property {(user: import("./user.mjs").User) => Promise<boolean>} [answer] answers what a save asks about the content,
 *   and reports whether there was a question
 * @property {boolean} [creates] each save stores something new, and needs all fields
 * @property {(server: import("./server.mjs").Server, entered: object, user: object) => Promise<object[]>} stored the
 *   values of the fields. A form that creates returns everything that has the entered name.
 */

/** The ID of the prepared poll that both hosts edit. */
export const SHARED_POLL = "shared";
/** Starts its question, by which a host finds it. */
export const SHARED_QUESTION = "Shared question";

/** @type {(selector: string, values: Field["values"]) => Field} */
const text = (selector, values) =>
  ({ values, read: (page) => page.inputValue(selector), write: (page, value) => page.fill(selector, value) });

/** @type {(selector: string, noun: string) => Field} */
const line = (selector, noun) => text(selector, ({ unique }) => [unique(noun)]);

/** @type {(name: string) => Field} */
const toggle = (name) => ({
  values: () => [false, true], read: (page) => page.isChecked(`[name=${name}]`),
  write: (page) => page.press(`[name=${name}]`, "Space"),
});

/** @type {Field} */
const access = {
  values: () => ["colleagues", "waiting_room", "signed_in", "link"],
  read: (page) => page.getAttribute("[name=access]:checked", "value"),
  write: (page, value) => page.press(`[name=access][value=${value}]`, "Space"),
};

/** @type {Field} */
const chatMode = {
  values: () => ["everyone", "hosts", "off"], read: (page) => page.inputValue("#preset-chat"),
  write: (page, value) => page.selectOption("#preset-chat", value),
};

const title = line("#meeting-title", "Meeting");
const choices = text("#poll-choices", ({ unique }) => [`${unique("Choice")}\n${unique("Choice")}`]);
const passage = (index) => line(`.passage:nth-child(${index + 1}) textarea`, "Correction");

async function storedPolls(server, matches) {
  const { others = [] } = await server.get("polls?all");
  return others.filter(matches).map((poll) => ({ question: poll.question, choices: poll.choices.join("\n") }));
}

async function storedTranscript(server) {
  const transcripts = (await server.get("files")).items.filter(({ kind }) => kind === "transcript");
  const { formats } = transcripts.find(({ edition }) => edition) ?? transcripts[0];
  const { segments } = await server.request("GET", formats.find(({ format }) => format === "json").url);
  return [{ first: segments[0].text, second: segments[1].text }];
}

/** The host tells members from other lines, and agrees that the members whom the list lacks have left. */
async function answerAboutMembers(user) {
  const { page } = user;
  if (await user.sees("#confirm-yes")) {
    await user.confirm();
    return true;
  }
  const doubts = await page.locator(".problems [role=group]:not(:has([aria-pressed=true]))").evaluateAll((groups) =>
    groups.map(({ ariaLabel }) => ariaLabel));
  for (const doubt of doubts) {
    user.note(`is asked about "${doubt}"`);
    const answers = page.getByRole("group", { name: doubt, exact: true });
    await answers.locator(`[data-answer=${namesMember(doubt)}]`).first().press("Enter");
  }
  const departures = await page.locator("select[id^=successor-]:has(option[value='?'])").evaluateAll((menus) =>
    menus.map(({ id }) => id));
  for (const id of departures) await page.selectOption(`#${id}`, { value: "" });
  if (doubts.length + departures.length === 0) return false;
  await user.press(MEMBERS.save);
  return true;
}

/** @type {Form} */
export const MEMBERS = {
  name: "the members", screen: "activities", opener: "#council-members", save: "#members-save", answer: answerAboutMembers,
  fields: { list: text("#members-list", (_, random) => [inventMembers(random).map(({ name }) => name).join("\n")]) },
  async stored(server) {
    const { members } = await server.get("council");
    return [{ list: members.map(({ name, address }) => (address ? `${name} <${address}>` : name)).join("\n") }];
  },
};

/** @type {Form[]} */
export const FORMS = [
  {
    name: "the settings", screen: "settings", save: "#save, #save-presets",
    fields: {
      title, access, attendance: toggle("attendance"), screen_share: toggle("screen_share"),
      private_chat: toggle("private_chat"), chat: chatMode,
    },
    stored: async (server) =>
      [{ attendance: false, screen_share: false, private_chat: false, ...await server.post("open") }],
  },
  {
    name: "a new meeting", screen: "home", opener: "#new-meeting", save: "#create", discard: "button:has-text('Cancel')",
    creates: true, fields: { title, access },
    stored: async (server, entered, user) =>
      (await server.meetingsOf(user)).filter((meeting) => meeting.title === entered.title),
  },
  {
    name: "a new poll", screen: "activities", opener: "#poll-new", save: "#poll-save", creates: true,
    fields: { question: line("#poll-question", "Question"), choices },
    stored: (server, entered) => storedPolls(server, ({ question }) => question === entered.question),
  },
  {
    name: "a prepared poll", screen: "activities", opener: `.part:has-text("${SHARED_QUESTION}") .edit`, save: "#poll-save",
    fields: { question: line("#poll-question", SHARED_QUESTION), choices },
    stored: (server) => storedPolls(server, ({ id }) => id === SHARED_POLL),
  },
  MEMBERS,
  {
    name: "the transcript", screen: "recordings", opener: "[data-kind=transcript] .edit", save: "#save-changes",
    fields: { first: passage(0), second: passage(1) }, stored: storedTranscript,
  },
];
