package compat

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/remote"
)

// This file translates mc's queries, find and stat, to styles of listVerb.

// queryFlags holds the supported flags of each query. Scripts delete the objects that find prints, so no
// condition may be ignored.
var queryFlags = map[string]string{
	"find": "--name --print --older-than --newer-than",
	"stat": "--json",
}

// generalQueryFlags holds the flags that both queries accept, and that select nothing.
const generalQueryFlags = "-h --help -q --quiet --no-color --trust-bundle"

func isQuery(verb string) bool { return queryFlags[verb] != "" }

// checkQuery rejects the flags that a query does not support.
func (l *line) checkQuery(args []string) error {
	if !isQuery(l.verb) {
		return nil
	}
	hasLocation := slices.ContainsFunc(args, func(arg string) bool { return strings.ContainsAny(arg, "/:") })
	if l.verb == "stat" && !hasLocation { // In ossimport, stat lists the jobs. The root has a hint for that.
		return l.root.ValidateArgs([]string{l.verb})
	}
	l.tool = MC
	supported := strings.Fields(queryFlags[l.verb] + " " + generalQueryFlags)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		name, _, _ := strings.Cut(args[i], "=")
		if isFlag(name) && !slices.Contains(supported, name) {
			return fmt.Errorf("flag %s is not supported in %s; allowed: %s", name, l.verb, queryFlags[l.verb])
		}
		if l.takesValue(args[i]) {
			i++
		}
	}
	return nil
}

// queryPlace checks the location of a query, and passes on mc's spelling of it.
func (l *line) queryPlace() error {
	if len(l.places) == 1 && !strings.Contains(l.places[0], "*") {
		if ref, isRef := remote.ParseRef(l.places[0]); isRef && ref.Bucket != "" {
			l.add("--shown-as=" + strings.Replace(l.places[0], ":", "/", 1))
			return nil
		}
	}
	return fmt.Errorf("%s takes one location of the form ALIAS/BUCKET/PATH, without wildcards", l.own["style"])
}
