package importjob

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// replaced notes that a flag takes the place of patterns which the job file has: what these left out is copied then.
func replaced(flag, key string, was []string) conf.Note {
	return conf.Note{Key: key, Text: fmt.Sprintf("--%s takes the place of %s; --%s again for each that shall hold too", flag, strings.Join(was, ", "), flag)}
}

// without lists the patterns that are not among others.
func without(patterns, others []string) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return slices.Contains(others, p) })
}

// idleNotes names what an import is given and does nothing with.
func idleNotes(j *conf.Job) (notes []conf.Note) {
	if slices.ContainsFunc(slices.Concat(j.Filter.Include, j.Filter.Exclude), spacedExtension.MatchString) {
		notes = append(notes, conf.Note{Key: "filter", Text: "a blank in braces is part of the extension: write *.{a,b}, not *.{a, b}"})
	}
	if len(j.Notify.Mail) > 0 {
		notes = append(notes, conf.Note{Key: "notify.mail", Text: "has no effect on an import: only the nodes of a cluster send mail"})
	}
	if at, err := store.Parse(j.Destination.URL); err == nil && at.Options.Get("links") == "follow" {
		notes = append(notes, conf.Note{Key: "destination.url", Text: "links=follow has no effect on what is written; it belongs to the source"})
	}
	return notes
}

// spacedExtension is *.{bin, txt}. Its first alternative matches, so no report would name it.
var spacedExtension = regexp.MustCompile(`\*\.\{[\w,]+, [\w, ]+\}$`)
