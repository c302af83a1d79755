package conf

import (
	"strings"
	"testing"
)

func TestDecodeTextGuessesNoEncoding(t *testing.T) {
	for name, test := range map[string]struct{ in, want, problem string }{
		"UTF-8":                 {in: "a=照\r\n", want: "a=照\n"},
		"UTF-8 with a mark":     {in: "\ufeffa=照\n", want: "a=照\n"},
		"UTF-16LE":              {in: "\xff\xfea\x00=\x00\x67\x71", want: "a=照"},
		"UTF-16BE":              {in: "\xfe\xff\x00a\x00=\x71\x67", want: "a=照"},
		"UTF-16 without a mark": {in: "a\x00=\x00b\x00", problem: "rc:1:1: not a text file"},
		"GBK":                   {in: "a=1\nb=\xd5\xd5\n", problem: "rc:2:1: invalid UTF-8"},
		"GBK after a mark":      {in: "\ufeffb=\xd5\xd5\n", problem: "rc:1:1: invalid UTF-8"},
		"too large":             {in: strings.Repeat("a", MaxFile+1), problem: "too large"},
	} {
		got, err := DecodeText("rc", []byte(test.in))
		if test.problem == "" && (err != nil || got != test.want) {
			t.Errorf("%s: DecodeText() = %q, %v; want %q", name, got, err, test.want)
		}
		if test.problem != "" && (err == nil || !strings.Contains(err.Error(), test.problem)) {
			t.Errorf("%s: DecodeText() = %q, %v; want the error %q", name, got, err, test.problem)
		}
	}
}
