package users

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestOutlives(t *testing.T) {
	never, early, late := time.Time{}, time.Unix(1, 0), time.Unix(2, 0)
	for _, c := range []struct {
		copied, original time.Time
		want             bool
	}{{never, early, true}, {late, early, true}, {early, early, false}, {early, late, false}, {early, never, false}, {never, never, false}} {
		if got := outlives(c.copied, c.original); got != c.want {
			t.Errorf("outlives(%v, %v) = %v, want %v", c.copied, c.original, got, c.want)
		}
	}
}

func TestUnlistedDateIsUnknown(t *testing.T) {
	for _, listing := range []string{`{"accounts":["k"]}`, `{"accounts":[{"accessKey":"k"}]}`, `{}`} {
		responses := map[string]string{
			"list-service-accounts": listing, "info-service-account": `{"parentUser":"u","expiration":"2040-01-01T00:00:00Z"}`,
		}
		server := Server(func(_ context.Context, r store.AdminRequest) ([]byte, error) { return []byte(responses[r.Path]), nil })
		d, all := &directory{Keys: map[string]key{"k": {Parent: "u"}}, abridged: []string{"k"}}, func(string) bool { return true }
		if err := server.addDates(t.Context(), d, all); err != nil || d.Keys["k"].Expires.Year() != 2040 {
			t.Errorf("%s: addDates() = %v with the date %v, want 2040", listing, err, d.Keys["k"].Expires)
		}
		responses["info-service-account"] = `{}`
		if server.addDates(t.Context(), d, all) == nil {
			t.Errorf("%s: addDates() with an empty description = nil, want an error", listing)
		}
	}
}

func TestMissingField(t *testing.T) {
	for _, c := range []struct {
		file, entry string
		want        bool
	}{
		{"users", `{"status":"enabled"}`, false}, {"users", `{}`, true},
		{"groups", `{"status":"enabled"}`, false}, {"groups", `{}`, true},
		{"svcaccts", `{"status":"on","sessionPolicy":null}`, false},
		{"svcaccts", `{"status":"on"}`, true}, {"svcaccts", `{"sessionPolicy":null}`, true},
	} {
		var a archive
		err := json.Unmarshal([]byte(`{"k":`+c.entry+`}`), a.files()["iam-assets/"+c.file+".json"])
		if got := a.missingField(); err != nil || (got != "") != c.want {
			t.Errorf("%s with %s: missingField() = %q (%v), want a field: %v", c.file, c.entry, got, err, c.want)
		}
	}
}
