package job

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// credentialPlace is a store that a job sends credentials to.
type credentialPlace struct {
	key     string            // the job key that specifies the store
	targets map[string]string // see store.Options.Targets
}

// credentialPlaces returns all stores that receive the credentials of a source or destination. For
// a source, these can include the store that holds its list.
func credentialPlaces(stores store.Registry, role store.Role, spec *fsm.Spec) ([]credentialPlace, error) {
	kept := &spec.Source
	if role == store.RoleDestination {
		kept = spec.Destination
	}
	if kept == nil || kept.URL == "" {
		return nil, nil
	}
	at, err := store.Parse(kept.URL)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", role, err)
	}
	key := string(role) + ".url"
	places := []credentialPlace{{key, stores[at.Scheme].Options.Targets(at)}}
	list := listOfSpec(*spec, Sides{Source: &Side{At: at}})
	if role != store.RoleSource || list == nil || list.Local() {
		return places, nil
	}
	if scheme, _, _ := strings.Cut(list.ref, "://"); scheme == "http" || scheme == "https" {
		// An HTTP server receives the credentials only if it is an auth_host, and the source's
		// targets already include those.
		return places, nil
	}
	from, err := store.Parse(list.ref)
	if err != nil {
		return nil, fmt.Errorf("list: %w", err)
	}
	if !listTakesCredentials(list, from, at) {
		return places, nil
	}
	if !list.URLs {
		key = "filter.keys_from"
	}
	return append(places, credentialPlace{key, stores[from.Scheme].Options.Targets(from)}), nil
}

// listTakesCredentials reports whether the store that holds a list is accessed with the source's
// credentials. If a URL list has the auth_host option, the credentials are meant for the listed
// URLs instead, and a web server with the list gets them only if it is one of those hosts.
func listTakesCredentials(list *KeyList, from, source store.Location) bool {
	if from.Scheme == "http" || from.Scheme == "https" {
		return list.URLs
	}
	return list.URLs && !source.Options.Has("auth_host") || from.Scheme == source.Scheme
}

// ChangedCredentialTarget returns the name of the job setting whose change would send the
// credentials of the source or destination to a different store. It returns "" if they still go to
// the same stores.
func ChangedCredentialTarget(stores store.Registry, role store.Role, before, now *fsm.Spec) (string, error) {
	had, err := credentialPlaces(stores, role, before)
	if err != nil {
		return "", err
	}
	gets, err := credentialPlaces(stores, role, now)
	if err != nil {
		return "", err
	}
	for _, place := range gets {
		if slices.ContainsFunc(had, func(p credentialPlace) bool { return maps.Equal(p.targets, place.targets) }) {
			continue
		}
		var old map[string]string
		for _, p := range had {
			if p.key == place.key {
				old = p.targets
			}
		}
		return place.changeFrom(old), nil
	}
	if role == store.RoleSource && now.Watch.Queue != "" && now.Watch.Queue != before.Watch.Queue {
		return "watch.queue", nil
	}
	return widenedSelection(role, before.Buckets, now.Buckets), nil
}

// widenedSelection returns the key whose change may let a parent job use a side's credentials for
// other buckets than before, or "" if there is none.
func widenedSelection(role store.Role, before, now fsm.BucketsSpec) string {
	subset := func(some, all []string) bool {
		return !slices.ContainsFunc(some, func(pattern string) bool { return !slices.Contains(all, pattern) })
	}
	switch {
	case len(before.Include) > 0 && (len(now.Include) == 0 || !subset(now.Include, before.Include)):
		return "buckets.include"
	case !subset(before.Exclude, now.Exclude):
		return "buckets.exclude"
	case role == store.RoleDestination && !slices.Equal(before.Rename, now.Rename):
		return "buckets.rename"
	}
	return ""
}

// changeFrom returns the names of the targets that differ between p and old.
func (p credentialPlace) changeFrom(old map[string]string) string {
	if old == nil {
		return p.key
	}
	all := maps.Clone(p.targets)
	maps.Copy(all, old)
	maps.DeleteFunc(all, func(name, _ string) bool { return old[name] == p.targets[name] })
	return strings.Join(slices.Sorted(maps.Keys(all)), ", ") + " of " + p.key
}
