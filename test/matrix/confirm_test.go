//go:build integration

package matrix_test

import (
	"bufio"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// fact is something that a store's page says, as it was found at a server.
type fact struct {
	name  string // as pages call it, or a part of that
	found string
}

// facts are found out with one object, written with all that a store may keep, its copy and a second write.
func (s *stand) facts(t *testing.T, folder string) (all []fact) {
	t.Helper()
	d := s.open(t, folder, store.RoleDestination)
	tell := func(name, format string, args ...any) { all = append(all, fact{name, fmt.Sprintf(format, args...)}) }
	before := time.Now()
	clock, err := d.Check(t.Context())
	if err != nil {
		t.Fatalf("Check() = %v, want nil", err)
	}
	if !clock.IsZero() {
		tell("clock", "%s from ours", clock.Sub(before).Round(time.Second))
	}
	wanted := store.Metadata{
		ContentType: "text/plain", CacheControl: "max-age=60", ContentDisposition: "attachment", ContentEncoding: "identity", ContentLanguage: "de",
		Expires: "Thu, 01 Jan 2037 00:00:00 GMT", User: map[string]string{"who": "me"}, Tags: map[string]string{"color": "red"},
	}
	fits, losses := wanted, []store.Loss(nil)
	if f, ok := d.(store.MetadataAdapter); ok {
		fits, losses = f.Fit(wanted)
	}
	const key, content = "a fact+1.txt", "brigade"
	body := store.Body{Bytes: []byte(content), Size: int64(len(content))}
	if _, err := d.Put(t.Context(), key, body, store.PutOptions{Meta: fits}); err != nil {
		t.Fatalf("Put() = %v, want nil", err)
	}
	o, err := d.Stat(t.Context(), key)
	if err != nil || o.Meta == nil || o.Size != int64(len(content)) {
		t.Fatalf("Stat() = %+v, %v; want an object of %d bytes with metadata", o, err, len(content))
	}
	if detail, ok := d.(store.TagACLReader); ok && d.Abilities().Tags {
		if _, err := detail.Detail(t.Context(), key, store.Details{Tags: true}, o.Meta); err != nil {
			t.Errorf("Detail() for tags = %v, want nil", err)
		}
	}
	for _, h := range headersOf(&fits, o.Meta) {
		switch {
		case h.sent == "":
			tell(h.name, "not kept")
		case h.sent != h.held:
			t.Errorf("%s %q arrived as %q", h.name, h.sent, h.held)
		default:
			tell(h.name, "kept")
		}
	}
	for _, l := range losses {
		t.Logf("lost: %s", l)
	}
	tell("storage class", "%s", cmp.Or(o.Meta.Class.Name, "not told"))
	tell("content", "proven by %s", cmp.Or(strings.Join(slices.Sorted(maps.Keys(o.Sums.Hex())), ", "), "its size"))
	s.copies(t, d, &o, tell)
	return all
}

// header is one field of metadata, as it was sent and as it is held.
type header struct{ name, sent, held string }

func headersOf(sent, held *store.Metadata) []header {
	return []header{
		{"Content-Type", sent.ContentType, held.ContentType}, {"Cache-Control", sent.CacheControl, held.CacheControl},
		{"Content-Disposition", sent.ContentDisposition, held.ContentDisposition}, {"Content-Encoding", sent.ContentEncoding, held.ContentEncoding},
		{"Content-Language", sent.ContentLanguage, held.ContentLanguage}, {"Expires", sent.Expires, held.Expires},
		{"user metadata", sent.User["who"], held.User["who"]}, {"tags", sent.Tags["color"], held.Tags["color"]},
	}
}

// copies finds out what a store does by itself: refuses to replace an object, and copies one.
func (s *stand) copies(t *testing.T, d store.Destination, o *store.Object, tell func(name, format string, args ...any)) {
	if a := d.Abilities(); a.Conditional || a.ConditionalCreate {
		other := store.Body{Bytes: []byte("other"), Size: 5}
		_, err := d.Put(t.Context(), o.Key, other, store.PutOptions{Condition: store.Condition{Absent: true}})
		if store.ClassOf(err) != store.Precondition {
			t.Errorf("a write over another object: %v", err)
		}
		tell("conditional writes", "an object that is there is not replaced")
	}
	if c, ok := d.(store.Copier); ok && c.CanCopyFrom(d) {
		if _, err := c.Copy(t.Context(), d, *o, "a copy", store.PutOptions{Meta: *o.Meta}); err != nil {
			t.Errorf("Copy() = %v, want nil", err)
		}
		tell("copies", "made by the store itself")
	}
}

// confirm prints a line for each fact, with the row of the store's page that it confirms.
func (s *stand) confirm(t *testing.T, folder string) {
	rows := rowsOf(t, s.scheme)
	for _, f := range s.facts(t, folder) {
		row := ""
		for _, r := range rows {
			if first, _, _ := strings.Cut(strings.Trim(r, "| "), "|"); strings.Contains(strings.ToLower(first), strings.ToLower(f.name)) {
				row = r
				break
			}
		}
		line := fmt.Sprintf("confirmed  %-7s %-20s %-42s %s", s.scheme, f.name, f.found, row)
		if _, err := fmt.Fprintln(t.Output(), strings.TrimRight(line, " ")); err != nil {
			t.Error(err)
		}
	}
}

// rowsOf returns the rows of the "Preserved properties" table on a store's page.
func rowsOf(t *testing.T, scheme string) (rows []string) {
	file, err := os.Open(filepath.Join("..", "..", "docs", "stores", scheme+".md"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	lines := bufio.NewScanner(file)
	for kept := false; lines.Scan(); {
		if title, ok := strings.CutPrefix(lines.Text(), "## "); ok {
			kept = title == "Preserved properties"
		}
		if kept && strings.HasPrefix(lines.Text(), "|") {
			rows = append(rows, lines.Text())
		}
	}
	if err := lines.Err(); err != nil {
		t.Fatal(err)
	}
	return rows
}

// TestFactsAreFound keeps what `make live` finds at vendors alive, at our own servers.
func TestFactsAreFound(t *testing.T) {
	busy.Parallel(t)
	for _, p := range places() {
		want := map[string]string{"kodo": "user metadata", "bos": "Cache-Control", "uss": "Content-Type", "s3": "conditional writes"}[p.scheme]
		if want == "" {
			continue
		}
		t.Run(p.scheme, func(t *testing.T) {
			busy.Parallel(t)
			s := &stand{p, p.start(t)}
			s.confirm(t, "facts")
			found := false
			for _, f := range s.facts(t, "again") {
				found = found || f.name == want && f.found != "not kept"
			}
			if !found {
				t.Errorf("%s is not found", want)
			}
		})
	}
}
