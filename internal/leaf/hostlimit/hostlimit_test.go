package hostlimit

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
)

func TestLimitOfAURL(t *testing.T) {
	table, err := ParseRequests(" 4, Example.com=0.5,example.com:8080=7,free.example=OFF,[::1]=2,tls.example:443=3,")
	if err != nil {
		t.Fatal(err)
	}
	for url, want := range map[string]float64{
		"http://other.example/a":          4,
		"https://EXAMPLE.com?x=/":         0.5,
		"http://example.com:80/a":         0.5,
		"http://example.com:9000/a":       0.5,
		"http://example.com:8080/a":       7,
		"http://www.example.com/a":        4,
		"http://free.example/a":           0,
		"http://[::1]:8080/a":             2,
		"https://tls.example/example.com": 3,
	} {
		if got := table.Of(NameOfURL(url)); got != want {
			t.Errorf("Of(%s) = %g, want %g", url, got, want)
		}
	}
}

func TestInvalidLimits(t *testing.T) {
	for _, text := range []string{"0", "-1", "x", "NaN", "1e9", "1,2", "a=1,A:80=2", "=1", "a=", "http://a=1", "*.a=1", strings.Repeat(",", MaxText+1)} {
		for name, parse := range map[string]func(string) (Table, error){"ParseConnections": ParseConnections, "ParseRequests": ParseRequests} {
			if _, err := parse(text); err == nil {
				t.Errorf("%s(%.20q) succeeded, want an error", name, text)
			}
		}
	}
	if _, err := ParseConnections("0.5"); err == nil {
		t.Error(`ParseConnections("0.5") succeeded, want an error`)
	}
}

func TestRandomLimitsAreReadBack(t *testing.T) {
	random := rand.New(rand.NewPCG(seeds.For(t), 0))
	for range 200 {
		each, want := random.IntN(3), map[string]int{}
		entries := []string{strings.Replace(fmt.Sprint(each), "0", off, 1)}
		for i := range random.IntN(5) {
			host := fmt.Sprintf("h%d.example", i)
			want[host] = 1 + random.IntN(MaxConnections)
			entries = append(entries, fmt.Sprintf("%s%*s=%d", host, random.IntN(2), "", want[host]))
		}
		random.Shuffle(len(entries), func(i, j int) { entries[i], entries[j] = entries[j], entries[i] })
		text := strings.Join(entries, ",")
		table, err := ParseConnections(text)
		if wantZero := each == 0 && len(want) == 0; err != nil || table.IsZero() != wantZero {
			t.Fatalf("ParseConnections(%q) = %+v, %v, want IsZero() = %t", text, table, err, wantZero)
		}
		want["other.example"] = each
		for host, limit := range want {
			if got := table.Of(host); got != float64(limit) {
				t.Errorf("ParseConnections(%q).Of(%s) = %g, want %d", text, host, got, limit)
			}
		}
	}
}
