package cues

import "regexp"

// claims match the words with which a written text says how a decision went. They err on the side of
// matching. Infinitives are left out, because the subject of a proposal has them: "autoriser le maire à signer".
var claims = map[string]*regexp.Regexp{
	"fr": anyOf(
		`(?:adopt|approuv|rejet|rejett|repouss|refus|ecart|decid|valid|accept|enterin|ratifi|annul|abandonn|renonc|`+
			`opt)(?:e|ee|es|ees|ent|ons)|(?:retenu|convenu|choisi)(?:e|es|s)?|retien(?:t|nent)|choisi(?:t|ssent)`,
		// These participles also qualify nouns, as in "le capital autorisé".
		`(?:a|ont|est|sont|ete) (?:\w+ )?(?:(?:vot|act|fix|autoris|accord|tranch|confirm|attribu|octroy|allou|nomm|`+
			`design)e|elu|reelu|maintenu)e?s?|votees?|actees?|autorisent|(?:autorise|accorde|vote) (?:le|la|les|l|une?)`,
		`adoptions?|approbations?|rejets?|refus|validation|unanim\w+|consensus|feu vert|(?:de)?favorables?`,
		`(?:d|leur|son) accord|accord (?:sur|pour|general)|decisions? (?:de|d|prises?)|l emport\w+|prononce\w*`,
	),
	"en": anyOf(
		`(?:adopt|reject|defeat|accept|grant|confirm|award|appoint|elect|abandon)ed|adopts|rejects|accepts`,
		`(?:approv|refus|declin|decid|resolv|agre|endors|authori[sz]|ratifi|deni|carri|pass|cancell?|revers)e[ds]`,
		`voted|failed|fails|fell|lost|settled|opted|chose|chosen|dismissed|rescinded|turned down|go ahead|green light`,
		`adoption|approval|rejection|refusal|unanim\w+|consensus|(?:an|in|reached) agreement|decisions? (?:to|was)`,
		`in favou?r`,
	),
	"de": anyOf(`beschl[oi]\w+|beschluss|an(?:ge)?nommen|abgelehnt|lehnt\w*|(?:genehmig|gebillig|bewillig|vereinbar|` +
		`verabschiede|geeinig|einig|gewahl|zugestimm|stimm)t(?:e|en)?|entschied\w*|einstimmig|zustimmung|ablehnung`),
	"es": anyOf(`(?:aprob|rechaz|adopt|acord|acept|deneg|autoriz|vot)(?:o|aron|ad[oa]s?|acion)|aprueban?|rechazan?|` +
		`acuerd\w+|decid(?:e|en|io|ieron|id[oa])|unanim\w+`),
	"it": anyOf(`(?:approv|adott|bocci|accett|rifiut|concord|deliber|autorizz|vot)(?:a|ano|at[oaie])|approvazione|` +
		`respin\w+|decis[oaie]|decide|accordo|unanim\w+`),
	"nl": anyOf(`aangenomen|goedgekeurd|afgewezen|verworpen|besloten|besluit|vastgesteld|ingestemd|stem(?:t|de|den)|` +
		`overeengekomen|afgesproken|akkoord|goedkeuring|unaniem`),
}

// future is the tense in which a text implies a decision: "la piscine ouvrira le dimanche".
var future = map[string]*regexp.Regexp{
	"fr": anyOf(`(?:se|au|fe)(?:ra|ront)|\w{3,}[ei]ront|\w{4,}[ei]ra`), "en": anyOf(`will|won t|shall`),
}

// Predicts reports whether a French or English text says what will happen.
func Predicts(text, code string) bool {
	return future[code] != nil && future[code].MatchString(wordsOf(text))
}

// KnowsClaims reports whether Claims knows the language with an ISO 639 code.
func KnowsClaims(code string) bool { return claims[code] != nil }

// Claims reports whether a text says how a decision went. It always tests for English too, into which models lapse.
func Claims(text, code string) bool {
	words := wordsOf(text)
	return claims["en"].MatchString(words) || KnowsClaims(code) && claims[code].MatchString(words)
}
