package listformat

import (
	"errors"
	"io"
	"net/url"
	"strings"
	"testing"
)

func TestForms(t *testing.T) {
	for name, test := range map[string]struct {
		options, in, want string
		line              int64 // of the refusal; 0 for none
	}{
		"two columns": {"columns=1,2", "http://h/aa/   bb.jpg\r\nhttp://h/\taa/bb.jpg\n\n# no more\n", "http://h/aa/bb.jpg\tbb.jpg\nhttp://h/aa/bb.jpg\taa/bb.jpg\n\n# no more\n", 0},
		"far columns": {"columns=1,4", "h/aa/ bb/cc dd/ee ff.jpg\n", "http://h/aa/ff.jpg\tff.jpg\n", 0},
		"odd names": {"columns=1,2", "http://h/ 100%.jpg\nhttp://h/ a%20b#1.jpg\nhttp://h /c.jpg\n",
			"http://h/100%25.jpg\t100%.jpg\nhttp://h/a%20b%231.jpg\ta b#1.jpg\nhttp://h/c.jpg\tc.jpg\n", 0},
		"a name with a blank": {"columns=1,2", "http://h/\t2019/a b.jpg\n", "http://h/2019/a%20b.jpg\t2019/a b.jpg\n", 0},
		"wide blank":          {"columns=1,2", "http://h/ 照片\u30001\u00a0.jpg\n", "http://h/照片\u30001\u00a0.jpg\t照片\u30001\u00a0.jpg\n", 0},
		"one column":          {"columns=1,2", "http://h/ a\nhttp://h/b\n", "", 2},
		"no name":             {"columns=1,2", "http://h/ /\n", "", 1},
		"cut":                 {"cut=http://h/p/", "http://h/p/a.jpg\nhttp://h/p/b/c.jpg\t12\ttimed out\n", "http://h/p/a.jpg\ta.jpg\nhttp://h/p/b/c.jpg\tb/c.jpg\n", 0},
		"cut less":            {"cut=http://", "http://h/p/a.jpg\n", "http://h/p/a.jpg\th/p/a.jpg\n", 0},
		"signed columns":      {"columns=1,2", "http://h/ a%20b.jpg?Expires=1&Signature=x\n", "http://h/a%20b.jpg?Expires=1&Signature=x\ta b.jpg\n", 0},
		"cut signed":          {"cut=http://h/", "http://h/2019/a%20b.jpg?Expires=1&Signature=x%2Fy\n", "http://h/2019/a%20b.jpg?Expires=1&Signature=x%2Fy\t2019/a b.jpg\n", 0},
		"cut in GBK":          {"cut=http://h/", "http://h/%D5%D5.jpg\n", "http://h/%D5%D5.jpg\t\\b64:1dUuanBn\n", 0},
		"cut to a query":      {"cut=http://h/", "http://h/?id=7\n", "", 1},
		"cut other":           {"cut=http://h/p/", "http://h/p/a.jpg\nhttp://other/a.jpg\n", "", 2},
		"cut all":             {"cut=http://h/p/", "http://h/p/\n", "", 1},
	} {
		t.Run(name, func(t *testing.T) {
			options, err := url.ParseQuery(test.options)
			if err != nil {
				t.Fatal(err)
			}
			form, err := ReadForm(options)
			if err != nil {
				t.Fatal(err)
			}
			checkFormed(t, form, test.in, test.want, test.line)
		})
	}
	if _, form := SplitCut("/lists/keys.txt?cut=%2Fdata%2Fphotos%2F"); form.Cut != "/data/photos/" {
		t.Errorf("SplitCut() form = %+v, want Cut /data/photos/", form)
	} else {
		checkFormed(t, form, "/data/photos/a.jpg\t3\n/data/photos/#b\n", "a.jpg\n\\b64:I2I=\n", 0)
		checkFormed(t, form, "/data/photos/a.jpg\n/data/a.jpg\n", "", 2)
		checkFormed(t, form, `\b64:L2RhdGEvcGhvdG9zL2EJYg==`+"\t7\tno permission\n", `\b64:YQli`+"\n", 0) // /data/photos/a TAB b
		checkFormed(t, form, `\b64:%`+"\n", "", 1)
	}
	if _, err := (Form{Cut: "照片/"}).line("\xd5\xd5\xc6\xac/1.jpg"); err == nil || !strings.Contains(err.Error(), "UTF-8") {
		t.Errorf("a list in GBK: %v", err) // it does begin so for whoever looks at it
	}
}

func TestCutKeepsKeysApart(t *testing.T) {
	checkFormed(t, Form{Cut: "photos/"}, "photos/a.jpg\t1\nphotos//a.jpg\t1\ttimed out\n", "a.jpg\n/a.jpg\n", 0)
}

func checkFormed(t *testing.T, form Form, in, want string, line int64) {
	t.Helper()
	r, _, err := NewFormed(strings.NewReader(in), form)
	var got []byte
	if err == nil {
		got, err = io.ReadAll(r)
	}
	var bad *Error
	switch {
	case line == 0 && (err != nil || string(got) != want):
		t.Errorf("%q, %v; want %q", got, err, want)
	case line != 0 && (!errors.As(err, &bad) || bad.Line != line):
		t.Errorf("%v; want a refusal of line %d", err, line)
	}
}

func TestFormsRefused(t *testing.T) {
	for _, options := range []string{"columns=1", "columns=0,1", "columns=a,b", "columns=1,2,3", "columns=1,2&cut=x"} {
		values, err := url.ParseQuery(options)
		if err != nil {
			t.Fatal(err)
		}
		if form, err := ReadForm(values); err == nil {
			t.Errorf("ReadForm(%s) = %+v, want an error", options, form)
		}
	}
	for name, cut := range map[string]string{"keys.txt": "", "what?cut=": "", "a?cut=b?cut=c%2F": "c/"} {
		if file, form := SplitCut(name); form.Cut != cut || form.JoinCut(file) != name {
			t.Errorf("SplitCut(%q) = %q, %+v, want Cut %q and a result that JoinCut reverses", name, file, form, cut)
		}
	}
}

func TestCutLength(t *testing.T) {
	form, err := ReadForm(url.Values{"cut_length": {"10"}})
	if err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"http://a1/b%20c?s=1\t7": "http://a1/b%20c?s=1\tb c", "http://图2/d": "http://图2/d\td", "http://a?signature=1": "",
	} {
		if got, err := form.line(line); got != want || (err != nil) != (want == "") {
			t.Errorf("line(%q) = %q, %v; want %q", line, got, err, want)
		}
	}
	for _, options := range []url.Values{{"cut_length": {"0"}}, {"cut_length": {"7"}, "cut": {"http://"}}} {
		if _, err := ReadForm(options); err == nil {
			t.Errorf("ReadForm(%v) succeeded, want an error", options)
		}
	}
}
