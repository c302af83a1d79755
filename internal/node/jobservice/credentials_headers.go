package jobservice

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// rejectHeaderReference stands in for resolving a reference, which would let anyone who can submit a job
// send the node's secrets to a web server.
func rejectHeaderReference(conf.Secret) (string, error) {
	return "", errors.New("refers to an environment variable or a file, which nodes do not read; " +
		"submit the job with ctl add, or write header.secret:NAME=VALUE")
}

// isSameList reports whether two sources are the same URL list, apart from the options that determine
// which credentials are sent where. A job often learns only from a denied request that it needs those.
func isSameList(a, b string) bool {
	list := withoutCredentialOptions(a)
	return list != "" && list == withoutCredentialOptions(b)
}

// withoutCredentialOptions returns "" if source is not a URL list.
func withoutCredentialOptions(source string) string {
	at, err := store.Parse(source)
	if err != nil || at.Scheme != store.ListScheme {
		return ""
	}
	maps.DeleteFunc(at.Options, func(name string, _ []string) bool {
		return name == "auth_host" || strings.HasPrefix(name, store.SecretHeaderOption)
	})
	return at.String()
}

// restoreHeaders replaces the masked values of the secret headers in given with those in stored, by the
// rules of reseal. It returns conf.SecretHeadersKey if the result differs from stored.
func restoreHeaders(given *store.Credentials, stored store.Credentials, elsewhere string) (changed []string, err error) {
	values, kept := given.Headers.Values(), stored.Headers.Values()
	for _, name := range slices.Sorted(maps.Keys(values)) {
		key := store.HeaderOption + name
		switch {
		case values[name] != job.MaskedSecret:
		case kept[name] == "":
			return nil, invalidKey(key, "is masked, but the job has no stored value for it; specify the value, env:NAME or file:PATH")
		case elsewhere != "":
			return nil, invalidKey(key, "is masked, but the stored value would be sent to a different endpoint "+
				"because %s changes; specify the value again", elsewhere)
		default:
			values[name] = kept[name]
		}
	}
	given.Headers = store.NewSecretHeaders(values)
	if given.Headers != stored.Headers {
		changed = []string{conf.SecretHeadersKey}
	}
	return changed, nil
}
