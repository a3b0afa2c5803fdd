package cues

import (
	"regexp"
	"strings"
)

const (
	enTherefore = `therefore|duly|hereby|accordingly|thus`
	enAdverbs   = `(?:(?:` + enTherefore + `|now|unanimously|narrowly|clearly|also) )*`
	enIs        = `(?:is|are|s|stands) ` + enAdverbs
	enIsNot     = `(?:(?:is|are|s) ` + enAdverbs + `not|isn t|aren t) `
	// enMotion is what a meeting votes on.
	enMotion = `(?:motion|resolution|amendment|proposal|recommendation)s?`
	enPassed = `(?:adopted|approved)`
	enFailed = `(?:rejected|defeated)`
	// enAgreed and enDeclined also describe things, as in "it is carried out".
	enAgreed   = `(?:carried|passed|accepted|granted|ratified|confirmed|endorsed|decided|resolved|(?:re )?elected)`
	enDeclined = `(?:lost|refused|denied|declined|dismissed|turned down|voted down)`
	// enBody is the meeting itself.
	enBody = `(?:the|this) (?:council|committee|board|meeting|assembly|panel) ` + enAdverbs
	enSoon = `(?:tomorrow|today|tonight|this (?:week|afternoon)|next (?:week|month)|after the meeting|` +
		`(?:by|before|on) (?:\w+day|the end|the \d+|next))`
)

var english = &Language{
	frequent:     strings.Fields("the and to that we you it this with have are be for"),
	hypothetical: regexp.MustCompile(`\b(?:(?:if|when|once|until|unless|whether|suppose) (?:\w+ ){0,5}|which )$`),
	forms: []form{
		{kind: Adopted, traits: hasObject | reverses, pattern: anyOf(
			`we ` + enAdverbs + `(?:cancel|reverse|rescind|withdraw) (?:the|that|our) (?:earlier |previous )?` +
				`(?:decision|vote)`)},
		{kind: Rejected, pattern: anyOf(enIs+enFailed, enIsNot+`(?:carried|adopted)`,
			`the (?:noes|nays|nos) have it`)},
		{kind: Adopted, pattern: anyOf(enIs+enPassed, `the ayes have it`)},
		{kind: Rejected, traits: ambiguous, pattern: anyOf(enIs+enDeclined, enAdverbs+`(?:fails|falls)`,
			`does not (?:carry|pass)`)},
		{kind: Adopted, traits: ambiguous, pattern: anyOf(enIs+enAgreed, enAdverbs+`(?:carries|passes)`)},
		{kind: Rejected, traits: ambiguous | needsBallot, pattern: anyOf(enIsNot+`(?:approved|agreed|`+enAgreed+`)`,
			`(?:has|have) (?:been (?:`+enFailed+`|`+enDeclined+`)|failed|fallen)`)},
		{kind: Adopted, traits: ambiguous | needsBallot, pattern: anyOf(
			`(?:has|have) (?:been )?(?:`+enPassed+`|`+enAgreed+`)`, `goes through`)},
		{kind: Rejected, traits: hasObject | needsBallot, pattern: anyOf(
			enBody + `has ` + enAdverbs + `(?:rejected|refused|voted (?:against|to reject))`)},
		{kind: Adopted, traits: hasObject | needsBallot, pattern: anyOf(
			enBody + `has ` + enAdverbs + `(?:` + enPassed + `|voted to (?:approve|adopt))`)},
		{kind: Rejected, traits: hasObject, pattern: anyOf(enBody+`(?:rejects|refuses|declines)`,
			`i `+enAdverbs+`declare the (?:\w+ ){1,6}(?:`+enFailed+`|lost)$`)},
		{kind: Adopted, traits: hasObject, pattern: anyOf(
			`i ` + enAdverbs + `declare the (?:\w+ ){1,6}(?:` + enPassed + `|carried)$`)},
		{kind: Adopted, traits: hasObject, pattern: anyOf(
			enBody+`(?:adopts|approves|authori[sz]es|accepts|grants|endorses|resolves|decides|agrees to)`,
			`it `+enIs+`resolved (?:that|to)`)},
		{kind: Rejected, traits: hasObject | concludes, pattern: anyOf(`we ` + enAdverbs + `(?:reject|refuse)`)},
		{kind: Adopted, traits: hasObject | concludes, pattern: anyOf(`(?:let s|we ll|we will|we) go (?:ahead )?with`,
			`we `+enAdverbs+`(?:decide|approve|adopt|resolve)`)},
		{kind: Rejected, traits: ambiguous, pattern: anyOf(
			`(?:` + enMotion + `|application) (?:\d+ )?(?:` + enFailed + `|` + enDeclined + `)`)},
		{kind: Adopted, traits: ambiguous, pattern: anyOf(
			`(?:` + enMotion + `|application|minutes|budget) (?:\d+ )?(?:` + enPassed + `|` + enAgreed + `)`)},
		{kind: Rejected, traits: bare, pattern: anyOf(enFailed, `not carried`, `refused`)},
		{kind: Adopted, traits: bare, pattern: anyOf(enPassed, `carried|decided|unanimous|so resolved`)},
		{kind: Consent, traits: hasObject, pattern: anyOf(`we (?:re|are) (?:all )?`+enAdverbs+`(?:all )?agreed`,
			`we (?:re|are) all in agreement|we all agree`, `every(?:one|body) (?:agrees|(?:is|s) (?:agreed|in agreement))`,
			`(?:that|it) `+enIs+`(?:agreed|settled)`,
			`(?:we have|there (?:is|s)|i (?:see|hear)) (?:a |clear |general )*(?:consensus|agreement)`)},
		{kind: Consent, traits: ambiguous, pattern: anyOf(enIs + `agreed`)},
		{kind: Consent, traits: bare, pattern: anyOf(`no objections?`, `so ordered`)},
		{kind: Consent, traits: bare | concludes, pattern: anyOf(`agreed`)},
	},
	grammar: grammar{
		procedure: setOf(`ok okay so right good great fine very then well all alright and thank thanks you yes no ` +
			`none nil with without by to for against in on of a an the vote votes voting favour favor opposed ` +
			`abstention abstentions abstaining majority unanimous unanimously show hands hearing seeing there ` +
			`being are is s that it objection objections dissent opposition case therefore accordingly as amended ` +
			`presented circulated drafted submitted proposed moved read written correct true accurate record ` +
			`colleagues members down casting my chair clear narrow consent everyone nem con ayes noes nays today tonight too also`),
		declaration: regexp.MustCompile(`^(?:(?:so|then|and) )*i (?:therefore )?(?:declare|confirm|can confirm) (?:that )?`),
		pronoun:     regexp.MustCompile(`^(?:it|that|this|they|those|that one)?$`),
		indefinite:  regexp.MustCompile(`^(?:an?|their|any|every|most|some|many|such) `),
		matter: anyOf(enMotion, `(?:minutes|budget|report|item|application|request|plan|policy|scheme|agenda|`+
			`account|contract|grant|permission|appeal|nomination|appointment|strategy|option|bid|measure|bill|`+
			`ordinance|licen[cs]e|timetable|vote|aye|noe|nay)s?`),
		therefore: anyOf(enTherefore, `so|then|in that case|ok|okay|right|good|great`),
		ballot: anyOf(`votes?|voted|ballot|in favou?r|against|opposed|abstentions?|unanimous(?:ly)?|show of hands`,
			`please show`),
		negation: anyOf(`no|not|t|none|nothing|neither|nor|never|nobody`),
		quoting:  anyOf(`reading (?:from|out)|i (?:ll |will )?read|quote|unquote|extract`),
		refusal:  anyOf(`reject|refuse|decline|against|defer|postpone`),
		distance: anyOf(
			`if|when|whenever|once|until|unless|whether|provided|providing|assuming|subject to|pending|in principle`,
			`would|could|might|maybe|perhaps|probably|almost|nearly|practically|as good as`,
			`each|every|always|often|sometimes|usually|normally|generally|routinely|typically|in theory`,
			`yesterday|already|ago|tomorrow|according|apparently|says?|said|reads?|writes?|wrote|quote|example`,
			`remind\w*|recall|imagine|suppose|pretend|think|hope|guess|assume|take it`),
		subordinate: anyOf(`\w+ that|because|since|why|how`),
		topic:       regexp.MustCompile(`^(?:on the|regarding|as for) `),
		setting:     regexp.MustCompile(`^(?:in|at|under|over|back|during|last|elsewhere) `),
		complement:  regexp.MustCompile(`^(?:in (?:its|their)|with|effective)\b`),
		aside:       regexp.MustCompile(`(?i), (?:having (?:deliberated|voted)|unanimously), `),
		conjunction: regexp.MustCompile(`(?i) (?:and|but|while|whereas|so) `),
		retraction: regexp.MustCompile(`^(?:(?:ah|oh|er|um|but|or) )*(?:no$|no it|not (?:at all|yet|so fast)|sorry|wait|` +
			`hang on|hold on|actually|rather|correction|i (?:mean|misread|misspoke)|(?:only|just) (?:joking|kidding))`),
		assent: regexp.MustCompile(`^(?:yes|yeah|agreed|ok|okay|fine|good|great|sure|absolutely|then we)\b`),
		nobody: regexp.MustCompile(`^(?:(?:no|none|nope|from me|here|thanks|thank you) ?)+$|` +
			`^(?:(?:no|none) )?(?:good|great|then we|(?:hearing|seeing) none)\b`),
		dissent: anyOf(`no|not|t|but|except|against|object|objection|oppose\w*|disagree`),
	},
	consent: anyOf(`(?:is|does) every(?:one|body) (?:agreed?|happy|content|in agreement) (?:\w+ )*\?`,
		`(?:are we|we re|we are) all (?:agreed|in agreement) (?:\w+ )*\?`),
	objection: anyOf(`(?:any|no) objections? (?:\w+ )*\?`),
	vote:      anyOf(`all (?:those )?in favou?r`, `any (?:abstentions|opposed) \?`),
	closed:    anyOf(`(?:vote|poll) is (?:now )?closed`),
	heading:   regexp.MustCompile(`(?i) (?:moving on|(?:the )?next (?:item|motion|resolution))`),
	promise: anyOf(
		`i (?:ll|will) (?:take care of|handle|look after|follow up)`, `leave (?:it|that) (?:to|with) me`,
		`i (?:ll|will) (?:send|email|draft|circulate|book|order|contact)`, `i (?:ll|will) (?:\w+ ){1,10}`+enSoon,
	),
	request: anyOf(`will (?:send|draft|circulate|prepare|contact|book) (?:\w+ ){0,9}` + enSoon),
}
