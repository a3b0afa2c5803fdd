package work

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
)

// Claim is the part of a job's record that says who owns it.
type Claim struct {
	Term int64
	// Node is empty if the owner has released the job.
	Node string
	// Ended is true if nothing is left to do in this term.
	Ended bool
}

// Beats reports whether c wins a conflict with other. All releases must use the same order.
func (c Claim) Beats(other Claim) bool {
	switch {
	case c.Term != other.Term:
		return c.Term > other.Term
	case c.Ended || other.Ended:
		return !other.Ended
	}
	return c.Node != "" && c.Node < other.Node
}

// Tag stands for a node in the names of objects, whose length and characters are limited.
func Tag(node string) string {
	sum := sha256.Sum256([]byte(node))
	return fmt.Sprintf("%x", sum[:4])
}

// NewWriter returns the start of the names of the objects that a node writes in a term. It is unique, because both
// sides of a partition can reach the same term, and a process that restarts does not know its last sequence number.
func NewWriter(term int64, node string) string {
	return fmt.Sprintf("%03d.%s.%s", term, Tag(node), rand.Text()[:4])
}

// ParseWriter returns the fields of a result of NewWriter. tag is empty if the name has only a term.
func ParseWriter(writer string) (term int64, tag string) {
	number, rest, _ := strings.Cut(writer, ".")
	tag, _, _ = strings.Cut(rest, ".")
	term, _ = strconv.ParseInt(number, 10, 64)
	return term, tag
}
