package cues

import (
	"regexp"
	"strings"
)

const (
	frTherefore = `donc|ainsi|alors|par consequent`
	frAdverbs   = `(?:(?:` + frTherefore + `|bien|egalement|aussi|largement|definitivement|bel et bien) )*`
	frIs        = `(?:est|sont) ` + frAdverbs
	frIsNot     = `(?:n est|ne sont) ` + frAdverbs + `pas ` + frAdverbs
	// frMotion is what a meeting votes on.
	frMotion = `(?:resolution|proposition|deliberation|motion|amendement|rapport|dossier|budget|compte|quitus|` +
		`proces verbal|voeu)[sx]?`
	frNumbered = frMotion + ` (?:(?:numero|n|moral|financier|d activite|\d+) )*`
	frPassed   = `(?:adopt|approuv)ee?s?`
	frFailed   = `rejetee?s?`
	// frAgreed and frDeclined also describe things, as in "le billet est valide".
	frAgreed   = `(?:(?:vot|valid|accept|act|enterin|ratifi|decid|autoris|accord)ee?s?|(?:retenu|elu|reelu)e?s?)`
	frDeclined = `(?:repouss|refus|ecart)ee?s?`
	frOpener   = `^(?:(?:bon|bien|tres bien|donc|alors|ok|d accord|parfait|voila|allez|eh bien|et) )`
	// frBody is the meeting itself.
	frBody = `(?:le conseil(?: municipal| communautaire| syndical| d administration)?|l assemblee(?: generale)?|` +
		`le bureau|la commission|le comite) `
	frAll  = `(?:(?:donc|bien|tous|toutes) )`
	frSoon = `(?:d ici|avant (?:le \w+|la fin|lundi|mardi|mercredi|jeudi|vendredi|la prochaine)|demain|` +
		`la semaine prochaine|cette semaine|le mois prochain|(?:lundi|mardi|mercredi|jeudi|vendredi) prochain|` +
		`cet apres midi|dans la semaine|pour la prochaine|apres la reunion)`
	frTo    = `(?:(?:vous|te|lui|leur|le|la|les|l|en|nous|me|m) )*`
	frChore = `(?:envoy|transmettr|transmett|redig|contact|relanc|command|reserv|verifi|prepar|ecrir|diffus|` +
		`renseign|organis|convoqu)(?:er|e)`
)

var french = &Language{
	frequent: strings.Fields("le les est et nous vous je une pour dans des du pas qui au sur avec ce"),
	hypothetical: regexp.MustCompile(`\b(?:(?:si|s ils?|quand|lorsque?|(?:une fois|des|tant) qu\w*|suppos\w+) ` +
		`(?:\w+ ){0,5}|(?:qui|ou|dont|qu ils?|qu elles?) (?:n |ne )?)$`),
	forms: []form{
		{kind: Adopted, traits: hasObject | reverses, pattern: anyOf(
			`(?:on annule|nous annulons) (?:donc )?(?:ce qu\w*(?: (?:on a|nous avons|a ete) dit)?|la decision|notre decision|le vote)`,
			`(?:on revient|nous revenons) (?:donc )?sur (?:la|notre) decision`)},
		{kind: Rejected, pattern: anyOf(frIs+frFailed, frIsNot+frPassed)},
		{kind: Adopted, pattern: anyOf(frIs + frPassed)},
		{kind: Rejected, traits: ambiguous, pattern: anyOf(frIs+frDeclined, frIsNot+`retenue?s?`)},
		{kind: Adopted, traits: ambiguous, pattern: anyOf(frIs+frAgreed, frIs+`tranche`)},
		{kind: Rejected, traits: ambiguous | needsBallot, pattern: anyOf(frIsNot+frAgreed, `ne passe `+frAdverbs+`pas`,
			`(?:a|ont) `+frAdverbs+`ete (?:`+frFailed+`|`+frDeclined+`)`)},
		{kind: Adopted, traits: ambiguous | needsBallot, pattern: anyOf(`l emportent`, `l emporte`,
			`(?:a|ont) `+frAdverbs+`ete `+frPassed)},
		{kind: Adopted, traits: ambiguous | needsBallot, pattern: anyOf(`passe(?:nt)?$`)},
		{kind: Rejected, traits: hasObject | needsBallot, pattern: anyOf(frBody + `a ` + frAdverbs + `(?:rejete|refuse)`)},
		{kind: Adopted, traits: hasObject | needsBallot, pattern: anyOf(frBody + `a ` + frAdverbs + `(?:adopte|approuve)`)},
		{kind: Rejected, traits: hasObject, pattern: anyOf(frBody+`(?:rejette|refuse|repousse|se prononce contre)`,
			`je `+frAdverbs+`declare `+frAdverbs+frFailed, frBody+`(?:emet|rend|donne) `+frAdverbs+`un avis defavorable`)},
		{kind: Adopted, traits: hasObject, pattern: anyOf(`je `+frAdverbs+`declare `+frAdverbs+frPassed,
			frBody+`(?:emet|rend|donne) `+frAdverbs+`un avis favorable`)},
		{kind: Adopted, traits: hasObject, pattern: anyOf(
			frBody+`(?:adopte|approuve|autorise|accepte|accorde|valide|decide|enterine|ratifie|se prononce pour)`,
			`nous `+frAdverbs+`decidons`, `^va pour`)},
		{kind: Rejected, traits: hasObject | concludes, pattern: anyOf(`on (?:rejette|ecarte)`,
			`nous (?:rejetons|ecartons)`)},
		{kind: Adopted, traits: hasObject | concludes, pattern: anyOf(`on (?:valide|acte|adopte|retient|part sur)`,
			`nous (?:validons|actons|adoptons|approuvons|retenons|partons sur)`)},
		{kind: Rejected, pattern: anyOf(frNumbered + `(?:` + frFailed + `|` + frDeclined + `)`)},
		{kind: Adopted, traits: ambiguous, pattern: anyOf(frNumbered + `(?:` + frPassed + `|` + frAgreed + `)`)},
		{kind: Rejected, traits: bare, pattern: anyOf(frFailed, frDeclined)},
		{kind: Adopted, traits: bare, pattern: anyOf(frPassed, `(?:vote|valide|acte|accepte)e?s? a l unanimite`,
			`unanimite`)},
		{kind: Consent, traits: hasObject, pattern: anyOf(`(?:on est|nous sommes|nous voila) `+frAll+`+d accord`,
			`tout le monde est `+frAll+`*d accord`, `c `+frIs+`(?:entendu|convenu|d accord)`,
			`(?:je constate|il y a|nous avons|on a) `+frAdverbs+`(?:(?:un )?consensus|(?:un |l )accord `+
				`(?:general|unanime|de tous))`, `fait `+frAdverbs+`consensus`, `nous `+frAdverbs+`convenons `+frAdverbs+`(?:de|d|que|qu)`,
			`il `+frIs+`convenu (?:de|d|que|qu)`)},
		{kind: Consent, traits: hasObject | concludes, pattern: anyOf(`(?:on est|nous sommes) d accord (?:pour|sur)`)},
		{kind: Consent, traits: bare, pattern: anyOf(`(?:pas d|aucune) (?:objection|opposition)s?`,
			`personne ne s (?:y )?oppose`, `on fait comme ca`)},
	},
	grammar: grammar{
		procedure: setOf(`bon bien tres donc alors ok accord parfait voila allez eh et oui non merci je vous remercie ` +
			`a l la le les de d des du par avec sans pour contre voix vote votes votants abstention abstentions ` +
			`unanimite majorite large absolue presents membres suffrages exprimes virgule pourcent pourcents moins ` +
			`pas aucune personne ne n s y il en vois oppose opposition oppositions objection objections reste main ` +
			`levee resultat scrutin est clos tout monde apres avoir delibere consequence consequent dans ces ` +
			`conditions puisque ce soir euh tous c on peut dire ayant modification reserve etat amende amendee ` +
			`mes chers collegues mesdames messieurs autres general modifie modifiee ainsi faveur seule egalement aussi`),
		declaration: regexp.MustCompile(`^(?:(?:donc|alors|bon|et) )*je (?:declare|constate|proclame) (?:donc )?(?:que? )?`),
		pronoun:     regexp.MustCompile(`^(?:c|ca|cela|ils?|elles?|celle ci|celui ci)?$`),
		indefinite:  regexp.MustCompile(`^(?:un|une|des|leurs?|toute?|certaine?s|plusieurs|la plupart) `),
		matter: anyOf(frMotion, `(?:projet|plan|texte|point|article|demande|convention|reglement|subvention|tarif|`+
			`statut|candidature|modification|decision|ordre du jour|avenant|contrat|devis|calendrier|programme|`+
			`scenario|option|charte|schema|cotisation|taux|bilan|recours|principe)s?`),
		therefore: anyOf(frTherefore, `dans ce cas|bon|tres bien|parfait|ok|allez`),
		ballot: anyOf(`voix|votes?|votons|votants|scrutin|abstentions?|unanimite|majorite|main levee`,
			`qui est (?:pour|contre)`, `(?:baiss|lev)e[rz] l(?:a|es) mains?|mains? contre`, `pour (?:\w+ ){1,3}contre`, `^(?:pour|contre)$`),
		negation: anyOf(`ne|n [a-z]+|ni|pas|aucune?|rien|jamais|nul|nulle|personne`),
		quoting:  anyOf(`je (?:vous )?(?:lis|relis|cite)|citation|extrait`),
		refusal:  anyOf(`rejeter|refuser|repousser|ecarter|renoncer|reporter|ajourner|surseoir`),
		distance: anyOf(
			`si|s ils?|quand|lorsque?|(?:une fois|des|tant|pourvu|a moins) qu\w*|sous reserve|a condition|sauf`,
			`en cas|au cas|\w+(?:erait|eraient)|peut etre|probablement|sans doute|presque|quasiment|pratiquement`,
			`chaque|toujours|souvent|parfois|generalement|habituellement|normalement|systematiquement|d habitude`,
			`tous les (?:ans|mois)|en (?:general|principe|theorie)|hier|deja|autrefois|a l epoque|demain`,
			`selon|d apres|parait|dit|disent|disait|ecrit|ecrivez|notez|lis|lit|cite|rappelle|rappel|memoire|exemple`,
			`imagin\w+|suppos\w+|admettons|mettons|disons|pour dire|crois|pense|espere`),
		subordinate: anyOf(`que?|comme|parce`),
		topic:       regexp.MustCompile(`^(?:sur|concernant|s agissant) `),
		setting:     regexp.MustCompile(`^(?:a|au|aux|en|dans|chez|lors|la bas|ailleurs|l an|l annee|la (?:semaine|derniere)) `),
		complement: regexp.MustCompile(`^(?:(?:dans|en) (?:sa|son|ses|leur|cette)|tel(?:le)?s? que?|avec|` +
			`a compter|a partir|president|presidente|secretaire|tresorier|tresoriere|maire)\b`),
		aside:       regexp.MustCompile(`(?i), (?:après (?:en )?avoir délibéré|à l['’]unanimité|à la majorité), `),
		conjunction: regexp.MustCompile(`(?i) (?:et|mais|puis|tandis que|alors que) `),
		retraction: regexp.MustCompile(`^(?:(?:ah|oh|euh|mais|ou) )*(?:non$|si$|pas (?:du tout|encore|si vite)|pardon|` +
			`attendez|attends|excusez|enfin$|plutot|en fait|je (?:me suis tromp|me trompe|rectifie|corrige|plaisante))`),
		assent: regexp.MustCompile(`^(?:oui|d accord|ok|tres bien|parfait|entendu|tout a fait|ca (?:me va|marche)|` +
			`(?:bon )?alors on)\b`),
		nobody: regexp.MustCompile(`^(?:(?:non|aucune|personne|pas d objection|pas pour moi|merci) ?)+$|` +
			`^(?:(?:non|aucune) )?(?:tres bien|parfait|(?:bon )?alors on|c est bon)\b`),
		dissent: anyOf(`non|si|ne|n|pas|mais|sauf|contre|oppose\w*|objection|desaccord|refuse|hors de question`),
	},
	consent: anyOf(`tout le monde est `+frAll+`*pour \?`, `ca (?:va|convient) a (?:tout le monde|tous) \?`,
		`(?:tout le monde est|(?:vous etes|on est|nous sommes) `+frAll+`*tous) `+frAll+`*d accord (?:\w+ )*\?`),
	objection: anyOf(frOpener + `*(?:(?:il n y a|je ne vois) )?(?:pas d|aucune) (?:objection|opposition)s? (?:\w+ )*\?`),
	vote: anyOf(
		`qui (?:est|vote) (?:pour|contre) \?`, `qui (?:vote (?:pour|contre)|est contre)$`,
		`qui s abstient`, `abstient \?`,
		`(?:y a t il|il y a) des (?:abstentions?|oppositions?|objections?|(?:votes?|voix) contre)`,
		`^(?:des |pas d )?(?:abstentions?|oppositions?|(?:votes?|voix) contre) \?`,
		`^(?:pour |contre )?abstentions?$`,
	),
	closed: anyOf(`le (?:vote|scrutin) est (?:clos|ferme|termine)`),
	heading: regexp.MustCompile(`(?i) (?:(?:(?:vingt|trente)(?:-et-|-| et ))?(?:dix-)?(?:\pL+ième|seconde|` +
		`\d+ ?(?:e|ème)) résolution|(?:la )?résolution (?:numéro|n°|suivante|(?-i:[A-Z]) )|` +
		`(?:on passe|nous passons|passons) )`),
	promise: anyOf(
		`(?:je m|nous nous|on s) en (?:charge|occupe|chargeons|occupons|chargerai|occuperai)`,
		`je me charge(?:rai)? d\w*`, `je (?:vais|veux bien) (?:m en (?:charger|occuper)|`+frTo+frChore+`)`,
		`(?:je|j|nous) `+frTo+`(?:enverr|transmettr|rediger|contacter|adresser|communiquer)(?:ai|ons)`,
		`(?:je|nous) `+frTo+`(?:ferai|ferons) parvenir`,
		`(?:je|j) `+frTo+`(?:vais \w+|\w+rai|fais|demande|`+frChore+`|envoie|transmets) (?:\w+ ){0,9}`+frSoon,
	),
	request: anyOf(
		`je (?:demande|demanderai|vais demander) (?:aux services|au (?:service|directeur|secretariat|tresorier))`,
		`(?:tu t|vous vous) en (?:charges|occupes|chargez|occupez)$`,
		`(?:se chargera|s en chargera|s en occupera|est chargee? de \w+ (?:\w+ ){0,9}`+frSoon+`)`,
		`(?:enverra|transmettra|redigera|preparera|contactera) (?:\w+ ){0,9}`+frSoon,
	),
}
