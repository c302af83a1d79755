package report

import (
	_ "embed" // for page_migration.html
	"html/template"
	"strings"
)

//go:embed page_migration.html
var migrationPageText string

// migrationPage is the template of the HTML report of a copy job.
var migrationPage = template.Must(template.New("page").Funcs(pageFuncs).Parse(migrationPageText))

// migrationView is the input of migrationPage. To change a method of legacyView, shadow it here.
type migrationView struct{ *legacyView }

// Verified states how many of the objects of a copy job are proven to have arrived, whichever pass
// copied them. s.Migration must be set.
func (s *Statement) Verified(lang string) string {
	v := &legacyView{Statement: s, M: s.Migration, Lang: lang}
	proven, all := v.Proven(s.Proof), s.Proof.Arrived()+s.Proof.Missing
	switch {
	case s.Migration.Answer == AnswerNo: // Objects may be missing from the counts, or have changed.
		return v.T("The migration is not complete", "迁移尚未完成")
	case s.Proof.Superseded > 0 && proven == all:
		return v.T("$1 {object|objects} verified, and $2 more changed by applications since the switch",
			"$1 个对象已校验，另有 $2 个在切换后被应用修改", all, s.Proof.Superseded)
	case all == 0:
		return v.T("No objects to verify", "没有需要校验的对象")
	case proven < all:
		return v.T("$2 of $1 {object|objects} verified", "$1 个对象中有 $2 个已校验", all, proven)
	case s.Proof.LeftOut > 0:
		return v.T("{|All }$1 selected {object|objects} verified", "选中的 $1 个对象已全部校验", all)
	}
	return v.T("{|All }$1 {object|objects} verified", "全部 $1 个对象均已校验", all)
}

// Describe returns the text of a concern, without its detail.
func (s *Statement) Describe(c Concern, lang string) string {
	return concernTexts[c.Code].in(lang, c.Count, s.RecordsCommand().With("--lost").String())
}

// Headlines returns the names of what is known to stay behind, for the first screen.
func (v migrationView) Headlines() []string {
	return (&legacyView{M: &Migration{Leftovers: v.M.Behind()}, Lang: v.Lang}).Headlines()
}

// Unchecked lists what may stay behind, although Brigade has not seen it.
func (v migrationView) Unchecked() string {
	return strings.Join(v.M.Unchecked(v.Lang), v.T("; ", "；"))
}
