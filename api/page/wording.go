package page

import (
	"fmt"
	"html/template"
	"reflect"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// The texts of the web UI speak of objects and keys. The pages of a job whose source is a directory
// replace those terms before they insert any argument, so that names stay as they are.

// storeTerm matches the terms to replace, and first the longer terms and the job keys that contain them.
var storeTerm = lazyre.New(`(?i)(?:job|access|secret|cluster) keys?|objects? (?:store|lock)|\w+[.-](?:objects|keys?)\b|` +
	`\ban object\b|\b(?:object|key)s?\b|对象(?:存储|锁|键)?|键范围|搜索键|其后的键`)

// fileTerms has no entry for the matches of storeTerm that must stay.
var fileTerms = map[string]string{
	"object": "file", "objects": "files", "Object": "File", "Objects": "Files", "an object": "a file", "An object": "A file",
	"key": "path", "keys": "paths", "Key": "Path", "Keys": "Paths",
	"对象": "文件", "对象键": "路径", "键范围": "路径范围", "搜索键": "搜索路径", "其后的键": "其后的路径",
}

// objectCount matches a number of objects in a message of the API.
var objectCount = lazyre.New(`(?:^| )\d[\d,]* objects?(?: |$)|\d 个对象`)

func withFileTerms(text string) string {
	return storeTerm.ReplaceAllStringFunc(text, func(term string) string {
		if replacement, ok := fileTerms[term]; ok {
			return replacement
		}
		return term
	})
}

// fileText is like translate, with the terms for a directory.
func fileText(lang, text string, args ...any) string {
	format := withFileTerms(translate(lang, text))
	if len(args) == 0 {
		return format
	}
	return fmt.Sprintf(format, args...)
}

// filePhrase is like phrase.in, with the terms for a directory.
func filePhrase(lang string, p phrase) string {
	switch {
	case p.coded != nil && len(p.coded.Args) == 0:
		return withFileTerms(p.in(lang))
	case p.coded != nil:
		return fileMessage(p.in(lang))
	case lang == english && p.singular != "":
		return fileText(lang, p.singular, p.args...)
	}
	return fileText(lang, p.text, p.args...)
}

// fileMessage makes a message of the API count files. It changes nothing else, and no message that may
// contain a name.
func fileMessage(text string) string {
	if strings.ContainsAny(text, `"/“`) {
		return text
	}
	return objectCount.ReplaceAllStringFunc(text, withFileTerms)
}

// fileTemplates returns a copy of the templates of a language that uses the terms for a directory.
func fileTemplates(lang string, all *template.Template) (*template.Template, error) {
	clone, err := all.Clone()
	if err != nil {
		return nil, err
	}
	return clone.Funcs(template.FuncMap{
		"t":   func(text string, args ...any) string { return fileText(lang, text, args...) },
		"say": func(p phrase) string { return filePhrase(lang, p) },
		"count": func(n any, one, many string) string {
			return filePhrase(lang, counted(reflect.ValueOf(n).Int(), one, many))
		},
		"translated": func(text string, m *client.Message) string { return fileMessage(TranslateMessage(lang, text, m)) },
		"message": func(text string, coded ...*client.Message) template.HTML {
			return prose(lang, truncateReason(fileMessage(TranslateMessage(lang, text, coded...))))
		},
	}), nil
}

// fileVariant is appended to a language to select its result of fileTemplates.
const fileVariant = "+files"

// ReadsDirectory reports whether the job's source is a directory.
func (h jobHead) ReadsDirectory() bool { return isDirectory(h.Spec.Source.URL) }

func isDirectory(location string) bool {
	return strings.HasPrefix(location, "file:") || strings.HasPrefix(location, "/")
}

// variantOf returns the key of the templates that render data in a language.
func variantOf(lang string, data any) string {
	if job, ok := data.(interface{ ReadsDirectory() bool }); ok && job.ReadsDirectory() {
		return lang + fileVariant
	}
	return lang
}
