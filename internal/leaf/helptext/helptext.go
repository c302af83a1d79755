// Package helptext translates the help texts of commands, job keys and settings. The manual's
// reference and the web UI share these translations.
package helptext

import (
	_ "embed" // for zh.tsv
	"strings"
	"sync"
)

// chineseFile has one line per text: the English, a tab, and the Chinese. \n stands for a line break.
//
//go:embed zh.tsv
var chineseFile string

var chinese = sync.OnceValue(func() map[string]string {
	texts := map[string]string{}
	for line := range strings.Lines(chineseFile) {
		english, translated, _ := strings.Cut(strings.ReplaceAll(strings.TrimRight(line, "\r\n"), `\n`, "\n"), "\t")
		texts[english] = translated
	}
	return texts
})

// Translate returns an English help text in the language "en" or "zh". It returns text itself if
// there is no translation.
func Translate(lang, text string) string {
	if lang == "zh" && chinese()[text] != "" {
		return chinese()[text]
	}
	return text
}
