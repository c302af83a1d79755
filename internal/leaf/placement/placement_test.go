package placement

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
)

func numbered(format string, n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprintf(format, i))
	}
	return texts
}

func TestParseLabels(t *testing.T) {
	long := strings.Repeat("x", MaxLength)
	for text, want := range map[string]string{
		"":                                 "",
		"site=dc2":                         "site=dc2",
		"site = dc2 , disk=ssd,":           "disk=ssd,site=dc2",
		"a=1,a=1":                          "a=1",
		"topology.kubernetes.io/zone=eu-1": "topology.kubernetes.io/zone=eu-1",
		long + "=" + long:                  long + "=" + long,
	} {
		if got, err := ParseLabels(text); err != nil || got.String() != want {
			t.Errorf("ParseLabels(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"site", "site=", "=dc2", "a=b=c", "a=1,a=2", "a=b c", "a=<b>", "a=\x1b[0m", "a=b\nc", "a=x" + long} {
		if got, err := ParseLabels(text); err == nil || strings.ContainsAny(err.Error(), "\x1b\n") {
			t.Errorf("ParseLabels(%q) = %q, %v; want a printable error", text, got, err)
		}
	}
}

func TestLimits(t *testing.T) {
	for _, over := range []int{0, 1} {
		if _, err := ParseLabels(numbered("k%d=v", MaxLabels+over)...); (err != nil) != (over > 0) {
			t.Errorf("ParseLabels of %d labels: %v; the limit is %d", MaxLabels+over, err, MaxLabels)
		}
		if _, err := ParseNodes(numbered("n%d", MaxNodes+over)...); (err != nil) != (over > 0) {
			t.Errorf("ParseNodes of %d nodes: %v; the limit is %d", MaxNodes+over, err, MaxNodes)
		}
	}
	if err := (Labels{"a": "b,c"}).Check(); err == nil {
		t.Error("Check accepted a value with a comma")
	}
}

func TestRuleNamesNodes(t *testing.T) {
	n := Node{ID: "0123456789abcdef", Name: "n1"}
	for text, want := range map[string]bool{
		"n1": true, "n2, n1": true, n.ID: true, "012345": true, "01234": false, "n": false, "N1": false, "n10": false,
	} {
		nodes, err := ParseNodes(text)
		if got := (Rule{Nodes: nodes}).Allows(n); err != nil || got != want {
			t.Errorf("nodes %q: Allows = %v, %v; want %v", text, got, err, want)
		}
	}
}

// TestRandomLabels checks that labels survive a round trip, that arbitrary text either fails or gives
// valid labels, and that a rule allows exactly the nodes whose labels include its own.
func TestRandomLabels(t *testing.T) {
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	words := []string{"a", "A", "ab", "a.b", "a/b"}
	draw := func() Labels {
		labels := Labels{}
		for range random.IntN(4) {
			labels[words[random.IntN(len(words))]] = words[random.IntN(2)]
		}
		return labels
	}
	for range 5000 {
		have, want := draw(), draw()
		texts := have.List()
		random.Shuffle(len(texts), func(i, j int) { texts[i], texts[j] = texts[j], texts[i] })
		if got, err := ParseLabels(texts...); err != nil || !maps.Equal(got, have) {
			t.Fatalf("ParseLabels(%q) = %v, %v; want %v", texts, got, err, have)
		}

		rule, node := Rule{Labels: want.List()}, Node{ID: "id", Labels: have}
		subset := !slices.ContainsFunc(rule.Labels, func(l string) bool { return !slices.Contains(texts, l) })
		if rule.Allows(node) != subset || (rule.Explain(node) == "") != subset {
			t.Fatalf("%v: Allows(%v) = %v, Explain = %q; want %v", rule, have, rule.Allows(node), rule.Explain(node), subset)
		}

		const alphabet = "aab==, \x00\xff"
		noise := make([]byte, random.IntN(10))
		for i := range noise {
			noise[i] = alphabet[random.IntN(len(alphabet))]
		}
		if got, err := ParseLabels(string(noise)); err == nil && got.Check() != nil {
			t.Fatalf("ParseLabels(%q) = %v, which fails Check: %v", noise, got, got.Check())
		}
	}
}
