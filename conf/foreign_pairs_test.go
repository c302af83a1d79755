package conf

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
)

// TestPairs reads lines of the old tools' files as people have them.
func TestPairs(t *testing.T) {
	const text = "# 注释\r\n\r\n key = value \r\nazure=c2VjcmV0==\r\nquoted=\"a b\"\r\nempty=   # nothing\r\nbucket=photos # 照片\r\nfolder=/照片 #1/\r\nno pair\r\n"
	want := []Pair{{"key", "value", 3}, {"azure", "c2VjcmV0==", 4}, {"quoted", "a b", 5}, {"empty", "", 6}, {"bucket", "photos", 7}, {"folder", "/照片 #1/", 8}}
	gbk, err := simplifiedchinese.GBK.NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	for encoding, in := range map[string]string{"UTF-8": text, "with a mark": "\ufeff" + text, "GBK": gbk, "UTF-16": wide} {
		pairs, notes, err := ReadPairs("job.cfg", []byte(in))
		if err != nil || len(pairs) != len(want) {
			t.Errorf("%s: ReadPairs() = %v, %v, want %d pairs", encoding, pairs, err, len(want))
			continue
		}
		for i, p := range pairs {
			if p != want[i] {
				t.Errorf("%s: %+v, want %+v", encoding, p, want[i])
			}
		}
		told := ""
		for _, n := range notes {
			told += n.In("job.cfg") + "\n"
		}
		if !strings.Contains(told, "job.cfg:7: bucket: the text after #") || !strings.Contains(told, "job.cfg:9: line ignored: it is neither") ||
			strings.Contains(told, "job.cfg:8: folder: decoded as GBK") != (encoding == "GBK") {
			t.Errorf("%s: it says\n%s", encoding, told)
		}
	}
	for _, in := range []string{"a=\x00b", "a=\xff\xff\xff"} {
		if pairs, _, err := ReadPairs("job.cfg", []byte(in)); err == nil {
			t.Errorf("ReadPairs(%q) = %v, want an error", in, pairs)
		}
	}
}
