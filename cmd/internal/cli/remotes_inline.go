package cli

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
)

// DefineRemote adds a remote that exists only in memory, until the command ends. The rest of the program
// sees only the returned name, so the secrets of the command line reach no job ID, state or report.
func (e *Env) DefineRemote(in foreign.Inline) (name string, warnings []string, err error) {
	def, warnings, err := e.translateInline(in)
	if err != nil {
		return "", nil, err
	}
	if base, _ := e.jobRemotes().Lookup(in.Base); base != nil && sameSettings(base, def) {
		return in.Base, warnings, nil
	}
	def = def.Clone()
	// A name that points at another server than in an earlier run would count as a change of address.
	server := sha256.Sum256(fmt.Append(nil, serverOf(def), def.Region))
	def.Name = fmt.Sprintf("%.40s-%x", cmp.Or(in.Base, def.Provider), server[:4])
	if other := findRemote(e.inline, def.Name); other != nil && !sameSettings(other, def) {
		def.Name += fmt.Sprint("-", len(e.inline)+1)
	}
	e.inline = append(slices.Clip(e.inline), def)
	return def.Name, warnings, nil
}

// translateInline searches for the base of a remote in the same order as jobRemotes.
func (e *Env) translateInline(in foreign.Inline) (def *remote.Definition, warnings []string, err error) {
	var file *foreign.Config
	if e.rcloneConfig != "" && in.Base != "" {
		if file, err = (rcloneRemotes{e.UserRemotes(), e.rcloneConfig}).readFor(in.Base); err != nil {
			return nil, nil, err
		}
	}
	stored, _ := e.Remotes().Names() // Lookup reports the error.
	inFile := file != nil && slices.Contains(file.Names(), in.Base)
	if inFile || !slices.Contains(stored, in.Base) {
		if def, warnings, err = in.Define(e.Stores, e.variables(), file); def != nil || err != nil {
			return def, warnings, err
		}
	}
	base, err := e.jobRemotes().Lookup(in.Base)
	if err != nil {
		return nil, nil, err
	}
	if base == nil {
		return nil, nil, errors.New(cmp.Or(e.UserRemotes().Advice(in.Base), "no remote is named "+in.Base))
	}
	return in.Modify(e.Stores, base)
}

func sameSettings(a, b *remote.Definition) bool {
	x, y := *a, *b
	if len(x.Options)+len(y.Options) == 0 {
		x.Options, y.Options = nil, nil
	}
	return reflect.DeepEqual(x, y)
}

// findRemote returns a copy of the named definition, or nil.
func findRemote(defs []*remote.Definition, name string) *remote.Definition {
	for _, def := range defs {
		if def.Name == name {
			return def.Clone()
		}
	}
	return nil
}
