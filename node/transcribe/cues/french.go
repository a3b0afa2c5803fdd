package cues

import (
	"regexp"
	"strings"
)

const (
	frAdverbs = `(?:(?:donc|ainsi|alors|bien|egalement|aussi|largement|definitivement|bel et bien) )*`
	frIs      = `(?:est|sont) ` + frAdverbs
	// frMotion is what a meeting votes on, with its number.
	frMotion = `(?:resolutions?|propositions?|deliberations?|motions?|amendements?|rapports?|dossiers?|budgets?|` +
		`comptes|quitus|proces verbal|voeu) (?:(?:numero|moral|financier|d activite|\d+) )*`
	frPassed = `(?:adopt|approuv)ee?s?`
	frFailed = `(?:rejet|repouss|refus)ee?s?`
	// frAgreed also describes things, as in "le billet est valide", so it needs more context.
	frAgreed  = `(?:(?:vot|valid|accept|act|enterin|ratifi|decid)ee?s?|retenue?s?)`
	frSettled = `(?:vote|acte|valide|decide|tranche)`
	frOpener  = `^(?:(?:bon|bien|tres bien|donc|alors|ok|d accord|parfait|voila|allez|eh bien|et) )`
	frSoon    = `(?:d ici|avant (?:le \w+|la fin|lundi|mardi|mercredi|jeudi|vendredi|la prochaine)|demain|` +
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
	rejected: anyOf(
		`(?:est|sont) `+frAdverbs+`rejetee?s?`, `(?:`+frMotion+`|c )(?:`+frIs+`)?`+frFailed, frOpener+`*`+frFailed+`$`,
		`(?:n est|ne sont) `+frAdverbs+`pas `+frPassed, frMotion+`(?:n est|ne sont) `+frAdverbs+`pas `+frAgreed,
	),
	adopted: anyOf(
		frIs+frPassed, frOpener+`*`+frPassed+`(?:$| a l unanimite| a la majorite| merci| je vous)`,
		`^(?:(?:la|cette|le|ce|\w+eme|premiere|seconde) )*`+frMotion+`(?:a ete )?`+frPassed+`(?:$| a | avec| merci)`,
		frMotion+frIs+frAgreed, frOpener+`*c `+frIs+frSettled, `c `+frIs+frSettled+`$`,
		frIs+`(?:`+frAgreed+`|(?:re)?elue?s?) (?:\w+ ){0,3}(?:a l unanimite|a la majorite|par \w+ voix)`,
		frOpener+`*(?:c est )?(?:a l |l )?unanimite(?:$| merci| je vous| des (?:presents|votants|membres))`,
		frOpener+`*va pour`, frOpener+`+(?:on (?:valide|acte|adopte|retient|part sur)|nous (?:validons|actons))`,
		`nous `+frAdverbs+`decidons`, `(?:le conseil|l assemblee|le bureau|la commission) decide donc`,
	),
	consent: anyOf(
		`tout le monde est (?:pour|d accord) \?`, `(?:vous etes|on est|nous sommes) tous d accord \?`,
		frOpener+`*(?:(?:il n y a|je ne vois) )?(?:pas d|aucune) (?:objection|opposition)s?`,
	),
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
	reversal: anyOf(`(?:on annule|nous annulons) (?:donc )?(?:ce qu\w*|la decision|notre decision|le vote)`,
		`(?:on revient|nous revenons) (?:donc )?sur (?:la|notre) decision`),
}
