package cues

import (
	"regexp"
	"strings"
)

const (
	enIs     = `(?:is|are|s|stands) (?:(?:therefore|now|duly|hereby|unanimously|also) )*`
	enMotion = `(?:motion|resolution|amendment|proposal|minutes|budget|report|item|that|it) (?:\d+ )?`
	enOpener = `^(?:(?:ok|okay|so|right|good|great|then|well|all right|alright|and) )`
	enSoon   = `(?:tomorrow|today|tonight|this (?:week|afternoon)|next (?:week|month)|after the meeting|` +
		`(?:by|before|on) (?:\w+day|the end|the \d+|next))`
)

var english = &Language{
	frequent:     strings.Fields("the and to that we you it this with have are be for"),
	hypothetical: regexp.MustCompile(`\b(?:(?:if|when|once|until|unless|whether|suppose) (?:\w+ ){0,5}|which )$`),
	rejected: anyOf(
		enMotion+enIs+`(?:rejected|defeated|lost|not (?:carried|adopted|approved))`,
		`(?:motion|amendment) (?:fails|falls)`, enOpener+`*rejected$`,
	),
	adopted: anyOf(
		enMotion+enIs+`(?:adopted|approved|carried(?:$| unanimously| by| with)|agreed|decided|settled)`,
		`(?:motion|resolution|amendment) (?:carries|passes|carried|passed)`, `the ayes have it`,
		enOpener+`*(?:adopted|approved|carried|decided)(?:$| unanimously)`,
		enOpener+`+(?:let s|we ll|we will) go with`, `we (?:hereby|therefore) (?:decide|approve|adopt)`,
	),
	consent: anyOf(
		`(?:is|does) every(?:one|body) (?:agree|agreed|happy with that) \?`, `are we all agreed \?`,
		enOpener+`*(?:hearing |there are )?no objections?`,
	),
	vote:    anyOf(`all (?:those )?in favou?r`, `any (?:abstentions|objections|opposed) \?`),
	closed:  anyOf(`(?:vote|poll) is (?:now )?closed`),
	heading: regexp.MustCompile(`(?i) (?:moving on|(?:the )?next (?:item|motion|resolution))`),
	promise: anyOf(
		`i (?:ll|will) (?:take care of|handle|look after|follow up)`, `leave (?:it|that) (?:to|with) me`,
		`i (?:ll|will) (?:send|email|draft|circulate|book|order|contact)`, `i (?:ll|will) (?:\w+ ){1,10}`+enSoon,
	),
	request:  anyOf(`will (?:send|draft|circulate|prepare|contact|book) (?:\w+ ){0,9}` + enSoon),
	reversal: anyOf(`we (?:cancel|reverse|rescind|withdraw) (?:the|that|our) (?:earlier |previous )?(?:decision|vote)`),
}
