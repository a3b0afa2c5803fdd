package webapi

import (
	"strings"

	"maille/node/meet/rights"
)

// Sizes of request bodies, in bytes.
const (
	// bodyLimit fits the IDs of a full waiting room.
	bodyLimit = 16 << 10
	// listLimit fits a list of a thousand participants.
	listLimit = 128 << 10
	// editLimit fits the corrections of a transcript of two hours.
	editLimit = 512 << 10
	// ChunkLimit is the largest part of an attachment that one request transfers.
	ChunkLimit = 1 << 20
)

// class selects the rate limits of a route.
type class int

const (
	action  class = iota // it calls other nodes, or changes something
	lookup               // this node answers from its memory, and pages poll it
	ballot               // a whole room sends it within seconds
	chunk                // it transfers a part of an attachment
	classes              // the number of classes
)

// cost says what one request to a route may use. The zero value is the strictest.
type cost struct {
	class     class
	bodyLimit int64
}

// costs has the routes that need more than an action with a body of up to bodyLimit. "~" stands for
// rights.MeetingPath.
var costs = map[string]cost{
	"GET /m/api/meetings": {class: lookup},
	"POST ~/open":         {class: lookup},
	"POST ~/join":         {class: lookup},
	"POST ~/leave":        {class: lookup},
	"GET ~/notices":       {class: lookup},
	"GET ~/calendar":      {class: lookup},
	"GET ~/state":         {class: lookup},
	"GET ~/groups":        {class: lookup},
	"GET ~/polls":         {class: lookup},
	"GET ~/files":         {class: lookup},
	"GET ~/files/{name}":  {class: lookup}, // a player sends a request whenever it seeks

	// An application acts for many users. Limits.Write limits its changes for each of them.
	"GET /m/api/v1/meetings":         {class: lookup},
	"POST /m/api/v1/meetings":        {class: lookup},
	"GET /m/api/v1/meetings/{id}":    {class: lookup},
	"PATCH /m/api/v1/meetings/{id}":  {class: lookup},
	"DELETE /m/api/v1/meetings/{id}": {class: lookup},

	"POST ~/polls/{item}/ballot": {class: ballot},
	"GET ~/attachments/{item}":   {class: chunk},
	"POST ~/attachments/{item}":  {class: chunk, bodyLimit: ChunkLimit},

	"POST ~/groups/open":         {bodyLimit: listLimit},
	"POST ~/groups/plan":         {bodyLimit: listLimit},
	"POST ~/polls/{item}/open":   {bodyLimit: listLimit},
	"POST ~/polls/{item}/record": {bodyLimit: listLimit},
	"POST ~/council/members":     {bodyLimit: listLimit},
	"POST ~/council/sitting":     {bodyLimit: listLimit},
	"POST ~/files/{item}/edit":   {bodyLimit: editLimit},
}

func costOf(pattern string) cost {
	c := costs[strings.Replace(pattern, rights.MeetingPath, "~", 1)]
	c.bodyLimit = max(c.bodyLimit, bodyLimit)
	return c
}
