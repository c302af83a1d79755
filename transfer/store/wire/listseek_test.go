package wire

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// MinIO serves an expired token like a key to start after, and may then omit keys.
func TestSlowReaderSendsNoExpiredToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := strings.Fields("ka kb kc kd ke kf kg kh ki")
		issued := map[string]time.Time{}
		var mu sync.Mutex
		listing := Listing{
			PageSize: 2, TokenLife: time.Minute,
			Fetch: func(_ context.Context, token, after string, keys int) (*Page, error) {
				mu.Lock()
				defer mu.Unlock()
				if age := time.Since(issued[token]); token != "" && age > time.Minute {
					t.Errorf("the token %q was sent after %v, want at most a minute", token, age)
				}
				rest, page := all[sort.SearchStrings(all, store.Next(cmp.Or(token, after))):], &Page{}
				for _, key := range rest[:min(keys, len(rest))] {
					page.Entries = append(page.Entries, Entry{Key: key})
				}
				if keys < len(rest) {
					page.Truncated, page.Token = "true", rest[keys-1]
					issued[page.Token] = time.Now()
				}
				return page, nil
			},
			Object: func(key string, _ *Entry) (store.Object, error) { return store.Object{Key: key}, nil },
			Wrap:   func(_ context.Context, err error) error { return err },
		}
		l := listing.List(store.ListOptions{})
		defer l.Close()
		var got []string
		for {
			page, err := l.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, o := range page {
				got = append(got, o.Key)
			}
			time.Sleep(5 * time.Minute)
		}
		if !slices.Equal(got, all) {
			t.Errorf("the listing has %q, want %q", got, all)
		}
	})
}
