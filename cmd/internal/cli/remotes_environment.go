package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/remote/foreign"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// UserRemotes implements job.Remotes with the remotes in the user's file, followed by those that the
// environment variables of rclone and mc define.
type UserRemotes struct {
	file      remote.File
	variables foreign.Environment
	stores    store.Registry
	inline    []*remote.Definition // see Env.DefineRemote
	inCluster func() []string      // see Env.ClusterRemotes
}

// UserRemotes returns the remotes that locations can name.
func (e *Env) UserRemotes() UserRemotes {
	return UserRemotes{e.Remotes(), e.variables(), e.Stores, e.inline, e.ClusterRemotes}
}

func (e *Env) variables() foreign.Environment {
	if e.Environ == nil {
		return nil
	}
	return foreign.NewEnvironment(e.Environ())
}

// Lookup implements job.Remotes.
func (r UserRemotes) Lookup(name string) (*remote.Definition, error) {
	if def := findRemote(r.inline, name); def != nil {
		return def, nil
	}
	def, err := r.file.Lookup(name)
	if def == nil && err == nil {
		def, _, err = r.variables.Lookup(r.stores, name)
	}
	return def, err
}

// Names implements job.Remotes.
func (r UserRemotes) Names() ([]string, error) {
	names, err := r.file.Names()
	for _, def := range r.inline {
		names = append(names, def.Name)
	}
	return slices.Compact(slices.Sorted(slices.Values(append(names, r.variables.Names()...)))), err
}

// Advice implements job.RemoteAdviser for the remotes of rclone and of this machine's node.
func (r UserRemotes) Advice(name string) string {
	if advice := r.importAdvice(name); advice != "" {
		return advice
	}
	if !slices.Contains(r.inCluster(), name) {
		return ""
	}
	return "only the cluster has a remote named " + name + " (see brigade ctl remote list); " +
		"use it with brigade ctl add, or define it for this machine with brigade remote add"
}

// Warnings implements job.RemoteWarner. It names the settings in variables that have no effect.
func (r UserRemotes) Warnings(name string) []string {
	if stored, _ := r.file.Names(); !slices.Contains(stored, name) { // Lookup reports the errors.
		_, warnings, _ := r.variables.Lookup(r.stores, name)
		return warnings
	}
	if variables := r.variables.Variables(name); len(variables) > 0 {
		return []string{fmt.Sprintf("remote %s is stored in %s, so these variables are ignored: %s", name, r.file.Path, strings.Join(variables, ", "))}
	}
	return nil
}

// Views returns all remotes without their secrets, sorted by name. It calls skip for each remote in
// the environment that cannot be used.
func (r UserRemotes) Views(skip func(error)) ([]remote.View, error) {
	views, err := r.file.Views()
	if err != nil {
		return nil, err
	}
	for _, name := range r.variables.Names() {
		if slices.ContainsFunc(views, func(v remote.View) bool { return v.Name == name }) {
			continue
		}
		if def, _, err := r.variables.Lookup(r.stores, name); err != nil {
			skip(err)
		} else if def != nil {
			views = append(views, def.View())
		}
	}
	slices.SortFunc(views, func(a, b remote.View) int { return strings.Compare(a.Name, b.Name) })
	return views, nil
}
