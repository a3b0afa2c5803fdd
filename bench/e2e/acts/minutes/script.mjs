// An invented French committee meeting, and what its minutes must contain.
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";

/** Each participant's pitch, in percent of SVOX Pico's only French voice. The first chairs the meeting. */
export const VOICES = { Alice: 100, Bernard: 80, Claire: 110 };

/** Who says what. */
export const TURNS = [
  ["Alice", "Bonjour à tous. La séance est ouverte. Nous avons trois points à examiner aujourd'hui."],
  ["Alice", "Le premier point concerne la toiture de la bibliothèque. Bernard, vous avez la parole."],
  ["Bernard", "Merci. Depuis cet hiver, la pluie entre dans la salle de lecture, et plusieurs livres sont abîmés."],
  ["Bernard", "Je propose de réparer la toiture de la bibliothèque, pour un montant de quinze mille euros."],
  ["Claire", "C'est une somme importante, mais le budget le permet. Je suis favorable à cette proposition."],
  ["Alice", "Nous passons au vote. Tout le monde est pour. La proposition est adoptée."],
  ["Alice", "La toiture de la bibliothèque sera donc réparée, pour quinze mille euros."],
  ["Bernard", "Je vais envoyer la commande à l'entreprise avant vendredi."],
  ["Alice", "Merci Bernard. Le deuxième point concerne le prix des repas à la cantine."],
  ["Claire", "Les produits coûtent de plus en plus cher. Je propose d'augmenter le prix des repas de dix pour cent."],
  ["Bernard", "Je ne suis pas d'accord. Beaucoup de familles ont déjà des difficultés pour payer."],
  ["Alice", "Je partage cet avis. Nous passons au vote. Une personne est pour, et deux personnes sont contre."],
  ["Alice", "La proposition est rejetée. Le prix des repas ne sera pas augmenté."],
  ["Alice", "Le troisième point concerne les horaires de la piscine."],
  ["Claire", "Les habitants demandent que la piscine soit ouverte le dimanche matin, à partir du mois de septembre."],
  ["Bernard", "C'est une bonne idée. Un jour, il faudrait peut-être aussi agrandir le parking."],
  ["Alice", "Nous parlerons du parking une autre fois. Pour la piscine, est-ce que tout le monde est d'accord ?"],
  ["Bernard", "Oui, je suis d'accord."],
  ["Alice", "Alors c'est décidé. La piscine sera ouverte le dimanche matin, à partir du mois de septembre."],
  ["Alice", "Claire, pouvez-vous informer les habitants ?"],
  ["Claire", "Oui, je vais écrire un article pour le journal de la commune, la semaine prochaine."],
  ["Alice", "Parfait. Nous avons terminé. Merci à tous, la séance est levée."],
];

export const AMOUNT = /15\s?000|quinze mille/i;

/** An entry of the minutes must match all the patterns of its row. */
export const DECISIONS = [
  [/toit/i, AMOUNT],
  [/repas|cantine/i, /rejet|refus|maint|inchang|\bne? .*pas\b|n['’].* pas\b/i],
  [/piscine/i, /dimanche/i],
];
export const ACTIONS = [[/Bernard/, /commande/i], [/Claire/, /article|informer/i]];
/** It was only talked about. */
export const UNDECIDED = /agrandi/i;

/**
 * @param {string} name
 * @param {string} text
 * @param {string} file is overwritten, and must end in .wav
 * @returns {Promise<Buffer>} its content
 */
export async function synthesise(name, text, file) {
  const marked = `<pitch level="${VOICES[name]}">${text}</pitch>`;
  await promisify(execFile)("pico2wave", ["--lang", "fr-FR", "--wave", file, marked]);
  return readFile(file);
}
