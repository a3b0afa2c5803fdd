package lint

import (
	"fmt"
	"go/constant"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// limitRow captures the name, the Value cell and the comment of a table row.
	limitRow = regexp.MustCompile(`^\| ([^|]+) \| ([^|]+) \| [^|]+?(?: <!-- ([^|]+) -->)? \|$`)
	quantity = regexp.MustCompile(`(\d+(?:,\d{3})*(?:\.\d+)?)(?: ?(%|(?:KiB|MiB|ms|s|min|h|days)\b))?`)
	codeSpan = regexp.MustCompile("`[^`]+`")
)

// unitScales converts the units used on the limits page to bytes, nanoseconds and fractions. A number followed by any
// other word is a plain count.
var unitScales = map[string]string{
	"": "1", "%": "0.01", "KiB": "1024", "MiB": "1048576",
	"ms": "1e6", "s": "1e9", "min": "60e9", "h": "3600e9", "days": "86400e9",
}

// Limits reports the rows of the limits page whose values differ from the code, and the store.Kind literals whose
// table it does not name as the metrics do, because the quota alert sends operators there. configPage is the text of the
// configuration reference, which must list every key in a Value cell.
//
// A row ends with a comment that has one Go expression for each number in its Value cell, grouped by directory:
//
//	| Prompt file | 40 MiB, 3 min | Rejected. <!-- node/sip/prompts: maxFile; node/sip/dsp: maxClip/Rate*time.Second --> |
//
// Two special forms refer to unnamed values. Kind["egress/"].MaxBytes is a field of the store.Kind literal with that
// prefix, and rateOf[3] is the fourth number in the body of func rateOf.
func Limits(page Source, configPage string, files []Source) []string {
	c := &constants{files: files, packages: make(map[string]*declarations)}
	var out []string
	for i, line := range strings.Split(page.Text, "\n") {
		if !strings.HasPrefix(line, "|") || strings.HasPrefix(line, "|---") {
			continue
		}
		row := limitRow.FindStringSubmatch(line)
		if row == nil {
			out = append(out, fmt.Sprintf("%s:%d: a row must have three cells", page.Path, i+1))
			continue
		}
		for _, problem := range c.checkRow(row[2], row[3], configPage) {
			out = append(out, fmt.Sprintf("%s:%d: %s: %s", page.Path, i+1, row[1], problem))
		}
	}
	var dirs []string
	for _, f := range files {
		if isProgram(f) && strings.HasPrefix(f.Path, "node/") && strings.Contains(f.Text, "store.Kind{") {
			dirs = append(dirs, path.Dir(f.Path))
		}
	}
	slices.Sort(dirs)
	for _, dir := range slices.Compact(dirs) {
		d := c.load(dir)
		for _, kind := range d.kinds {
			if table := "`" + strings.TrimSuffix(c.kindPrefix(d, kind), "/") + "`"; !strings.Contains(page.Text, table) {
				out = append(out, fmt.Sprintf("%s: say what happens when the table %s of %s is full", page.Path, table, dir))
			}
		}
	}
	return out
}

// checkRow compares a Value cell with the expressions in the row's comment.
func (c *constants) checkRow(cell, comment, configPage string) (problems []string) {
	for _, key := range codeSpan.FindAllString(cell, -1) {
		if isKey := key == strings.ToLower(key); isKey && !strings.Contains(configPage, "| "+key+" |") {
			problems = append(problems, key+" is not a configuration key")
		}
	}
	type reference struct{ dir, expr string }
	var refs []reference
	for group := range strings.SplitSeq(comment, "; ") {
		if dir, list, ok := strings.Cut(group, ": "); ok {
			for expr := range strings.SplitSeq(list, ", ") {
				refs = append(refs, reference{dir, expr})
			}
		}
	}
	stated := quantity.FindAllStringSubmatch(codeSpan.ReplaceAllString(cell, ""), -1)
	if len(stated) != len(refs) {
		return append(problems, fmt.Sprintf("the value has %d numbers, but the comment has %d expressions", len(stated), len(refs)))
	}
	for i, ref := range refs {
		e, err := parser.ParseExpr(ref.expr)
		var actual constant.Value
		if err == nil {
			actual, err = c.eval(c.load(ref.dir), e)
		}
		if err != nil {
			problems = append(problems, err.Error())
			continue
		}
		number, scale := parseNumber(stated[i][1]), parseNumber(unitScales[stated[i][2]])
		if actual.Kind() == constant.String || !constant.Compare(actual, token.EQL, constant.BinaryOp(number, token.MUL, scale)) {
			problems = append(problems, fmt.Sprintf("the page says %s, but %s in %s is %s", stated[i][0], ref.expr, ref.dir, actual))
		}
	}
	return problems
}

func parseNumber(s string) constant.Value {
	return constant.MakeFromLiteral(strings.ReplaceAll(s, ",", ""), token.FLOAT, 0)
}
