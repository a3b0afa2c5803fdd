// Invented members, and their list as a spreadsheet, a word processor or a mail program puts it on the clipboard.
import { shuffled } from "./plan.mjs";

const GIVEN = ["Anne-Sophie", "Bernard", "Chloé", "Élodie", "Hugo", "Inès", "Karim", "Marc", "Nadia", "Yves"];
const FAMILY = ["AUBRY", "BENALI", "COLIN", "GUÉRIN", "LACOMBE", "LE GALL", "PETIT", "TISSOT", "VASSEUR", "ZIMMER"];
const TITLES = ["Conseil municipal 2026-2032", "Liste des élus", "Members of the board", "Commune de Saint-Aubin"];
const SECTIONS = [["Titulaires", "Suppléants"], ["Majorité :", "Opposition :"], ["Officers", "Other members"]];

/** @typedef {{given: string, family: string, name: string, address: string}} Member */

/** @returns {Member[]} */
export function inventMembers(random) {
  const families = shuffled(random, FAMILY);
  return shuffled(random, GIVEN).slice(0, 5 + random.below(5)).map((given, i) =>
    ({ given, family: families[i], name: `${given} ${families[i]}`, address: `member${i + 1}@example.org` }));
}

/** @param {string} line */
export const namesMember = (line) => FAMILY.some((family) => line.includes(family));

const mailbox = ({ name, address }) => `${name} <${address}>`;
const totalOf = (random, members) => random.pick([`Total : ${members.length}`, `${members.length} membres`]);

/** Each returns the lines of a list, and whether they have the addresses. */
export const LAYOUTS = {
  "one column under a title and a heading": (random, members) => ({
    lines: [random.pick(TITLES), random.pick(["Prénom NOM", "Nom", "Name"]), ...members.map(({ name }) => name)],
  }),
  "a sheet with a title and a total": (random, members) => ({
    addresses: true,
    lines: [
      `${random.pick(TITLES)}\t\t`, "\t\t", random.pick(["Nom\tPrénom\tCourriel", "Last name\tFirst name\tEmail"]),
      ...members.map(({ given, family, address }) => `${family}\t${given}\t${address}`), `Total\t${members.length}\t`,
    ],
  }),
  "a document with sections and a total"(random, members) {
    const [first, second] = random.pick(SECTIONS), names = members.map(({ name }) => name);
    return { lines: [first, ...names.slice(0, 3), "", second, ...names.slice(3), "", totalOf(random, members)] };
  },
  "the headers of a mail"(random, members) {
    const [to, subject] = random.pick([["To:", "Subject:"], ["À :", "Objet :"]]), separator = random.pick([", ", "; "]);
    return {
      addresses: true,
      lines: [
        `${to} ${members.slice(0, 3).map(mailbox).join(separator)}`, `Cc: ${members.slice(3).map(mailbox).join(separator)}`,
        `${subject} ${random.pick(TITLES)}`,
      ],
    };
  },
};

/**
 * @param {keyof typeof LAYOUTS} layout
 * @returns {{pasted: string, clean: string}} the same members twice
 */
export function inventPaste(random, layout) {
  const members = inventMembers(random), { lines, addresses } = LAYOUTS[layout](random, members);
  return { pasted: `${lines.join("\n")}\n`, clean: members.map(addresses ? mailbox : ({ name }) => name).join("\n") };
}
