package names

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// class is what a word says about the line that contains it. A word can be of several classes, or of none.
type class uint8

const (
	// term is a word of titles, headings and totals that is practically never part of a name.
	term class = 1 << iota
	// homonym is such a word that is also a name, as in "Bruno Le Maire" or "Ward Peeters".
	homonym
	// office is a term or a homonym that describes people, so it can be the label of a name.
	office
	// preposition joins the words of a phrase, and not those of a name.
	preposition
	// filler occurs in both, as particles and months do.
	filler
	number
)

// vocabulary has folded words in the languages of the page: French, English, German and Dutch.
var vocabulary = classify(map[class]string{
	term | office: `membre elu conseiller conseillere delegue titulaire suppleant adjoint president vice secretaire
		tresorier tresoriere administrateur administratrice representant participant present absent excuse invite votant
		assesseur rapporteur directeur directrice maires adherent
		member councillor councilor cllrs chairman chairwoman chairperson deputy deputies secretary treasurer trustee
		director delegate attendee apologies substitute alternate observer officer representative guests
		mitglied mitglieder vorsitz vorsitzende vorsitzender stellvertreter stellvertretende stellvertretender stellv
		beisitzer schriftfuhrer kassenwart schatzmeister teilnehmer teilnehmende anwesend abwesend entschuldigt vorstand
		beigeordnete beigeordneter vertreter gaste burgermeisterin
		leden raadslid bestuurslid voorzitter vicevoorzitter secretaris penningmeester wethouder burgemeester griffier
		deelnemer aanwezig afwezig plaatsvervanger plaatsvervangend genodigden gasten`,
	term: `liste tableau municipal municipaux communautaire communaute commune communal mairie syndicat comite commission
		assemblee association groupe majorite majoritaire minorite opposition seance reunion mandat mandature
		convocation emargement nom prenom courriel adresse telephone fonction qualite civilite signature total totaux
		nombre effectif quorum siege exercice ordre alphabetique personne administration general secretariat service
		section secteur college mise annee annexe feuille suite vacant procuration pouvoir bonjour bonsoir cordialement
		mesdames messieurs veuillez destinataire contact accueil info noreply
		autres ensemble avenir demain enseignants parents personnel usagers salaries equipe federation societe ecole
		others together residents employees teachers society foundation school agm
		council committee subcommittee meeting membership roster attendance agenda executive group team
		department district
		name surname firstname lastname email address phone role position subtotal count number people updated sheet
		continued vacancy voting elected independent officio hello regards sincerely please recipient undisclosed
		mitarbeiter abteilung eltern schule stiftung verband wahler
		gemeinde stadt stadtrat beirat gremium gruppe verein vorname nachname funktion partei anzahl gesamt
		insgesamt summe
		sonstige weitere ordentliche beratende unbesetzt hallo geehrte grussen
		eigenaren huurders bewoners medewerkers stichting afdeling ouders
		gemeente lijst groep naam voornaam achternaam functie partij totaal aantal personen overige vacature overzicht
		geachte groet`,
	homonym | office: `maire chair mayor clerk guest gast lid burgermeister`,
	homonym: `conseil bureau ville canton quartier salle lieu jour page date poste famille mail tel
		board staff list ward parish town city county party club first last full family
		rat ort stand seite amt datum raad stad wijk pagina`,
	preposition: `pour avec sur aux dans par chez sous of for with from by fur mit vom zur fuer voor met namens`,
	filler: `le la les l de du des d en et a au e s n no nr i ii iii iv the and in on at as to all non ex etaient sont
		der die das den und im am van het een op
		janvier fevrier mars avril mai juin juillet aout septembre octobre novembre decembre
		january february march april may june july august september october november december
		januar februar marz juni juli oktober dezember januari februari maart mei augustus`,
})

func classify(lists map[class]string) map[string]class {
	classes := make(map[string]class)
	for c, words := range lists {
		for word := range strings.FieldsSeq(words) {
			classes[word] |= c
		}
	}
	return classes
}

var (
	// inflections make the plural and the feminine of a term.
	inflections = []string{"s", "e", "es", "en", "in", "innen"}
	// stems are terms that German and Dutch also use within compounds. Each is too long to occur in a name by chance.
	stems = []string{
		"mitglied", "ausschuss", "fraktion", "sitzung", "versammlung", "gemeinde", "vorstand", "vorsitz", "verwaltung",
		"teilnehmer", "anwesenheit", "wahlperiode", "aufsichtsrat", "verordnete", "vertretung", "berechtigt",
		"gemeente", "commissie", "fractie", "vergadering", "bestuur", "vereniging", "raadsl", "ledenl", "presentie",
	}
	numeral = regexp.MustCompile(`^\d+(?:e|er|re|ere|eme|st|nd|rd|th|de|ste|h\d*)?$`)
	// clauseBreak can separate a name from what is said about it. "(e)" and "(s)" are inflections.
	clauseBreak = regexp.MustCompile(`\([es]\)|[\t,;:(]|\s[-–—]\s`)
)

// classOf takes a folded word.
func classOf(word string) class {
	if c, ok := vocabulary[word]; ok {
		return c
	}
	for _, ending := range inflections {
		// A short term with an ending can be a name, such as "Nomen".
		base, ok := strings.CutSuffix(word, ending)
		if ok && vocabulary[base]&term != 0 && (len(base) > 4 || ending == "s") {
			return vocabulary[base]
		}
	}
	switch {
	case numeral.MatchString(word):
		return number
	case slices.ContainsFunc(stems, func(stem string) bool { return strings.Contains(word, stem) }):
		return term
	}
	return 0
}

// phrase sums up the words of a text.
type phrase struct {
	// any has the classes of all words, and first and second those of these words.
	any, first, second class
	words, homonyms    int
	// unknown counts the words without a class, and proper those of them that start with a capital.
	unknown, proper int
}

func phraseOf(text string) (p phrase) {
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		c := classOf(Fold(word))
		switch p.words++; p.words {
		case 1:
			p.first = c
		case 2:
			p.second = c
		}
		if c&homonym != 0 {
			p.homonyms++
		}
		if p.any |= c; c == 0 {
			p.unknown++
			if strings.IndexFunc(word, unicode.IsLower) != 0 {
				p.proper++
			}
		}
	}
	return p
}

func (p phrase) has(c class) bool { return p.any&c != 0 }

// namesNobody is true of "Liste des membres", "Total: 12" and "2026–2032". It is false of "Le Maire" and of
// "4. Mai Le, membre", whose words are all in the vocabulary too.
func namesNobody(text string) bool {
	if !strings.ContainsFunc(text, unicode.IsLetter) {
		return phraseOf(text).has(number)
	}
	if p := phraseOf(text); p.unknown > 0 || !p.has(term) || strings.Contains(text, "@") {
		return false
	}
	return !slices.ContainsFunc(clauseBreak.Split(withoutBullet(text), -1), func(clause string) bool {
		p := phraseOf(clause)
		return p.words > 0 && !p.has(term|number)
	})
}

// isOffice is true of "Maire de Pau" and "adjointe aux finances", which have no room for a full name.
func isOffice(text string) bool {
	p := phraseOf(text)
	return p.has(office) && p.first != 0 && p.proper < 2 && !strings.Contains(text, "@")
}

// isLabel is true of "Présents" and "Secrétaire de séance", which can introduce names.
func isLabel(text string) bool {
	p := phraseOf(text)
	return p.has(office) && p.unknown == 0 && !strings.ContainsAny(text, `@"`)
}
