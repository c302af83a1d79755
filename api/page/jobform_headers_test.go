package page

import (
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestOnlyTheValuesOfHeadersAreMasked(t *testing.T) {
	p := newStand(t).page
	for _, test := range []struct{ typed, shown, edited, want string }{
		{"header.secret:A=k&max_size=x", "header.secret:A=***&max_size=x", "header.secret:A=***", "header.secret:A=k"},
		{"header.A=k", "header.A=***", "header.secret%3AA=***", "header.secret%3AA=k"},
		{"header.secret:A=k", "header.secret:A=***", "header.A=***", "header.A=***"},
		{"header.secret:A=k;l", "header.secret:A=***", "header.secret:A=***new", "header.secret:A=new"},
		{"header.secret%3AA=env:k", "header.secret%3AA=***", "header.secret:A=***", "header.secret:A=env:k"},
		{"header.A=env:K", "header.A=env:K", "header.secret:A=***", "header.secret:A=***"},
	} {
		const list = "urllist:/urls?"
		f := &jobForm{exchange: &exchange{p: p, who: &visitor{}, r: httptest.NewRequest("POST", "/new", nil)}}
		shown, held := f.holdHeaders(map[string]string{"source.url": list + test.typed})
		f.form, f.values = url.Values{heldHeadersField: {held}}, map[string]string{"source.url": list + test.edited}
		f.restoreHeaders()
		if shown["source.url"] != list+test.shown || f.values["source.url"] != list+test.want {
			t.Errorf("%s is shown as %s, and %s is read as %s; want %s and %s",
				test.typed, shown["source.url"], test.edited, f.values["source.url"], test.shown, test.want)
		}
	}
}

func TestDraftOmitsHeaders(t *testing.T) {
	draft := url.Values{"source.url": {"/urls?header.secret:Cookie=k&auth_host=a"}}
	maskDraft(draft)
	if got, want := draft.Get("source.url"), "/urls?header.secret:Cookie=***&auth_host=a"; got != want {
		t.Errorf("maskDraft() leaves %s, want %s", got, want)
	}
}

func TestAdviceForHeadersWorksInPages(t *testing.T) {
	for _, text := range []string{
		"to send a cookie or token, add the options header.NAME=env:VARIABLE and auth_host=HOST",
		"write header.Cookie=env:NAME or file:PATH, and add auth_host=HOST",
		"set access_key and secret_key, or add an option such as header.Cookie=env:NAME",
	} {
		for _, lang := range []string{english, chinese} {
			got := string(prose(lang, TranslateMessage(lang, text)))
			if !strings.Contains(got, "header.secret:") || strings.Contains(got, "env:") || strings.Contains(got, "file:") {
				t.Errorf("prose(%s, %q) = %q, want header.secret and no reference", lang, text, got)
			}
		}
	}
}
