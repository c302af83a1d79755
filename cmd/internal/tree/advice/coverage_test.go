//go:build integration && linux

package advice

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/messages"
)

const (
	sourceRoot     = "../../../.."
	exceptionsFile = "testdata/exceptions.txt"
	nightlyDir     = "testdata/nightly"
)

var (
	// namesCommandOrFlag matches a command of Brigade, or a flag.
	namesCommandOrFlag = regexp.MustCompile(`(^|[^\w/-])((brigade|ctl) [a-z]|--[a-z])|\b(add|use) -[a-z]\b`)
	// complaint matches the start of a message about flags that the user gave.
	complaint = regexp.MustCompile(`^flags? --[^;]*`)
	// onlyFlags matches a list of flags, such as a cell in the table of other tools' flags.
	onlyFlags = regexp.MustCompile(`^(-\S+( [^-\s]\S*)? ?)+$`)
	// operand matches the parts of a text that vary.
	operand = regexp.MustCompile(`\x00|%[.\d\[\]]*[a-z%]|\{job\}`)
)

// advises reports whether a message may advise a command or flag.
func advises(m messages.Message) bool {
	text := m.Text
	if !strings.Contains(text, " require") {
		text = complaint.ReplaceAllString(text, "")
	}
	isCell := strings.HasPrefix(m.File, "cmd/internal/compat/") && onlyFlags.MatchString(text)
	return !m.IsHelp && !isCell && namesCommandOrFlag.MatchString(text)
}

// source is a message that may advise something.
type source struct {
	messages.Message
	pattern *regexp.Regexp // matches the message in the output
	fixed   int            // the length of its constant parts
}

func newSource(m messages.Message) source {
	parts := operand.Split(strings.TrimSpace(m.Text), -1)
	if m.IsBuilt {
		parts = strings.Fields(strings.NewReplacer(messages.Quoted, "", "--local --state-dir", "").Replace(strings.TrimPrefix(m.Text, "use ")))
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	fixed := len(strings.Join(parts, ""))
	for i, part := range parts {
		parts[i] = strings.ReplaceAll(regexp.QuoteMeta(part), " ", `\s+`)
	}
	return source{m, regexp.MustCompile(strings.Join(parts, ".*?")), fixed}
}

// printed reports whether a piece of advice was taken from the message. If another of all messages could
// have printed the same text, the scenario must have named the file.
func (m source) printed(a taken, all []source) bool {
	isNamed := strings.HasSuffix("/"+m.File, "/"+a.from)
	switch {
	case path.Ext(m.File) != ".go": // A template counts as one message.
		return isNamed
	case m.IsBuilt:
		return isNamed && m.pattern.MatchString(a.text) && !slices.ContainsFunc(all, func(o source) bool {
			return o.File == m.File && o.IsBuilt && o.fixed > m.fixed && o.pattern.MatchString(a.text)
		})
	}
	overlaps := func(at []int) bool { return at[0] < len(a.before)+len(a.text) && at[1] > len(a.before) }
	isTwin := func(o source) bool { return o.Text == m.Text && o.File != m.File }
	return slices.ContainsFunc(m.pattern.FindAllStringIndex(a.before+a.text+a.after, -1), overlaps) &&
		(isNamed || m.fixed > 20 && !slices.ContainsFunc(all, isTwin))
}

// exception is a line of exceptionsFile.
type exception struct {
	kind       string // the heading up to its colon
	subject    string // the rest of the heading
	file, text string
	used       bool
}

func (e *exception) matches(m source) bool {
	return e.file == m.File && strings.Contains(m.Text, e.text)
}

func readExceptions(t *testing.T) (all []*exception) {
	var kind, subject string
	nightly := readScenarios(t, nightlyDir)
	for line := range strings.Lines(readFile(t, exceptionsFile)) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch rest = strings.TrimSpace(rest); {
		case strings.HasPrefix(first, "## "):
			kind, subject = first[3:], rest
			if kind == "nightly" && !slices.ContainsFunc(nightly, func(s scenario) bool { return s.name == subject }) {
				t.Errorf("%s: %s has no scenario %q", exceptionsFile, nightlyDir, subject)
			}
			file, test, _ := strings.Cut(rest, " ")
			if kind == "followed by" && !strings.Contains(readFile(t, path.Join(sourceRoot, file)), "func "+test+"(") {
				t.Errorf("%s: %s has no test %s", exceptionsFile, file, test)
			}
		case first != "" && first[0] != '#':
			all = append(all, &exception{kind: kind, subject: subject, file: first, text: rest})
		}
	}
	return all
}

func readSources(t *testing.T) (all []source) {
	for _, m := range messages.InModule(t, sourceRoot) {
		if advises(m) && !slices.ContainsFunc(all, func(o source) bool { return o.File == m.File && o.Text == m.Text }) {
			all = append(all, newSource(m))
		}
	}
	return all
}

// checkCoverage fails for advice in the source that is neither followed nor an exception, and for
// exceptions that are no longer needed.
func checkCoverage(t *testing.T, followed []taken) {
	all, exceptions, counts := readSources(t), readExceptions(t), map[string]int{}
	for _, m := range all {
		i := slices.IndexFunc(exceptions, func(e *exception) bool { return e.matches(m) })
		switch {
		case slices.ContainsFunc(followed, func(a taken) bool { return m.printed(a, all) }):
			counts["run"]++
		case i >= 0:
			exceptions[i].used = true
			counts[exceptions[i].kind]++
		default:
			t.Errorf("%s:%d: no scenario follows %.250q", m.File, m.Line, m.Text)
		}
	}
	for _, e := range exceptions {
		if !e.used {
			t.Errorf("%s: remove the unneeded line %s: %s", exceptionsFile, e.file, e.text)
		}
	}
	t.Logf("%d texts name a command or flag: %v; to add a scenario, see testdata/steps.bash", len(all), counts)
}
