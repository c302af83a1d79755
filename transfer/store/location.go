package store

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
)

// Location is a parsed store URL.
type Location struct {
	Scheme  string
	Bucket  string // "" for the file scheme
	Path    string // prefix within the bucket without a leading "/", or an absolute file path
	Options url.Values
}

// Parse parses a store URL or a plain file path. In a URL, percent escapes are decoded and "?"
// starts the options. A plain path is taken literally and made absolute. In local paths of either
// form, ".." is resolved by AbsPath.
func Parse(raw string) (Location, error) {
	if ref, isList := strings.CutPrefix(raw, ListScheme+":"); isList {
		return parseList(ref)
	}
	scheme, rest, isURL := strings.Cut(raw, "://")
	if path, ok := fileURL(raw); ok {
		scheme, rest, isURL = "file", path, true
	}
	if !isURL {
		if raw == "" {
			return Location{}, fmt.Errorf("the path or URL is empty")
		}
		abs, err := absLocation(raw)
		if err != nil {
			return Location{}, err
		}
		return Location{Scheme: "file", Path: abs, Options: url.Values{}}, nil
	}
	rest, query, _ := strings.Cut(rest, "?")
	opts, err := url.ParseQuery(query)
	if err != nil {
		return Location{}, fmt.Errorf("invalid options in %q: %w", redactUserInfo(raw), err)
	}
	for name, v := range opts {
		if len(v) > 1 {
			return Location{}, fmt.Errorf("option %q appears more than once in %q", name, redactUserInfo(raw))
		}
	}
	path, err := url.PathUnescape(rest)
	if err != nil {
		return Location{}, fmt.Errorf("%q: %w; write a literal %% as %%25", redactUserInfo(raw), err)
	}
	loc := Location{Scheme: strings.ToLower(scheme), Options: opts}
	if loc.Scheme == "file" {
		if !strings.HasPrefix(path, "/") {
			return Location{}, fmt.Errorf("%q: a file URL needs three slashes, as in file:///dir/", redactUserInfo(raw))
		}
		if hasDotDot(path) {
			if path, err = absLocation(path); err != nil {
				return Location{}, err
			}
		}
		loc.Path = path
		return loc, nil
	}
	loc.Bucket, loc.Path, _ = strings.Cut(path, "/")
	switch {
	case strings.Contains(loc.Bucket, "@"):
		return Location{}, fmt.Errorf("invalid bucket name in %q: do not put credentials in the URL", redactUserInfo(raw))
	case strings.Contains(loc.Bucket, " "):
		return Location{}, fmt.Errorf("invalid bucket name in %q: it contains a space", redactUserInfo(raw))
	}
	return loc, nil
}

// ListScheme is the scheme of a URL list, written as urllist:FILE or urllist:URL. The location's
// Path is the absolute file path, or the list's URL including its own query.
const ListScheme = "urllist"

// listOption reports whether an option applies to the URLs in a list. Other options are part of the
// list's own URL.
func listOption(name string) bool {
	switch name {
	case "auth_host", "max_size":
		return true
	}
	return strings.HasPrefix(name, "header.") || slices.Contains(ListFormatOptions(), name)
}

// ListFormatOptions returns the options that say how to read a URL list, whether it is a file or a
// URL. Their names are unlikely to be parameters of the list's own URL.
func ListFormatOptions() []string {
	return []string{"list_encoding", "url_column", "key_column", "size_column", "md5_column", "key_style"}
}

func parseList(ref string) (Location, error) {
	ref, query, _ := strings.Cut(ref, "?")
	isURL := strings.Contains(ref, "://")
	loc := Location{Scheme: ListScheme, Path: ref, Options: url.Values{}}
	if strings.Contains(loc.Path, "@") && isURL {
		if u, err := url.Parse(ref); err != nil || u.User != nil {
			return Location{}, fmt.Errorf("invalid list URL: do not put credentials in the URL")
		}
	}
	rest := ""
	for pair := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(pair, "=")
		if name, err := url.QueryUnescape(name); pair == "" || err == nil && isURL && !listOption(name) {
			if pair != "" {
				rest += "&" + pair
			}
			continue
		}
		one, err := url.ParseQuery(pair)
		if err != nil || value == "" {
			return Location{}, fmt.Errorf("invalid urllist option %q: expected NAME=VALUE", name)
		}
		for name, v := range one {
			if loc.Options.Has(name) {
				return Location{}, fmt.Errorf("urllist option %q appears more than once", name)
			}
			loc.Options[name] = v
		}
	}
	if rest != "" {
		loc.Path += "?" + rest[1:]
	}
	if ref == "" || isURL {
		return loc, nil
	}
	abs, err := AbsPath(ref)
	if err != nil {
		return Location{}, fmt.Errorf("make %q absolute: %w", ref, err)
	}
	loc.Path = filepath.ToSlash(abs)
	return loc, nil
}

// redactUserInfo hides any user information in a URL, in case it contains credentials.
func redactUserInfo(raw string) string {
	scheme, rest, ok := strings.Cut(raw, "://")
	if !ok {
		return raw
	}
	host, tail, _ := strings.Cut(rest, "/")
	if i := strings.LastIndex(host, "@"); i >= 0 {
		return scheme + "://***@" + host[i+1:] + "/" + tail
	}
	return raw
}

// String returns the canonical URL. Options are sorted, so equal locations produce equal strings.
func (l Location) String() string {
	var b strings.Builder
	path := l.Path
	if l.Scheme == ListScheme {
		b.WriteString(ListScheme + ":")
	} else {
		b.WriteString(l.Scheme + "://")
		path = (&url.URL{Path: l.Path}).EscapedPath()
	}
	if l.Bucket != "" {
		b.WriteString(l.Bucket + "/")
	}
	b.WriteString(path)
	names := make([]string, 0, len(l.Options))
	for n := range l.Options {
		names = append(names, n)
	}
	slices.Sort(names)
	for i, n := range names {
		sep := "&"
		if i == 0 && !strings.Contains(path, "?") {
			sep = "?"
		}
		value := url.QueryEscape(l.Options.Get(n))
		if l.Options.Get(n) == Hidden {
			value = Hidden // left unescaped for readability
		}
		b.WriteString(sep + url.QueryEscape(n) + "=" + value)
	}
	return b.String()
}

// Role specifies whether a store is opened as a job's source or its destination.
type Role string

// The roles in which a store can be opened.
const (
	RoleSource      Role = "source"
	RoleDestination Role = "destination"
)

// Credentials holds the keys that sign requests. The zero value selects the provider's default
// credential chain.
type Credentials struct {
	AccessKey    string
	SecretKey    string
	SessionToken string
	Headers      SecretHeaders // only for a URL list
}

// String returns a placeholder so that secrets are never printed.
func (c Credentials) String() string { return "credentials(***)" }

// GoString returns a placeholder so that secrets are never printed.
func (c Credentials) GoString() string { return c.String() }

// CustomerKey is a 256-bit key for SSE-C, in base64. The zero value means that there is none.
type CustomerKey string

// String returns a placeholder so that the key is never printed.
func (CustomerKey) String() string { return "***" }

// GoString returns a placeholder so that the key is never printed.
func (k CustomerKey) GoString() string { return k.String() }

// MarshalText returns a placeholder so that the key is never logged.
func (k CustomerKey) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// Config holds everything that a provider needs to open a store.
type Config struct {
	Location    Location
	Role        Role
	Credentials Credentials
	Nonce       string // the job's nonce in hexadecimal, used in temporary names
	Concurrency int    // the maximum number of requests that the caller will have in flight
	Guard       *Guard // protects local paths and tokens; nil protects nothing
	Endpoint    string // the server's name in rate limits and metrics
	// Connection holds the TLS and proxy settings. Stores that do not use HTTP ignore it.
	Connection Connection
	AssumeRole AssumeRole
	// SelfContained is set for a named remote that has its own keys or is anonymous. The provider must
	// not take its endpoint or region from this machine's variables or files, unless they are meant
	// for the same key.
	SelfContained bool
	// CredentialFiles reads Credentials again after the server has rejected them. It is nil unless
	// they come from files on this machine.
	CredentialFiles CredentialFiles
	// CustomerKey encrypts new objects and decrypts existing ones. It requires Provider.CustomerKeys.
	CustomerKey CustomerKey

	Diagnostics Diagnostics
}

// Opener opens a store without accessing any objects. Errors in the location itself, such as an
// unknown option or a missing bucket name, are reported by the Validator.
type Opener func(ctx context.Context, cfg Config) (Destination, error)

// Validator checks a location for unknown options and invalid names. It does no I/O.
type Validator func(Location) error

// Provider describes one kind of store to the rest of the program. Each provider package has a
// function that returns its Provider.
type Provider struct {
	Open       Opener
	Validate   Validator
	Options    Options
	SourceOnly bool // the store is read-only
	// CustomerKeys is set if the store honors Config.CustomerKey.
	CustomerKeys bool
	// Namespace returns the scope in which a location's bucket name is unique. It is used to
	// prevent a job from copying a bucket into itself through two endpoints. Nil means that every
	// endpoint has its own buckets.
	Namespace func(Location) string
	// ListBuckets is nil if the service has no way to list buckets.
	ListBuckets BucketLister
	// LocateRegion is nil if a location reaches the buckets of all regions.
	LocateRegion RegionLocator
}

// Registry maps schemes to providers.
type Registry map[string]Provider

// Schemes returns the registered schemes in sorted order.
func (r Registry) Schemes() []string {
	return slices.Sorted(maps.Keys(r))
}

// Validate checks a location against its provider without I/O.
func (r Registry) Validate(l Location) error {
	p, ok := r[l.Scheme]
	if !ok {
		hint := ""
		if is := suggestScheme(l.Scheme, r.Schemes()); is != "" {
			hint = "; suggestion: " + is
		}
		return fmt.Errorf("unknown scheme %q; supported schemes: %s%s", l.Scheme, strings.Join(r.Schemes(), ", "), hint)
	}
	return p.Validate(l)
}

// Open validates cfg.Location and opens the store.
func (r Registry) Open(ctx context.Context, cfg Config) (Destination, error) {
	if err := r.Validate(cfg.Location); err != nil {
		return nil, err
	}
	provider := r[cfg.Location.Scheme]
	if cfg.CustomerKey != "" && !provider.CustomerKeys {
		err := fmt.Errorf("%s stores do not support customer-provided keys (SSE-C)", cfg.Location.Scheme)
		return nil, &Error{Op: "open", Class: Misconfigured, Err: err}
	}
	return provider.Open(ctx, cfg)
}
