package job

import (
	"fmt"
	"maps"
	"net/textproto"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/urllist"
)

// A URL list names a secret header as header.NAME=REFERENCE or, once that is resolved, as
// header.secret:NAME=VALUE. The value becomes part of the side's credentials, and its location keeps only
// the name. The job's ID and everything that shows its source therefore do not depend on the value.

// secretHeaderOf returns the canonical name of the secret header that an option sets, or "" if it sets none.
// The reference is zero if the value is literal.
func secretHeaderOf(option, value string) (name string, reference conf.Secret) {
	if name, ok := strings.CutPrefix(option, store.SecretHeaderOption); ok {
		return textproto.CanonicalMIMEHeaderKey(name), conf.Secret{}
	}
	name, isHeader := strings.CutPrefix(option, store.HeaderOption)
	reference, isReference := conf.Reference(value)
	if !isHeader || !isReference {
		return "", conf.Secret{}
	}
	return textproto.CanonicalMIMEHeaderKey(name), reference
}

// SecretHeadersOf returns the secret headers in the URL of a source or destination. It calls resolve for
// each reference to a variable or file.
func SecretHeadersOf(job *conf.Job, side string, s conf.Side, resolve func(conf.Secret) (string, error)) (store.SecretHeaders, error) {
	at, err := store.Parse(s.URL)
	if err != nil || at.Scheme != store.ListScheme {
		return "", nil // The caller reports an invalid URL.
	}
	fail := func(err error) error { return exitcode.UsageError(job.Fail(side+".url", err.Error(), "")) }
	values := map[string]string{}
	for _, option := range slices.Sorted(maps.Keys(at.Options)) {
		value := at.Options.Get(option)
		name, reference := secretHeaderOf(option, value)
		if name == "" {
			continue
		}
		if _, repeated := values[name]; repeated {
			return "", fail(fmt.Errorf("urllist option %q appears more than once", store.HeaderOption+name))
		}
		if !reference.IsZero() {
			if value, err = resolve(reference); err != nil {
				return "", fail(fmt.Errorf("option header.%s: %w", name, err))
			}
		}
		if err := urllist.CheckSecretHeader(name, value, at.Options); err != nil {
			return "", fail(err)
		}
		values[name] = value
	}
	return store.NewSecretHeaders(values), nil
}

// maskSecretHeaders returns a location with its secret headers in the form that is stored.
func maskSecretHeaders(at store.Location) store.Location {
	if at.Scheme != store.ListScheme {
		return at
	}
	typed := at.Options
	at.Options = make(map[string][]string, len(typed))
	for option, values := range typed {
		if name, _ := secretHeaderOf(option, typed.Get(option)); name != "" {
			option, values = store.SecretHeaderOption+name, []string{store.Hidden}
		}
		at.Options[option] = values
	}
	return at
}

// RevealSecretHeaders returns a stored location with the values of its secret headers, for a job file that
// is submitted or run but never shown.
func RevealSecretHeaders(at store.Location, c store.Credentials) store.Location {
	at.Options = maps.Clone(at.Options)
	for name, value := range c.Headers.Values() {
		at.Options.Set(store.SecretHeaderOption+name, value)
	}
	return at
}
