package urlformat

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// readAll returns the rows of a list. In text, "U" stands for a server.
func readAll(t *testing.T, options, text string) (rows []Row, warnings []string, err error) {
	t.Helper()
	values, err := url.ParseQuery(options)
	if err != nil {
		t.Fatal(err)
	}
	o, err := ReadOptions(values)
	if err != nil {
		return nil, nil, err
	}
	warnings, err = Read(strings.NewReader(strings.ReplaceAll(text, "U/", "http://h/")), o, func(r *Row) error {
		rows = append(rows, *r)
		if r.Number != int64(len(rows)) {
			t.Errorf("row %d of %.200q has the number %d", len(rows), text, r.Number)
		}
		return nil
	})
	return rows, warnings, err
}

// summarize joins the entries with "|". A good one is "URL>KEY", followed by any size and the start of
// any digest. A bad one is "!LINE".
func summarize(rows []Row) string {
	var entries []string
	for _, r := range rows {
		text := strings.TrimPrefix(r.URL, "http://h/") + ">" + r.Key
		if r.Size >= 0 {
			text += fmt.Sprint(" ", r.Size)
		}
		if r.Digest != "" {
			text += fmt.Sprintf(" #%.2x", r.Digest)
		}
		if r.Problem != "" {
			text = fmt.Sprint("!", r.Number)
		}
		if r.Kind == listformat.Entry {
			entries = append(entries, text)
		}
	}
	return strings.Join(entries, "|")
}

const (
	hexMD5     = "9e107d9d372bb6826bd81d3542a419d6"
	base64MD5  = "nhB9nTcrtoJr2B01QqQZ1g=="
	openImages = "ImageID,OriginalURL,OriginalLandingURL,Title,OriginalSize,OriginalMD5,Thumbnail300KURL\n" +
		"01,U/o.jpg,U/p/1,\"a, b\",7," + base64MD5 + ",U/z.jpg\n"
)

type listCase struct {
	options, text string
	want          string // as summarize returns it
	warning       string // a part of the warnings; "" if there must be none
}

func checkLists(t *testing.T, cases map[string]listCase) {
	t.Helper()
	for name, c := range cases {
		for _, text := range []string{c.text, strings.ReplaceAll(c.text, "\n", "\r\n"), strings.TrimSuffix(c.text, "\n")} {
			rows, warnings, err := readAll(t, c.options, text)
			said := strings.Join(warnings, "\n")
			if got := summarize(rows); got != c.want || err != nil {
				t.Errorf("%s: reading %.200q = %.300q, %v; want %q", name, text, got, err, c.want)
				break
			}
			if !strings.Contains(said, c.warning) || c.warning == "" && said != "" {
				t.Errorf("%s: the warnings are %q, want %q", name, said, c.warning)
				break
			}
		}
	}
}

func TestPlainLists(t *testing.T) {
	checkLists(t, map[string]listCase{
		"comments and blanks": {text: "\ufeff# a\n\n  U/a  \n\t\t\n\ufeffU/b\n", want: "a>a|b>b"},
		"raw text":            {text: "U/C%2B%2B教 程?q=a b%2b&c={|}\n", want: "C%2B%2B%E6%95%99%20%E7%A8%8B?q=a%20b%2b&c={|}>C++教 程"},
		"stray percent":       {text: "U/100%.jpg?a=5%\n", want: "100%25.jpg?a=5%>100%.jpg"},
		"scheme and fragment": {text: "HTTP://h/a#top\n", want: "a>a"},
		"other hosts": {
			text: "https://图.example/a\nhttp://[::1]:8/b\nwww.example.com/c\n",
			want: "https://图.example/a>a|http://[::1]:8/b>b|http://www.example.com/c>c",
		},
		"no name":          {text: "http://h?a\nU/d/\nU/e/\t\t0\n", want: "http://h?a>index.html|d/>d/index.html|e/>e/ 0"},
		"dots":             {text: "U/../a/./b/../c\nU/%2e%2e/d\nU/a%2F..%2Fb\nU/..%5Ca\nU/a..b\n", want: "a/c>a/c|!2|!3|!4|a..b>a..b"},
		"commas in paths":  {text: "U/w_1,h_2/a.jpg\nU/w_1,h_2/b.jpg\n", want: "w_1,h_2/a.jpg>w_1,h_2/a.jpg|w_1,h_2/b.jpg>w_1,h_2/b.jpg"},
		"commas in a few":  {text: "U/a.jpg,b.jpg\nU/c\nU/d\n", want: "a.jpg,b.jpg>a.jpg,b.jpg|c>c|d>d"},
		"commas in query":  {text: "U/a.jpg?x=resize,w_9\nU/b.jpg?x=resize,w_9\n", want: "a.jpg?x=resize,w_9>a.jpg|b.jpg?x=resize,w_9>b.jpg"},
		"session":          {text: "U/a.jpg;id=1\n", want: "a.jpg;id=1>a.jpg;id=1"},
		"commas in doubt":  {text: "U/1,a.jpg\nU/2,b.jpg\n", want: "1,a.jpg>1,a.jpg|2,b.jpg>2,b.jpg", warning: "url_column=1"},
		"commas as stated": {options: "url_column=line", text: "U/a.jpg,b.jpg\n", want: "a.jpg,b.jpg>a.jpg,b.jpg"},
		"quoted":           {text: "\"U/a\"\n'U/b'\n", want: "a>a|b>b"},
		"bad lines": {
			text: "not-a-url\nU/a\nftp://h/b\nhttp:///c\nhttp://u:p@h/d\nU/e\x00\nU/f\rU/g\n# x\rU/h\nhttp://h h/\nU/i\n",
			want: "!1|a>a|!3|!4|!5|!6|!7|!8|!9|i>i",
		},
		"long line":   {text: "U/" + strings.Repeat("x", 2*listformat.MaxRow) + "\nU/a\n", want: "!1|a>a"},
		"own columns": {text: "U/a\tmy file.jpg\t3\t" + hexMD5 + "\nU/b\t\t4\nU/c\t\\b64:/w==\n", want: "a>my file.jpg 3 #9e10|b>b 4|c>\xff"},
		"bad columns": {text: "U/a\nU/b\nU/c\nU/d\tk\tx\nU/e\tk\t1\tzz\nU/f\t\t\t\tx\nU/g\t../k\n", want: "a>a|b>b|c>c|!4|!5|!6|!7"},
		"padded keys": {text: "U/a\t x.jpg \nU/y%20\tnew/y \nU/c\t\" z\"\n", want: "a>x.jpg|y%20>new/y |c> z"},
		"repair list": {text: "U/a.jpg\t12\t\t\nU/b.jpg\t a b c\t\t\nU/c.jpg\td e\t\t\n", want: "a.jpg>12|b.jpg> a b c|c.jpg>d e"},
		"verbatim":    {text: "# keys\nU/a\tU/b\nU/c\t x\n", want: "a>http://h/b|c> x"},
		"UUIDs":       {text: "U/a.jpg\t3f2b8c1e9d4a4f6b8a7c5e0d1b2c3d4e\n", want: "a.jpg>3f2b8c1e9d4a4f6b8a7c5e0d1b2c3d4e"},
		"no keys":     {options: "key_column=none", text: "U/a.jpg\t3\n", want: "a.jpg>a.jpg"},
	})
}

func TestListsOfOtherTools(t *testing.T) {
	checkLists(t, map[string]listCase{
		"aria2": {
			text: "U/x/a\n  dir=./m/\n# note\n\n\tout=b c\nU/x/d\n dir=m\nU/e\n checksum=MD5=" + hexMD5 + "\n",
			want: "x/a>m/b c|x/d>m/d|e>e #9e10",
		},
		"mirrors":          {text: "U/a\thttp://m/a\nftp://m/b\tU/b\n out=c\n", want: "a>a|b>c", warning: "mirrors: 2"},
		"ignored options":  {text: "U/a\n header=X: y\n split=2\n checksum=sha-512=00\n split=3\n", want: "a>a", warning: ": header, split, checksum=sha-512"},
		"absolute":         {text: "U/a\n dir=/etc\n", want: "a>etc/a", warning: "below the destination"},
		"outside":          {text: "U/a\n out=../a\nU/b\n dir=x/../..\nU/c\n", want: "!1|!3|c>c"},
		"bad options":      {text: " out=x\nU/a\n checksum=sha-1=" + hexMD5 + "\nU/b\n junk\n out=c\n", want: "!1|!2|b>c|!5"},
		"option too early": {text: "# U/a\n out=x\nU/b\n", want: "!2|b>b"},
		"options far down": {text: strings.Repeat("#\n", 70_000) + "U/a\n out=b\n", want: "a>b"},
		"Google":           {text: "TsvHttpData-1.0\nU/a\t3\t" + base64MD5 + "\nU/b\nU/c\tx\n", want: "a>a 3 #9e10|b>b|!4"},
		"columns": {
			options: "columns=1,2", text: "U/aa/   b.jpg\nh/\ta b#1\nU/ 100%25%\nU/ a%20b?s=x\nU/c\nU/ /\nU/ ../d\n",
			want: "aa/b.jpg>b.jpg|a%20b%231>a b#1|100%2525%25>100%25%|a%20b?s=x>a b|!5|!6|!7",
		},
		"far columns": {options: "columns=1,4", text: "h/aa/ bb cc 照\u3000.jpg\n", want: "aa/%E7%85%A7%E3%80%80.jpg>照\u3000.jpg"},
		"cut": {
			options: "cut=http://h/p/", text: "U/p/a%20b?s=x%2Fy\t12\ttimed out\nU/p/%D5\nU/p/?id=7\nU/q/a\n",
			want: "p/a%20b?s=x%2Fy>a b|p/%D5>\xd5|!3|!4",
		},
		"cut_length": {options: "cut_length=10", text: "http://图2/d?s=1\t7\nhttp://a?signature=1\n", want: "http://图2/d?s=1>d|!2"},
	})
}

func TestTables(t *testing.T) {
	checkLists(t, map[string]listCase{
		"known headings":   {text: "Size;Save As;Link\n3.0;x;U/a\n;;\n;;U/b\n", want: "a>x 3|b>b"},
		"any heading":      {text: "foo,bar\nU/a,x.jpg\n", want: "a>x.jpg", warning: "line 1 is read as the header"},
		"URLs under path":  {text: "path,name\nU/a,x\n", want: "a>x"},
		"only URLs":        {text: "Photo URL\nU/a.jpg,b;c\n\"U/d\"\n", want: "a.jpg,b;c>a.jpg,b;c|d>d"},
		"title":            {text: "Photos, 2019\n\nsep=,\nurl,key\nU/a,x\nurl,key\n#U/b,y\n#N/A,z\n,w\n", want: "a>x|!8|!9"},
		"ids":              {text: "id,url\n1,U/a\n2,U/b,c\n", want: "a>a|b,c>b,c", warning: `1 "id"`},
		"labels":           {text: "url,target\nU/a,0\nU/b,1\n", want: "a>a|b>b", warning: `2 "target"`},
		"missing values":   {text: "url,size,md5\nU/a,NA,null\nU/b,3,\n", want: "a>a|b>b 3"},
		"sizes in words":   {text: "url,name,size\nU/a,x,large\n", want: "a>x", warning: `3 "size"`},
		"padded":           {text: "url, key\nU/a, b\nU/c,\" d\"\n", want: "a>b|c> d"},
		"Open Images":      {text: openImages, want: "o.jpg>o.jpg 7 #9e10", warning: `7 "Thumbnail300KURL"`},
		"thumbnails":       {options: "url_column=thumbnail300kurl&key_column=1", text: openImages, want: "z.jpg>01"},
		"no checks":        {options: "size_column=none&md5_column=none&key_column=none", text: openImages, want: "o.jpg>o.jpg"},
		"rclone":           {text: "U/1.jpg,a\nU/2.jpg,b.jpg\nU/3.jpg,c.jpg\nU/4.jpg\n", want: "1.jpg>a|2.jpg>b.jpg|3.jpg>c.jpg|4.jpg>4.jpg"},
		"name after query": {text: "U/1?w=8,a.jpg\n", want: "1?w=8>a.jpg", warning: "url_column=line"},
		"name first":       {text: "a.jpg;U/1\n", want: "1>a.jpg"},
		"three columns":    {text: "U/a.jpg,x.jpg,3\n", want: "a.jpg>a.jpg", warning: "not used: 2, 3"},
		"by number":        {options: "key_column=2&size_column=3", text: "U/a,x,3\n", want: "a>x 3"},
		"size by number":   {options: "size_column=2", text: "U/a.jpg\t3\n", want: "a.jpg>a.jpg 3"},
		"caption first": {
			text: "a \"dog\tU/a\n#fun at 12\" , sea\tU/b\n\"two\" cats .\tU/c\nnone\n", want: "a>a|b>b|c>c|!4", warning: "not used: 1",
		},
		"caption last":    {text: "U/a\ta dog\nU/b\tcats/dogs play, sea\nU/c\tred car\n", want: "a>a|b>b|c>c", warning: "not used: 2"},
		"repeated labels": {text: "U/a\tcat\nU/b\tcat\nU/c\tdog\nU/d\tdog\n", want: "a>a|b>b|c>c|d>d", warning: "not used: 2"},
		"ImageNet":        {text: "n01_1\tbroken\nn01_2\tU/a\n", want: "a>a", warning: "line 1 is read as the header"},
		"spaces":          {text: "1  U/a  0.5\n2  U/b  0.7\n", want: "a>a|b>b", warning: "not used: 1, 3"},
		"line breaks":     {text: "note,url\n\"a\n\nb, c\",U/a\nd,U/b\n", want: "a>a|b>b", warning: "note"},
		"link in a note":  {text: "url,key,note\nU/a,x,\"see\nU/b\"\n", want: "a>x", warning: "note"},
		"stray quotes":    {text: "url,key,note\nU/a,x,\"best\nU/b,y,\nU/c,\"z,z\",12\"\n", want: "a>x|b>y|c>z,z", warning: "note"},
		"paired quotes":   {text: "url,key,note\nU/a,x,\"best\nU/b,y,12\"\n", want: "a>x|b>y", warning: "note"},
		"extra cells":     {text: "url,key\nU/a,b.jpg,x\nU/c,y,,\n", want: "!2|c>y"},
		"commas in notes": {text: "url,note\nU/a.jpg,b, c\nU/d?e=1,2,f\n", want: "a.jpg>a.jpg|!3", warning: "note"},
	})
}

func TestEncodings(t *testing.T) {
	checkLists(t, map[string]listCase{
		"GBK":          {options: "list_encoding=gbk", text: "\xcd\xf8\xd6\xb7,name\nU/a,\xd2\xbb\nU/b,\xff\n", want: "a>一|!3"},
		"one bad byte": {text: "U/a\nU/\xff\nU/b\n", want: "a>a|!2|b>b"},
		"mostly UTF-8": {text: "U/a\té\nU/b\tè\nU/c\tà\nU/\xff\nU/\xfe\n", want: "a>é|b>è|c>à|!4|!5"},
		"unused cell":  {text: "url,note\nU/a,\xe9\n", want: "a>a", warning: "note"},
	})
}

func TestRefusals(t *testing.T) {
	for _, c := range []struct{ options, text, want string }{
		{"", "U/a\t\xd2\xbb\xd5\xd5\nU/b\n", "list_encoding=gbk"},
		{"", "U/a\t\xd2\xbb\nU/b\t\xd5\xd5\nU/c\n", "list_encoding=gbk"}, // The first name is valid UTF-8 by chance.
		{"", "U/\xd5\xd5\nU/\xd6\xd6\nU/c\nU/d\nU/e\n", "list_encoding=gbk"},
		{"", "url,\xce\xc4\xbc\xfe\xc3\xfb\nU/a,b\n", "list_encoding=gbk"},
		{"", "h\x00t\x00", "list_encoding=utf-16le"},
		{"", "U/a.jpg\t3\n", "size_column=2"},
		{"", "U/a.jpg\t" + hexMD5 + "\n", "md5_column=2"},
		{"", "small,large\nU/a.jpg,U/b.jpg\n", `1 "small", 2 "large"; choose one with the option url_column`},
		{"", "<html>\n<body>\n", "no HTTP or HTTPS URL"},
		{"key_column=title", "url,name\nU/a,b\n", `1 "url", 2 "name"`},
		{"key_column=3", "url,name\nU/a,b\n", "key_column names the column"},
		{"list_encoding=klingon", "", "invalid list_encoding"},
		{"key_style=x", "", "invalid key_style"},
		{"columns=1", "", "invalid columns"},
		{"columns=0,1", "", "invalid columns"},
		{"columns=1,2,3", "", "invalid columns"},
		{"columns=1,2&cut=x", "", "together"},
		{"cut_length=0", "", "invalid cut_length"},
		{"cut_length=7&cut=x", "", "cannot be used"},
		{"cut=x&key_column=2", "", "cannot be used"},
	} {
		if _, _, err := readAll(t, c.options, c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("reading %q with %q = %v, want an error with %q", c.text, c.options, err, c.want)
		}
	}
}

func TestBadLinesKeepNoSecrets(t *testing.T) {
	const text = "http://u:SECRET@h/a\nftp://u:SECRET@h/b?SECRET\nU/c\t\tSECRET\nU/d\n header=SECRET\nh/e?SECRET\n"
	rows, warnings, err := readAll(t, "", "U/1\nU/2\nU/3\n"+text)
	if said := fmt.Sprint(rows, warnings, err); err != nil || strings.Contains(said, "SECRET") {
		t.Errorf("reading %q = %s, want no error and no secret", text, said)
	}
	if got := rows[3].URL + " " + rows[4].URL; got != "http://h/a ftp://h/b" {
		t.Errorf("the first two bad lines have the URLs %s, want them without their secrets", got)
	}
}

func TestReadErrorsAreNotTheEndOfTheList(t *testing.T) {
	file := io.MultiReader(strings.NewReader(strings.Repeat("http://h/a\n", 20_000)), iotest.ErrReader(io.ErrUnexpectedEOF))
	if _, err := Read(file, Options{}, func(*Row) error { return nil }); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("Read() = %v, want %v", err, io.ErrUnexpectedEOF)
	}
}

func TestFileWithoutURLsIsAbandoned(t *testing.T) {
	rows, _, err := readAll(t, "", strings.Repeat("y\n", 2*abandonAfter))
	if len(rows) > abandonAfter || err == nil {
		t.Errorf("read %d lines with the error %v, want an error after %d", len(rows), err, abandonAfter)
	}
}
