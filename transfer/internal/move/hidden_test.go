package move

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestIsCopiedWhole(t *testing.T) {
	const md5 = "0123456789abcdef0123456789abcdef"
	for name, c := range map[string]struct {
		copied record.Record
		want   bool
	}{
		"one request": {record.Record{How: HowServerSide, ETag: md5, Fingerprint: "f"}, true},
		"in parts":    {record.Record{How: HowServerSide, ETag: md5 + "-2", Fingerprint: "f"}, false},
		"found":       {record.Record{How: HowServerSide, ETag: md5}, false},
		"uploaded":    {record.Record{How: "put", ETag: md5, Fingerprint: "f"}, false},
	} {
		if got := isCopiedWhole(&c.copied); got != c.want {
			t.Errorf("%s: isCopiedWhole() = %t, want %t", name, got, c.want)
		}
	}
}

func TestUnreadableHeaders(t *testing.T) {
	const line, advice = store.LossUnknownHeader + ": hidden", "--accept-loss 'unreadable header'"
	hidden := all(skipped, losing(line))
	accepting := func(kind string) step { return func(s *scene) { s.Options.AcceptLoss = []string{kind} } }
	earlier := func(e record.Evidence) step { return func(s *scene) { s.record.Evidence = &e } }
	checkMoves(t, ordinary, []moveCase{
		{"at the source", hidden, advice, "src.delete=0"},
		{"accepted", all(hidden, accepting(store.LossUnknownHeader)), moved, ""},
		{"accepted with all headers", all(hidden, accepting("header")), moved, ""},
		{"copied by the server", all(hidden, earlier(record.Evidence{How: HowServerSide})), moved, ""},
		{"copied by the server in parts", all(hidden, earlier(record.Evidence{How: HowServerSide, Lost: []string{line}})), advice, ""},
		{"uploaded", all(hidden, earlier(record.Evidence{How: "put"})), advice, ""},
		{"at the destination", all(skipped, losing(store.LossUnknownHeader+": "+ReasonUnconfirmed)), moved, ""},
	})
}

func TestRequestsForAnnotations(t *testing.T) {
	checkMoves(t, ordinary, []moveCase{
		{"uploaded", all(), moved, "annotations=1"},
		{"copied by the server", func(s *scene) { s.record.How = HowServerSide }, moved, "annotations=0"},
	})
}
