package listformat

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestForms(t *testing.T) {
	if _, form := SplitOptions("/lists/keys.txt?cut=%2Fdata%2Fphotos%2F"); form.Cut != "/data/photos/" {
		t.Errorf("SplitOptions() form = %+v, want Cut /data/photos/", form)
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

func TestOptionsInTheName(t *testing.T) {
	for name, cut := range map[string]string{"keys.txt": "", "what?cut=": "", "a?cut=b?cut=c%2F": "c/"} {
		if file, form := SplitOptions(name); form.Cut != cut || form.JoinOptions(file) != name {
			t.Errorf("SplitOptions(%q) = %q, %+v, want Cut %q and a result that JoinOptions reverses", name, file, form, cut)
		}
	}
}

func TestEncodingOption(t *testing.T) {
	want := Form{Cut: "照片/", Encoding: "gbk"}
	for _, name := range []string{want.JoinOptions("a"), "a?list_encoding=gbk&cut=照片/"} {
		if file, form := SplitOptions(name); file != "a" || form != want {
			t.Errorf("SplitOptions(%q) = %q, %+v, want a, %+v", name, file, form, want)
		}
	}
	checkFormed(t, want, "\xd5\xd5\xc6\xac/\xd2\xbb.jpg\n", "一.jpg\n", 0)
	checkFormed(t, Form{Encoding: "gbk"}, "\ufeff一.jpg\n", "一.jpg\n", 0)
}
