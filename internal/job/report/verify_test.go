package report

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// TestTamperedReport: whatever is done to a file of lines is found, and the record is named.
func TestTamperedReport(t *testing.T) {
	names := []string{"a/1", "a/2", "a/3", "a/4", "a/5"}
	by := signer(t)
	forged := func(line string) string { // a record that was made anew, with a hash that fits
		at := strings.Index(line, lineRecord) + len(lineRecord)
		text := strings.Replace(line[at:len(line)-2], `"size":2000`, `"size":2001`, 1)
		leaf := leafHash([]byte(text))
		return fmt.Sprintf(`{"n":3,"hash":"%x","record":%s}`+"\n", leaf[:shortHash], text)
	}
	for name, test := range map[string]struct {
		edit func(lines []string) []string
		want string
	}{
		"changed":              {func(l []string) []string { l[2] = strings.Replace(l[2], "2000", "2001", 1); return l }, "record 3 (a/3) was modified"},
		"forged with its hash": {func(l []string) []string { l[2] = forged(l[2]); return l }, "record 3 (a/3) does not match the signature"},
		"missing":              {func(l []string) []string { return slices.Delete(l, 2, 3) }, "record 3 is missing between a/2 and a/4"},
		"the first missing":    {func(l []string) []string { return l[1:] }, "record 1 is missing between the start and a/2"},
		"the last missing":     {func(l []string) []string { return slices.Delete(l, 4, 5) }, "record 5 is missing after a/4"},
		"twice, renumbered":    {func(l []string) []string { l[2] = strings.Replace(l[1], `"n":2`, `"n":3`, 1); return l }, "record 3 (a/2) appears twice"},
		"number repeated":      {func(l []string) []string { l[2] = strings.Replace(l[2], `"n":3`, `"n":2`, 1); return l }, "record 2 (a/3) appears twice"},
		"wrong type":           {func(l []string) []string { l[2] = strings.Replace(l[2], `:2000`, `:"x"`, 1); return l }, "record 3 cannot be parsed"},
		"twice":                {func(l []string) []string { return slices.Insert(l, 2, l[1]) }, "record 2 (a/2) appears twice"},
		"in another order":     {func(l []string) []string { l[1], l[2] = l[2], l[1]; return l }, "record 2 (a/2) is out of order: it follows record 3"},
		"cut off":              {func(l []string) []string { return l[:4] }, "the file is truncated"},
		"cut within the seal":  {func(l []string) []string { l[5] = l[5][:100]; return l }, "the file is truncated"},
		"signed sums":          {func(l []string) []string { l[5] = strings.Replace(l[5], `\"pass\":2`, `\"pass\":3`, 1); return l }, "invalid signature"},
		"added behind":         {func(l []string) []string { return append(l, l[0]) }, "data was appended after"},
		"added between seals":  {func(l []string) []string { return append(l, l[0], l[5]) }, "data was appended after"},
		"no record":            {func(l []string) []string { return slices.Insert(l, 2, "{}\n") }, "the line after record 2 (a/2) is not a valid record"},
	} {
		t.Run(name, func(t *testing.T) {
			file := handOver(t, JSONLines, by, recordsOf(t, names...), nil)
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			text = []byte(strings.Join(test.edit(slices.Collect(strings.Lines(string(text)))), ""))
			if err := os.WriteFile(file, text, 0o600); err != nil {
				t.Fatal(err)
			}
			v := verified(t, file)
			if v.OK || !strings.Contains(strings.Join(v.Problems, "\n"), test.want) {
				t.Errorf("problems %q, want %q", v.Problems, test.want)
			}
		})
	}
}

func TestReportOfAnotherKey(t *testing.T) {
	file := handOver(t, CSV, signer(t), recordsOf(t, "a", "b"), nil)
	v, err := Verify(file, strings.Repeat("0", 32))
	if err != nil || v.OK || !strings.Contains(v.Problems[0], "someone else created the report") {
		t.Errorf(`Verify() with the wrong fingerprint = %+v, %v; want the problem "someone else created the report"`, v, err)
	}
	if v, err = Verify(file, v.Fingerprint); err != nil || !v.OK {
		t.Errorf("Verify() with the right fingerprint = %+v, %v; want OK", v, err)
	}
}

// TestColumnsAreThoseOfTheRecord: what people read in a table is held against what was signed.
func TestColumnsAreThoseOfTheRecord(t *testing.T) {
	v := edited(t, handOver(t, CSV, signer(t), recordsOf(t, "a", "b", "c"), nil), ",failed,", ",copied,")
	if v.OK || !strings.Contains(v.Problems[0], "record 3 (c): the column outcome was modified") {
		t.Errorf(`Verify() problems = %q, want "record 3 (c): the column outcome was modified"`, v.Problems)
	}
}

// TestTamperedTable: a table that goes on behind its seal, and ends with the same one again.
func TestTamperedTable(t *testing.T) {
	file := handOver(t, CSV, signer(t), recordsOf(t, "a", "b"), nil)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	lines := slices.Collect(strings.Lines(string(text)))
	if err := os.WriteFile(file, []byte(strings.Join(append(lines, lines[1], lines[len(lines)-1]), "")), 0o600); err != nil {
		t.Fatal(err)
	}
	if v := verified(t, file); v.OK || !strings.Contains(strings.Join(v.Problems, ""), "data was appended after") {
		t.Errorf(`Verify() problems = %q, want "data was appended after"`, v.Problems)
	}
}

func TestSignedTotalsMustMatchTheRecords(t *testing.T) {
	by := signer(t)
	for name, c := range map[string]struct {
		edit func(*Statement)
		want bool
	}{
		"as counted":    {func(*Statement) {}, true},
		"older release": {func(s *Statement) { s.Proof, s.FirstUnproven = Proof{}, nil }, true},
		"sums":          {func(s *Statement) { s.Sums.Failed = nil }, false},
		"unchanged":     {func(s *Statement) { s.Unchanged.WithEvidence++ }, false},
		"ETags":         {func(s *Statement) { s.ETagMismatches++ }, false},
		"proof":         {func(s *Statement) { s.Proof.Missing = 0 }, false},
		"denied":        {func(s *Statement) { s.Denied.Unlisted++ }, false},
		"compared":      {func(s *Statement) { s.Compared.Content++ }, false},
		"unproven keys": {func(s *Statement) { s.FirstUnproven = []string{"a"} }, false},
		"conflicts":     {func(s *Statement) { s.Conflicts.Objects++ }, false},
	} {
		if v := verified(t, handOver(t, JSONLines, by, recordsOf(t, "a", "b", "c"), c.edit)); v.OK != c.want {
			t.Errorf("%s: Verify() found the problems %q, want OK = %t", name, v.Problems, c.want)
		}
	}
}

func TestKeyIsCheckedInEveryFormat(t *testing.T) {
	by := signer(t)
	for _, format := range Formats() {
		name := handOver(t, format, by, recordsOf(t, "a"), nil)
		for key, want := range map[string]bool{verified(t, name).Fingerprint: true, "other": false} {
			if v, err := Verify(name, key); err != nil || v.OK != want {
				t.Errorf("%s: Verify(%s) = %+v, %v, want OK = %t", format, key, v, err, want)
			}
		}
	}
}

func TestReportWithoutRecordsVerifies(t *testing.T) {
	if v := verified(t, handOver(t, JSONLines, signer(t), nil, nil)); !v.OK {
		t.Errorf("Verify() found the problems %q, want none", v.Problems)
	}
}

func TestMissingRecordIsOneProblem(t *testing.T) {
	name := handOver(t, JSONLines, signer(t), recordsOf(t, "a", "b", "c"), nil)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if v := edited(t, name, strings.SplitAfter(string(text), "\n")[1], ""); len(v.Problems) != 1 {
		t.Errorf("Verify() found the problems %q, want one", v.Problems)
	}
	if v := edited(t, name, "\n", "\n"+strings.Repeat("{}\n", maxProblems)); len(v.Problems) != maxProblems || v.More != 1 {
		t.Errorf("Verify() listed %d problems and counted %d more, want %d and 1", len(v.Problems), v.More, maxProblems)
	}
}
