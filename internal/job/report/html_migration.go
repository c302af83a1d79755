package report

import (
	_ "embed" // for page_migration.html
	"html/template"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
)

//go:embed page_migration.html
var migrationPageText string

// migrationPage returns the template of the HTML report of a copy job.
var migrationPage = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("page").Funcs(pageFuncs).Parse(migrationPageText))
})

// migrationView is the input of migrationPage. To change a method of legacyView, shadow it here.
type migrationView struct{ *legacyView }

// T returns a phrase in the page's language.
func (v migrationView) T(english string, args ...any) string {
	return phraseOf(english).in(v.Lang, args...)
}

// Stored returns a reason or an error from the statement in the page's language.
func (v migrationView) Stored(text string) string {
	return display.EscapeControls(catalog.Translate(v.Lang, text))
}

// ClassText returns the name of an error's class.
func (v migrationView) ClassText(class string) string {
	name := failure.Name(class)
	return display.EscapeControls(catalog.Translate(v.Lang, name.Text, name))
}

// Location returns a source or destination for display, with its endpoint.
func (v migrationView) Location(plain string) string {
	place, endpoint, ok := strings.Cut(plain, " at ")
	isBucket := strings.Contains(place, "://") && !strings.HasSuffix(place, ":///")
	if ok && isBucket {
		return v.T("$1 at $2", place, endpoint)
	}
	return v.legacyView.Location(plain)
}

// Translated returns a bucket's settings with their outcomes and reasons in the page's language.
func (v migrationView) Translated(settings []client.BucketSetting) []client.BucketSetting {
	settings = slices.Clone(settings)
	for i := range settings {
		s := &settings[i]
		s.Outcome, s.Reason = catalog.Page.Text(v.Lang, s.Outcome), catalog.Translate(v.Lang, s.Reason)
	}
	return settings
}

// Verified states how many of the objects of a copy job are proven to have arrived, whichever pass
// copied them. s.Migration must be set.
func (s *Statement) Verified(lang string) string {
	v := migrationView{&legacyView{Statement: s, M: s.Migration, Lang: lang}}
	proven, all := v.Proven(s.Proof), s.Proof.Arrived()+s.proofWithDeadLinks().Missing
	switch {
	case s.Migration.Answer == AnswerNo: // Objects may be missing from the counts, or have changed.
		return v.T("The migration is not complete")
	case s.Proof.Superseded > 0 && proven == all:
		return v.T("$1 {object|objects} verified, and $2 more changed by applications since the switch", all, s.Proof.Superseded)
	case all == 0:
		return v.T("No objects to verify")
	case proven < all:
		return v.T("$2 of $1 {object|objects} verified", all, proven)
	case s.Proof.LeftOut > 0:
		return v.T("{|All }$1 selected {object|objects} verified", all)
	}
	return v.T("{|All }$1 {object|objects} verified", all)
}

// TotalPercent returns the share of all selected objects whose content is proven.
func (v migrationView) TotalPercent() string { return v.Percent(v.proofWithDeadLinks()) }

// ProofRows counts dead links as missing.
func (v migrationView) ProofRows() []proofRow {
	s := *v.Statement
	s.Proof = s.proofWithDeadLinks()
	return (&legacyView{Statement: &s, M: v.M, Lang: v.Lang}).ProofRows()
}

// Headlines returns the names of what is known to stay behind, for the first screen.
func (v migrationView) Headlines() []string {
	return (&legacyView{M: &Migration{Leftovers: v.M.Behind()}, Lang: v.Lang}).Headlines()
}

// Unchecked lists what may stay behind, although Brigade has not seen it.
func (v migrationView) Unchecked() string {
	return strings.Join(v.M.Unchecked(v.Lang), v.T("; "))
}
