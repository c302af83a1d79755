package job

import (
	"encoding/json"
	"maps"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// place returns the standard spelling of a location, without the options that only control how its
// store is accessed, such as links or list_order. A URL list keeps all of its options, because they
// determine its keys.
//
// A source without a trailing slash is either a prefix or a single object, and this can change
// between two passes. It has the place of the prefix in both cases.
func place(stores store.Registry, at store.Location) store.Location {
	if at.Scheme == store.ListScheme {
		return at
	}
	targets := stores[at.Scheme].Options.Targets(at)
	at.Options = maps.Clone(at.Options)
	maps.DeleteFunc(at.Options, func(name string, _ []string) bool { return targets[name] == "" || name == "path_style" })
	if endpoints := endpointSpellings(at.Options.Get("endpoint")); len(endpoints) > 0 {
		at.Options.Set("endpoint", endpoints[0])
	}
	return AsPrefix(at)
}

// AsPrefix adds a trailing slash to a path within a bucket. It returns other locations unchanged.
func AsPrefix(at store.Location) store.Location {
	if at.Bucket != "" && at.Path != "" && !strings.HasSuffix(at.Path, "/") {
		at.Path += "/"
	}
	return at
}

// endpointSpellings returns the equivalent spellings of an endpoint that have a lowercase host. The
// first is the standard one, which has a scheme but no default port or trailing slash. It returns
// nil if text is empty or invalid.
func endpointSpellings(text string) (all []string) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return nil
	}
	defaultPort, schemes := ":443", []string{u.Scheme + "://", ""}
	if u.Scheme != "https" {
		defaultPort, schemes = ":80", schemes[:1]
	}
	hosts := []string{strings.TrimSuffix(strings.ToLower(u.Host), defaultPort)}
	if u.Port() == "" || ":"+u.Port() == defaultPort {
		hosts = append(hosts, hosts[0]+defaultPort)
	}
	path := strings.TrimRight(u.EscapedPath(), "/")
	for _, scheme := range schemes {
		for _, host := range hosts {
			all = append(all, scheme+host+path, scheme+host+path+"/")
		}
	}
	return all
}

// ChangesIdentity reports whether the difference makes the two configurations different jobs. That
// is the case if they have different types, or refer to different places.
func (d Difference) ChangesIdentity(stores store.Registry) bool {
	if d.Key != "source.url" && d.Key != "destination.url" {
		// An import starts a new pass after each edit, so no pass mixes two points in time.
		return conf.IsIdentity(d.Key) && d.Key != "at"
	}
	placeOf := func(value string) string {
		var text string
		if json.Unmarshal([]byte(value), &text) != nil {
			return value
		}
		at, err := store.Parse(text)
		if err != nil {
			return value
		}
		return place(stores, at).String()
	}
	return placeOf(d.before) != placeOf(d.now)
}

// ImportID derives the ID of a new job that runs on this machine. The ID depends only on the job's
// type and places, so that a job keeps its deletion baseline when a URL is spelled differently or
// an option such as --links changes.
func ImportID(stores store.Registry, kind string, ends Sides) string {
	destination := ""
	if d := ends.Destination; d != nil {
		destination = place(stores, d.At).String()
	}
	return defaultID(kind, place(stores, ends.Source.At).String(), destination)
}

// MatchingImports returns the IDs of the saved jobs with the given type and places. There can be
// several, because releases up to 0.5.0 derived the ID from the complete URLs. The job with exactly the
// given URLs comes first, followed by the one that ImportID names. saved holds the IDs of all saved jobs.
func MatchingImports(stores store.Registry, kind string, ends Sides, saved []string) (found []string) {
	untried := make(map[string]bool, len(saved))
	for _, id := range saved {
		untried[id] = true
	}
	try := func(id string) {
		if untried[id] {
			found = append(found, id)
			delete(untried, id)
		}
	}
	destinations := []string{""}
	if d := ends.Destination; d != nil {
		destinations = []string{d.At.String()}
	}
	try(defaultID(kind, ends.Source.At.String(), destinations[0]))
	try(ImportID(stores, kind, ends))
	if len(untried) == 0 {
		return found
	}
	if d := ends.Destination; d != nil {
		destinations = spellings(stores, d.At)
	}
	for _, source := range spellings(stores, ends.Source.At) {
		for _, destination := range destinations {
			try(defaultID(kind, source, destination))
		}
	}
	return found
}

// spellings returns the usual URLs for the place of at, starting with its own. The result may
// contain duplicates.
func spellings(stores store.Registry, at store.Location) []string {
	urls := []string{at.String()}
	if at.Scheme == store.ListScheme {
		return urls
	}
	urls = append(urls, flagVariants(at)...)
	if at.Bucket == "" {
		return urls
	}
	endpoint, prefix := at.Options.Get("endpoint"), AsPrefix(at).Path
	paths := []string{prefix}
	if !strings.HasSuffix("/"+prefix, "//") { // Without its last slash, "a//" is another prefix.
		paths = append(paths, strings.TrimSuffix(prefix, "/"))
	}
	for _, variant := range []store.Location{at, place(stores, at)} {
		for _, spelling := range append(endpointSpellings(endpoint), endpoint) {
			variant = withOption(variant, "endpoint", spelling)
			for _, path := range paths {
				variant.Path = path
				urls = append(urls, variant.String())
			}
		}
	}
	return urls
}

// withOption returns a copy of at in which an option has the given value, or is absent if that is "".
func withOption(at store.Location, name, value string) store.Location {
	options := url.Values{}
	maps.Copy(options, at.Options)
	options.Del(name)
	if value != "" {
		options.Set(name, value)
	}
	at.Options = options
	return at
}

// flagVariants returns the URLs that differ from at only in the options that flags can set.
func flagVariants(at store.Location) (urls []string) {
	for _, links := range []string{"", "skip", "keep", "follow"} {
		for _, emptyDirs := range []string{"", "true", "false"} {
			variant := withOption(withOption(at, "links", links), "empty_dirs", emptyDirs)
			for _, oneFileSystem := range []string{"", "true", "false"} {
				urls = append(urls, withOption(variant, "one_file_system", oneFileSystem).String())
			}
		}
	}
	return urls
}
