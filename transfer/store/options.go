package store

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
)

// Effect describes how a URL option affects which hosts receive the credentials.
type Effect uint8

// The possible effects of an option.
const (
	UnknownEffect      Effect = iota // treated as AffectsHost; a test rejects providers that use it
	Harmless                         // does not change which hosts receive credentials
	AffectsHost                      // can change which hosts receive credentials
	AffectsDefaultHost               // like AffectsHost, but only if there is no endpoint option
)

// optionEndpoint is the option that sets a store's host, in every provider that has one.
const optionEndpoint = "endpoint"

// Options maps the URL options that a provider supports to their effects. A name that ends in "."
// matches every option with that prefix.
type Options map[string]Effect

// Check rejects any option of l that is not in o, and suggests the closest match.
func (o Options) Check(l Location) error {
	return CheckOptions(l, slices.Collect(maps.Keys(o))...)
}

// Targets returns the parts of a location that determine which hosts receive its credentials: the
// scheme, the bucket and the relevant options, keyed by name. Locations with equal targets send
// credentials to the same hosts.
func (o Options) Targets(l Location) map[string]string {
	targets := map[string]string{"scheme": l.Scheme, "bucket": l.Bucket}
	for name := range l.Options {
		value := l.Options.Get(name)
		switch effect := o.effect(name); {
		case value == "", effect == Harmless, effect == AffectsDefaultHost && l.Options.Get(optionEndpoint) != "":
		default:
			targets[name] = value
		}
	}
	return targets
}

func (o Options) effect(name string) Effect {
	if head, _, ok := strings.Cut(name, "."); ok {
		name = head + "."
	}
	return o[name]
}

// CheckOptions rejects any option of l that is not in known, and suggests the closest match.
func CheckOptions(l Location, known ...string) error {
	slices.Sort(known)
	for _, name := range slices.Sorted(maps.Keys(l.Options)) {
		if err := checkOption(l.Scheme, name, known); err != nil {
			return Invalidf(name, "%w", err)
		}
	}
	return nil
}

func checkOption(scheme, name string, known []string) error {
	if advice := adviceForWriteOption(scheme, name); advice != "" && !slices.Contains(known, name) {
		return fmt.Errorf("%s URLs do not support the option %q; %s", scheme, name, advice)
	}
	if len(known) == 0 {
		return fmt.Errorf("unknown option %q: %s URLs take no options", name, scheme)
	}
	if slices.Contains(known, name) {
		return nil
	}
	if nearest := suggest.Nearest(name, known); nearest != "" {
		return fmt.Errorf("unknown option %q for %s; did you mean %q?", name, scheme, nearest)
	}
	return fmt.Errorf("unknown option %q for %s; supported options: %s", name, scheme, strings.Join(known, ", "))
}
