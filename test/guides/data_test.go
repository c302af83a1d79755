//go:build integration && linux

package guides_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

// writeOld creates files that were modified 100 days ago. Each contains its own base name.
func (r *reader) writeOld(names ...string) {
	r.t.Helper()
	modified := time.Now().AddDate(0, 0, -100)
	for _, name := range names {
		r.write(name, filepath.Base(name))
		must(r.t, os.Chtimes(r.path(name), modified, modified))
	}
}

// putOld is like writeOld, for objects of versitygw, which it names as BUCKET/KEY. No request could
// set their upload time.
func (r *reader) putOld(server *servers.S3Server, objects ...string) {
	r.t.Helper()
	modified := time.Now().AddDate(0, 0, -100)
	r.put(account.New(server), objects...)
	for _, object := range objects {
		must(r.t, os.Chtimes(filepath.Join(server.Dir, object), modified, modified))
	}
}

// put creates objects, which it names as BUCKET/KEY. Each contains its own base name.
func (r *reader) put(client *account.Client, objects ...string) {
	r.t.Helper()
	for _, object := range objects {
		bucket, key, _ := strings.Cut(object, "/")
		_, err := client.Put(r.t.Context(), bucket, key, account.Object{Data: []byte(filepath.Base(key))})
		must(r.t, err)
	}
}

// holds returns a check that a location has exactly these keys, which are in sorted order.
func (r *reader) holds(location string, keys ...string) func(output string) {
	return func(string) {
		r.t.Helper()
		if got := r.keys(location); !slices.Equal(got, keys) {
			r.t.Errorf("%s has the keys %q, want %q", location, got, keys)
		}
	}
}

func (r *reader) keys(location string) []string {
	r.t.Helper()
	listing := r.run(r.localize(fmt.Sprintf("brigade ls %q 2>/dev/null", location)))
	return strings.FieldsFunc(listing, func(c rune) bool { return c == '\n' })
}

// exportKeys sets the variables PREFIX_ENDPOINT, PREFIX_ACCESS_KEY and PREFIX_SECRET_KEY.
func (r *reader) exportKeys(prefix string, server *servers.S3Server) {
	r.t.Helper()
	r.export(prefix+"_ENDPOINT", server.URL)
	r.export(prefix+"_ACCESS_KEY", server.AccessKey)
	r.export(prefix+"_SECRET_KEY", server.SecretKey)
}

// hasPrinted returns a condition that holds once a command has printed the text.
func hasPrinted(text string) func(output string) bool {
	return func(output string) bool { return strings.Contains(output, text) }
}

// confirms returns answers that say yes to that many questions.
func confirms(questions int) []answer {
	return slices.Repeat([]answer{{"[y/N]", "y"}}, questions)
}
