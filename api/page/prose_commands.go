package page

import (
	"cmp"
	"fmt"
	"html/template"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// control is the part of the UI that does what a command does.
type control struct {
	action     string // key in jobLinks; optional
	label      string // of a button that is not in jobLinks; optional
	page, path string // title and URL of the page; empty for the pages of a job
}

// button returns the English label of the control's button, or "" if the control is a whole page.
func (c control) button() string { return cmp.Or(c.label, jobLinks()[c.action].Label.text) }

// controls returns the control for each command. A key includes the flags that change what the command
// does. Messages keep the commands that are not listed, because only a terminal can run them.
func controls() map[string]control {
	nodes, remotes := control{page: "Nodes", path: "/machines"}, control{page: "Remotes", path: "/remotes"}
	return map[string]control{
		"ctl pause":                  {action: "pause"},
		"ctl continue":               {action: "continue"},
		"ctl retry":                  {action: "retry"},
		"ctl run":                    {action: "run"},
		"ctl edit":                   {action: "edit"},
		"ctl redo":                   {action: "restart"},
		"ctl rm":                     {label: "Remove the job"}, // It may concern other jobs.
		"ctl cutover --step stopped": {action: "continue-cutover", label: "Writes have stopped"},
		"ctl cutover --step abort":   {action: "continue-cutover", label: "Abort the cutover"},
		"ctl errors":                 {label: "Problems"},
		"ctl status":                 {label: "Status"},
		"ctl report":                 {label: "Reports"},
		"ctl status --machine":       nodes,
		"node invite list":           nodes,
		"node rm":                    {label: "Remove", page: nodes.page, path: nodes.path},
		"ctl remote list":            remotes,
		"ctl remote add":             remotes,
		"ctl remote edit":            remotes,
		"ctl set":                    {page: "Settings", path: "/settings"},
	}
}

const (
	// wordPattern matches a word of a command line, but not the punctuation of the sentence after it.
	wordPattern = `(?:'[^']*'|[\w./:@,+=%*-]*[\w/%*])`
	idPattern   = `\w(?:[\w.-]*\w)?`
	jobVerbs    = `(?:pause|continue|retry|run|edit|redo|cutover|errors|report)`
	otherVerbs  = `(?:rm|status|remote (?:list|add|edit)|set \w[\w.]*=` + wordPattern + `)`

	// Only a command that starts with the program's name is followed by the IDs of jobs.
	commandWithIDs    = `brigade\sctl\s(?:` + jobVerbs + ` ` + idPattern + `|rm(?: ` + idPattern + `)+)`
	commandWithoutIDs = `(?:brigade\s)?(?:ctl\s(?:` + jobVerbs + `|` + otherVerbs + `)|node (?:rm|invite list))`
	flagsPattern      = `(?: --(?:set|step) ` + wordPattern + `| --[a-z-]+)*`
	imperativePattern = `run |运行 ?`
	localAlternative  = `(?:, import --restart)?` // It does not apply to a cluster's job.

	// commandPattern matches a command with its arguments, and the verb that introduces it.
	commandPattern = `(?:` + imperativePattern + `)?(?:` + commandWithIDs + `|` + commandWithoutIDs + `)` +
		flagsPattern + localAlternative
	// optionPattern matches a flag that stands for a job key.
	optionPattern = `--(?:set|verify) ` + wordPattern
)

var (
	commandParts = lazyre.New(`^(` + imperativePattern + `)?(?:brigade\s)?((?:ctl\sremote|node invite|ctl|node) [a-z]+)(.*?)` +
		localAlternative + `$`)
	optionParts = lazyre.New(`^--(set|verify) (.*)$`)
	commandWord = lazyre.New(`'[^']*'|\S+`)
)

// mention is a command or a flag in a message.
type mention struct {
	control
	imperative bool     // the message has a verb such as "run" before the command
	bare       bool     // only a flag is mentioned
	values     []string // the assignments or jobs that the user needs to know
}

// parseMention parses a match of commandPattern or optionPattern. ok is false if the UI has no control for it.
func parseMention(text string) (m mention, ok bool) {
	if parts := optionParts.FindStringSubmatch(text); parts != nil {
		assignment := strings.Trim(parts[2], "'")
		if parts[1] != "set" {
			assignment = parts[1] + "=" + assignment
		}
		return mention{control: controls()["ctl edit"], bare: true, values: []string{assignment}}, true
	}
	parts := commandParts.FindStringSubmatch(text)
	if parts == nil {
		return m, false
	}
	command, previous := parts[2], ""
	for _, word := range commandWord.FindAllString(parts[3], -1) {
		switch {
		case word == "--set", word == "--yes":
		case previous == "--set", command == "ctl set", command == "ctl rm":
			m.values = append(m.values, strings.Trim(word, "'"))
		case previous == "--step", strings.HasPrefix(word, "--"):
			command += " " + word
		}
		previous = word
	}
	m.imperative = parts[1] != ""
	m.control, ok = controls()[command]
	return m, ok
}

// markup returns the HTML that names the control.
func (m mention) markup(lang string) string {
	escaped := func(label string) string { return template.HTMLEscapeString(translate(lang, label)) }
	var values []string
	for _, value := range m.values {
		values = append(values, "<code>"+template.HTMLEscapeString(value)+"</code>")
	}
	if m.bare {
		return values[0]
	}
	text := "<b>" + escaped(m.button()) + "</b>"
	if m.page != "" {
		link := fmt.Sprintf(`<a href="%s">%s</a>`, m.path, escaped(m.page))
		if m.button() == "" {
			text = link
		} else {
			text = translate(lang, "%s under %s", text, link)
		}
	}
	if m.imperative {
		text = translate(lang, "choose %s", text)
	}
	if values != nil {
		text += " (" + strings.Join(values, ", ") + ")"
	}
	return text
}

// mentionedActions returns the keys in jobLinks of the commands that an English message names.
func mentionedActions(text string) (names []string) {
	for _, span := range specialSpans(text) {
		if m, ok := parseMention(text[span[0]:span[1]]); ok && m.action != "" {
			names = append(names, m.action)
		}
	}
	return names
}
