//go:build integration

package s3

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

func TestMinIOListsEveryKeyFromAnyStart(t *testing.T) {
	var keys []string
	for _, dir := range []string{"p-old/", "p/", "p/v.1/", "p/v/", "p0/", "q/"} {
		for i := range 25 {
			keys = append(keys, fmt.Sprintf("%sk%02d", dir, i))
		}
	}
	keys = append(keys, "p/v0", "o")
	slices.Sort(keys)
	for name, start := range map[string]func(testing.TB) *servers.S3Server{
		"one set": servers.StartMinIO, "two sets": servers.StartMinIOWithSets,
	} {
		t.Run(name, func(t *testing.T) {
			server := start(t)
			client := account.New(server)
			if err := client.CreateBucket(t.Context(), "bkt", account.Enabled); err != nil {
				t.Fatal(err)
			}
			put := keys
			if name == "one set" { // An object hides only the keys in its own set.
				put = slices.Concat(keys, []string{"o/hidden/1", "o/hidden/2"})
			}
			for _, key := range put {
				if _, err := client.Put(t.Context(), "bkt", key, account.Object{}); err != nil {
					t.Fatal(err)
				}
			}
			s := openAt(t, server, "bkt", "", store.RoleSource)
			if _, err := s.Check(t.Context()); err != nil {
				t.Fatal(err)
			}
			wantListing(t, s, store.ListOptions{From: store.Next("o/hidden/1"), Page: 7}, keys[1:])
			wantListing(t, s, store.ListOptions{From: store.JustBefore("o/hidden/1"), Prefix: "o/hidden/1", Page: 1}, nil)
			wantListing(t, s, store.ListOptions{From: store.Next("p//"), To: "p/0", Page: 7}, nil)
			wantListing(t, s, store.ListOptions{From: store.Next("p//x"), Page: 7}, keys[26:])
			for i := 0; i < len(keys); i += 25 {
				wantListing(t, s, store.ListOptions{From: store.Next(keys[i]), Page: 7}, keys[i+1:])
				wantListing(t, s, store.ListOptions{From: store.Next(keys[i]), Whole: true}, keys[i+1:])
			}

			// The ordinary listing no longer has the keys, so it cannot make up for the listing of versions.
			for _, key := range keys[30:] {
				if err := client.Delete(t.Context(), "bkt", key, ""); err != nil {
					t.Fatal(err)
				}
			}
			wantHistories(t, versions.NewScanner(s, versions.Options{Page: 9}), keys)
		})
	}
}

func wantListing(t *testing.T, s *Store, opts store.ListOptions, want []string) {
	t.Helper()
	if got, err := listAll(t.Context(), s.List(opts)); err != nil || !slices.Equal(got, want) {
		t.Errorf("List() from %q in pages of %d = %d keys, %v, want %d", opts.From, opts.Page, len(got), err, len(want))
	}
}

func wantHistories(t *testing.T, scanner *versions.Scanner, want []string) {
	t.Helper()
	defer scanner.Close()
	var got []string
	h, err := scanner.Next(t.Context())
	for ; err == nil; h, err = scanner.Next(t.Context()) {
		got = append(got, h.Key)
	}
	if !errors.Is(err, io.EOF) || !slices.Equal(got, want) {
		t.Errorf("the scanner found %d histories, %v, want %d", len(got), err, len(want))
	}
}
