package listformat

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"strings"
	"testing"
	"unicode/utf16"
)

// TestLists gives lists as people have them, and the lines that they come to, or what is said of them.
func TestLists(t *testing.T) {
	for name, test := range map[string]struct{ in, want, refused string }{
		"plain":                 {"2019/a.jpg\n2019/b.jpg\t4\n", "2019/a.jpg\n2019/b.jpg\t4\n", ""},
		"plain, CR LF":          {"2019/a.jpg\r\n", "2019/a.jpg\r\n", ""},
		"plain, CR alone":       {"2019/a.jpg\r2019/b.jpg\t4\r", "2019/a.jpg\n2019/b.jpg\t4\n", ""},
		"spreadsheet of a Mac":  {"Key,Size\ra,3\r", "# key, size\na\t3\n", ""},
		"a key called key":      {"key\t12\nother\t5\n", "key\t12\nother\t5\n", ""},
		"a key called name,old": {"name,old\nb,c\n", "name,old\nb,c\n", ""},
		"numbers are keys":      {"1\n2\n3\n", "1\n2\n3\n", ""},
		"words with a number":   {"1 January.txt\n2 February.txt\n", "1 January.txt\n2 February.txt\n", ""},
		"a comma in some":       {"a,1\nb\n", "a,1\nb\n", ""},
		"byte-order mark":       {"\ufeff2019/a.jpg\n", "2019/a.jpg\n", ""},
		"spreadsheet":           {"\ufeffKey,Size\r\n2019/a.jpg,3\r\n\"x,y.jpg\",4\r\n,\r\n", "# key, size\n2019/a.jpg\t3\nx,y.jpg\t4\n\n", ""},
		"semicolons":            {"Object Key;Bytes;Owner\na;3;me\n", "# key, size\na\t3\n", ""},
		"columns by TAB":        {"size\tpath\n3\ta\n", "# key, size\na\t3\n", ""},
		"S3 Inventory":          {"\"src\",\"2019/a+b%2Bc.jpg\",\"3\"\n\"src\",\"d\",\"4\"\n", "2019/a b+c.jpg\nd\n", ""},
		"quoted":                {"\"a\"\n\"b \"\"c\"\"\"\n", "a\nb \"c\"\n", ""},
		"failures of osstransfer": {"#### x/synctask0 failed list ####\n2019/a.jpg\t3\ttimed out\n\n2019/b.jpg\t4\t\n",
			"#### x/synctask0 failed list ####\n2019/a.jpg\n\n2019/b.jpg\n", ""},
		"failures with base64":   {"\\b64:I2I=\t1\treason\na\t1\treason\n", "\\b64:I2I=\na\n", ""},
		"failures, all base64":   {"\\b64:I2I=\t1\treason\n# note\n", "\\b64:I2I=\n# note\n", ""},
		"base64 with a size":     {"\\b64:I2I=\t1\n", "\\b64:I2I=\t1\n", ""},
		"a key called url":       {"url\nlink\n", "url\nlink\n", ""},
		"find":                   {"./a\n./b/c\n", "a\nb/c\n", ""},
		"a row of blanks":        {"Key,Size\na,3\n  \n", "# key, size\na\t3\n\n", ""},
		"blanks hide no format":  {"a,3\n  \nb,4\n", "", "comma-separated"},
		"taken as it stands":     {"# keys\na,3\nb,4\n", "# keys\na,3\nb,4\n", ""},
		"aws s3 ls":              {"2023-06-01 00:00:00          3 2019/a.jpg\n", "", "aws s3 ls"},
		"rclone ls":              {"        3 2019/a.jpg\n     2000 big.bin\n", "", "rclone ls"},
		"rclone lsl":             {"        3 2023-06-01 00:00:00.000000000 2019/a.jpg\n", "", "rclone lsl"},
		"rclone lsjson":          {"[\n{\"Path\":\"a\"},\n{\"Path\":\"b\"}\n", "", "JSON"},
		"md5sum":                 {"9e107d9d372bb6826bd81d3542a419d6  a\n", "", "checksums"},
		"rclone lsf --format sp": {"3;2019/a.jpg\n4;2019/b.jpg\n", "", "rclone lsf"},
		"md5 of BSD":             {"MD5 (2019/a.jpg) = 900150983cd24fb0d6963f7d28e17f72\n", "", "checksums"},
		"ls -l":                  {"total 8\n-rw-r--r-- 1 root root 3 Dec 18 17:00 a.jpg\n", "", "ls -l"},
		"ossutil ls": {"LastModified                   Size(B)  StorageClass   ETAG                                  ObjectName\n" +
			"2023-06-01 00:00:00 +0800 CST        3      Standard   900150983CD24FB0D6963F7D28E17F72      oss://b/a.jpg\nObject Number is: 1\n\n0.083(s) elapsed\n", "", "ossutil ls"},
		"gsutil ls -l":            {"         3  2023-06-01T00:00:00Z  gs://b/a.jpg\nTOTAL: 1 objects, 3 bytes (3 B)\n", "", "gsutil ls"},
		"mc ls":                   {"[2023-06-01 00:00:00 UTC]     3B STANDARD a.jpg\n", "", "mc ls"},
		"s3cmd ls":                {"2023-06-01 00:00            3  s3://b/a.jpg\n", "", "s3cmd ls"},
		"JSON of aws":             {"{\n    \"Contents\": [\n", "", "JSON"},
		"JSON list":               {"[\"a\",\"b\"]\n", "", "JSON"},
		"XML":                     {"<?xml version=\"1.0\"?>\n<ListBucketResult/>\n", "", "XML"},
		"single quotes":           {"'a'\n'b'\n", "", "quotes"},
		"an empty column":         {"a,\nb,\n", "", "second column"},
		"a no-break blank":        {"a\u00a0\n", "", "trailing spaces"},
		"Chinese header":          {"文件名,大小\na,3\n", "# key, size\na\t3\n", ""},
		"braces are keys":         {"{a}\n[b]\n", "{a}\n[b]\n", ""},
		"headless, semicolons":    {"a;3\nb;4\n", "", "semicolon"},
		"headless CSV":            {"2019/a.jpg,3\n2019/b.jpg,4\n", "", "tab"},
		"URLs of objects":         {"s3://b/a\ns3://b/c\n", "s3://b/a\ns3://b/c\n", ""},
		"backslashes alone":       {"a\\b\n", "a\\b\n", ""},
		"a backslash in a name":   {"2019/a.jpg\nb\\c\n", "2019/a.jpg\nb\\c\n", ""},
		"a slash before all":      {"/a\n/b\t4\n", "/a\n/b\t4\n", ""},
		"a slash before some":     {"a\n/b\n", "a\n/b\n", ""},
		"slashes that are meant":  {"# keys\n/a\n", "# keys\n/a\n", ""},
		"find with folders":       {".\n./a\n./a/b\n", "", "-type f"},
		"UTF-16 without a mark":   {"a\x00\n\x00b\x00\n\x00", "", "byte order mark"},
		"Chinese in UTF-16BE":     {"N\x2d\x00\nN\x2d", "", "byte order mark"},
		"find -print0":            {"./a.jpg\x00./b.jpg\x00", "", "-print0"},
		"a blank at the end":      {"a \nb \n", "", "trailing spaces"},
		"sizes, and blanks":       {"a\t3 \nb \n", "", "trailing spaces"},
		"workbook":                {"PK\x03\x04rest", "", "workbook"},
		"a title above a table":   {"Photos of 2019\n\nKey,Size\n2019/a.jpg,3\n", "", "header must be the first line"},
		"separator named first":   {"sep=;\r\nKey;Size\n2019/a.jpg;3\n", "# key, size\n# key, size\n2019/a.jpg\t3\n", ""},
		"a name beside the path":  {"Name,Path,Size\na.jpg,2019/a.jpg,3\n", "# key, size\n2019/a.jpg\t3\n", ""},
		"a table that breaks off": {"key,size\n\"a,3\n", "", "invalid table row"},
	} {
		t.Run(name, func(t *testing.T) {
			for how, in := range map[string][]byte{"as it is": []byte(test.in), "packed": zipped(t, test.in), "UTF-16": wide(test.in)} {
				got, err := read(in)
				var bad *Error
				switch {
				case test.refused != "" && (!errors.As(err, &bad) || !strings.Contains(bad.Text, test.refused)) && !(how == "UTF-16" && strings.HasPrefix(test.in, "PK")):
					t.Errorf("%s: %q, %v; want a refusal with %q", how, got, err, test.refused)
				case test.refused == "" && (err != nil || got != test.want):
					t.Errorf("%s: %q, %v; want %q", how, got, err, test.want)
				}
			}
		})
	}
}

func read(in []byte) (string, error) {
	r, _, err := NewFormed(bytes.NewReader(in), Form{})
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(r)
	return string(text), err
}

func zipped(t *testing.T, text string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// wide is text in UTF-16 with a byte-order mark.
func wide(text string) []byte {
	b := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(strings.TrimPrefix(text, "\ufeff"))) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return b
}
