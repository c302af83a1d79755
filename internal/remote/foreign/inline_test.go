package foreign

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/test/seeds"
)

func randomText(random *rand.Rand, alphabet string) string {
	letters, text := []rune(alphabet), ""
	for range random.IntN(10) {
		text += string(letters[random.IntN(len(letters))])
	}
	return text
}

func TestConnectionStringsRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 3000 {
		text, options := []string{":s3", "nas"}[random.IntN(2)], map[string]string{}
		for i := range 1 + random.IntN(4) {
			name, value := fmt.Sprint("key_", i), "SECRET"+randomText(random, `a1,:='"/+ 夏`)
			options[name] = value
			if quote := []string{"'", `"`}[random.IntN(2)]; strings.ContainsAny(value, ",:") || random.IntN(2) == 0 {
				value = quote + strings.ReplaceAll(value, quote, quote+quote) + quote
			}
			text += "," + name + "=" + value
		}
		want := "bkt/" + randomText(random, `a/:'"%? 夏`)
		text += ":" + want
		in, path, err := ParseConnectionString(text)
		if err != nil || path != want || !maps.Equal(in.Options, options) {
			t.Fatalf("ParseConnectionString(%q) = %q, %q, %v, want %q and %q", text, in.Options, path, err, options, want)
		}
		// A path is printed and stored, so a typo must not move a later secret into it.
		at := random.IntN(len(text))
		damaged := text[:at] + text[at+1:]
		if _, path, err := ParseConnectionString(damaged); strings.Contains(fmt.Sprint(path, err), "SECRET") {
			t.Fatalf("ParseConnectionString(%q) = %q, %v, want no secret in either", damaged, path, err)
		}
	}
}

func TestEndpointNeedsNoQuotes(t *testing.T) {
	for _, endpoint := range []string{"http://127.0.0.1:9000", "https://h.example/", "h.example:9000", "h.example"} {
		for _, end := range []string{":2024/a", ",env_auth:2024/a"} {
			text := ":s3,endpoint=" + endpoint + end
			if in, path, err := ParseConnectionString(text); in.Options["endpoint"] != endpoint || path != "2024/a" {
				t.Errorf("ParseConnectionString(%q) = %q, %q, %v, want that endpoint and 2024/a", text, in.Options, path, err)
			}
		}
	}
}

func TestSASURLsRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 1000 {
		endpoint := []string{"https://acct.blob.core.windows.net", "http://127.0.0.1:1/acct"}[random.IntN(2)]
		want := "box/" + randomText(random, "a/%?#+& 夏")
		token := "sv=2020-12-06&sr=c&sig=SECRET" + url.QueryEscape(randomText(random, "a/+="))
		text := endpoint + (&url.URL{Path: "/" + want}).EscapedPath() + "?" + token
		in, path, err := ParseSASURL(text)
		if err != nil || path != want || !IsSASURL(text) {
			t.Fatalf("ParseSASURL(%q) = %q, %v, want %q", text, path, err, want)
		}
		in.Options["type"] = in.Type
		def := in.translate(&Config{}, &section{settings: in.settings(in.Type)}).def
		if def.Endpoint != endpoint || def.Options["account"] != "acct" || string(def.SecretKey) != token {
			t.Fatalf("%q has the endpoint %q and the options %q, want %q, acct and its token", text, def.Endpoint, def.Options, endpoint)
		}
		at := random.IntN(len(text))
		damaged := text[:at] + text[at+1:]
		if _, path, err := ParseSASURL(damaged); strings.Contains(fmt.Sprint(path, err), "SECRET") {
			t.Fatalf("ParseSASURL(%q) = %q, %v, want no secret in either", damaged, path, err)
		}
	}
}

func TestDivertsCredentials(t *testing.T) {
	for _, test := range []struct {
		stored, typed remote.Secret
		endpoint      string
		want          bool
	}{
		{"old", "", "https://other", true},
		{"old", "", "http://own", true},
		{"old", "", "own/", false},
		{"old", "", "", false},
		{"old", "new", "https://other", false},
		{"", "", "https://other", false},
	} {
		base := &remote.Definition{Endpoint: "https://own", SecretKey: test.stored}
		if got := divertsCredentials(base, &remote.Definition{Endpoint: test.endpoint, SecretKey: test.typed}); got != test.want {
			t.Errorf("divertsCredentials(%+v) = %v, want %v", test, got, test.want)
		}
	}
}
