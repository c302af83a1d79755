package report

import "testing"

func TestSealOpen(t *testing.T) {
	by := signer(t)
	_, otherKey := signer(t).SignReport(nil)
	for name, c := range map[string]struct {
		format string
		edit   func(*Seal)
		want   bool
	}{
		"first format":   {Format, func(*Seal) {}, true},
		"second format":  {Format2, func(*Seal) {}, true},
		"unknown format": {"brigade-report-3", func(*Seal) {}, false},
		"modified":       {Format, func(s *Seal) { s.Statement += " " }, false},
		"other key":      {Format, func(s *Seal) { s.PublicKey = otherKey }, false},
		"short key":      {Format, func(s *Seal) { s.PublicKey = s.PublicKey[1:] }, false},
	} {
		s := Seal{Statement: `{"format":"` + c.format + `"}`}
		s.Signature, s.PublicKey = by.SignReport([]byte(s.Statement))
		c.edit(&s)
		if _, err := s.Open(); (err == nil) != c.want {
			t.Errorf("%s: Open() = %v, want success: %t", name, err, c.want)
		}
	}
}
