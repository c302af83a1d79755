// Package catalog holds the Chinese for the web UI, notifications, reports and help texts. English is
// written in the code, and is shown wherever a translation is missing.
//
// The files in zh have one entry per line: a key, a tab, and the Chinese. \n stands for a line break,
// and a line that starts with "# " is a comment. The key depends on how the text reaches its reader:
//
//   - A label is translated by the code that shows it, so its English text is its key. See Section.
//   - A sentence that the API or another node produces has a code. See Translate and package message.
//   - A sentence in the state, a record or a signed report has only its English text, which patterns
//     match. See stored.go.
package catalog

import (
	"embed"
	"io/fs"
	"iter"
	"maps"
	"strings"
	"sync"
)

// Chinese is the tag of the only language that has translations.
const Chinese = "zh"

//go:embed zh
var files embed.FS

// Section is a set of translations. The same English word may need different Chinese in two sections.
type Section struct{ entries func() map[string]string }

// The sections. Each consists of the files in zh that start with its name.
var (
	Page      = newSection("page")      // the labels of the web UI
	Help      = newSection("help")      // the help of commands, job keys and settings
	Report    = newSection("report")    // the HTML reports
	Legacy    = newSection("legacy")    // the HTML report of release 0.7.0, which must not change
	Leftovers = newSection("leftovers") // the list of what a job leaves behind
	Plan      = newSection("plan")      // the labels in the text of a plan
	Mail      = newSection("mail")      // keyed by the names in notify/templates/en/words.txt
	Codes     = newSection("codes")     // keyed by message.Message.Code; {1} is the first argument

	stored = newSection("stored")
)

// newSection reads the files on first use, which keeps the start of a command fast.
func newSection(name string) Section {
	return Section{sync.OnceValue(func() map[string]string {
		entries := map[string]string{}
		paths, _ := fs.Glob(files, "zh/"+name+"*.tsv") // The pattern is valid.
		for _, path := range paths {
			maps.Insert(entries, readEntries(path))
		}
		return entries
	})}
}

// readEntries returns the keys and the translations in a file.
func readEntries(path string) iter.Seq2[string, string] {
	text, _ := files.ReadFile(path) // The file is embedded, and a test validates it.
	return func(yield func(key, translation string) bool) {
		for line := range strings.Lines(string(text)) {
			line = strings.TrimRight(line, "\r\n")
			if line == "" || strings.HasPrefix(line, "# ") {
				continue
			}
			key, translation, _ := strings.Cut(strings.ReplaceAll(line, `\n`, "\n"), "\t")
			if !yield(key, translation) {
				return
			}
		}
	}
}

// Lookup returns the Chinese for a key, or "" if there is none.
func (s Section) Lookup(key string) string { return s.entries()[key] }

// Text returns an English text in the language "en" or "zh". It returns the text itself if there is no
// translation.
func (s Section) Text(lang, english string) string {
	if lang == Chinese && s.Lookup(english) != "" {
		return s.Lookup(english)
	}
	return english
}

// All returns the keys and their Chinese, in no particular order.
func (s Section) All() iter.Seq2[string, string] { return maps.All(s.entries()) }
