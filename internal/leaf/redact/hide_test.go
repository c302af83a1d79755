package redact

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"html"
	"math/rand/v2"
	"net/url"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/seeds"
)

// spellings write a text as servers do in an answer, each letter by chance in one of the ways that mean the same.
var spellings = map[string]func(*rand.Rand, string) string{
	"plain": func(_ *rand.Rand, s string) string { return s },
	"URL": func(r *rand.Rand, s string) string {
		return eachByte(s, func(b byte) string {
			escaped := url.QueryEscape(string(rune(b)))
			if b >= 0x80 || r.IntN(4) == 0 || b == '%' {
				escaped = fmt.Sprintf("%%%02X", b)
			}
			if len(escaped) == 3 && r.IntN(2) == 0 {
				escaped = strings.ToLower(escaped)
			}
			return escaped
		})
	},
	"form": func(_ *rand.Rand, s string) string { return url.QueryEscape(s) },
	"JSON": func(r *rand.Rand, s string) string {
		return eachRune(s, func(c rune) string {
			switch {
			case strings.ContainsRune(`"\/`, c) && r.IntN(2) == 0:
				return `\` + string(c)
			case c < 0x10000 && (strings.ContainsRune(`"\+&=<>`, c) || r.IntN(6) == 0):
				return fmt.Sprintf([]string{`\u%04x`, `\u%04X`}[r.IntN(2)], c)
			}
			return string(c)
		})
	},
	"HTML": func(r *rand.Rand, s string) string {
		return eachRune(s, func(c rune) string {
			switch {
			case strings.ContainsRune(`&<>"'+/=`, c) || r.IntN(6) == 0:
				return fmt.Sprintf([]string{"&#%d;", "&#%03d;", "&#x%x;", "&#x%X;"}[r.IntN(4)], c)
			}
			return string(c)
		})
	},
	"small letters": func(_ *rand.Rand, s string) string { return strings.ToLower(s) },
	"XML":           func(_ *rand.Rand, s string) string { return html.EscapeString(s) },
	"base64":        func(_ *rand.Rand, s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) },
	"Basic":         func(_ *rand.Rand, s string) string { return base64.StdEncoding.EncodeToString([]byte("user:" + s)) },
	"base64 for URLs": func(_ *rand.Rand, s string) string {
		return base64.RawURLEncoding.EncodeToString([]byte("\x00user\x00" + s + "\n"))
	},
}

func eachByte(s string, f func(byte) string) string {
	var b strings.Builder
	for i := range len(s) {
		b.WriteString(f(s[i]))
	}
	return b.String()
}

func eachRune(s string, f func(rune) string) string {
	var b strings.Builder
	for _, c := range s {
		b.WriteString(f(c))
	}
	return b.String()
}

// secretOf draws a value of signs that tokens, signatures and passwords have.
func secretOf(r *rand.Rand) string {
	signs := []rune(`ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=+/=-_.%&\"'<>@ !中ü`)
	secret := make([]rune, 10+r.IntN(60))
	for i := range secret {
		secret[i] = signs[r.IntN(len(signs))]
	}
	secret[0], secret[len(secret)-1] = 'S', 'E' // a blank at an end is nobody's secret, and an escape there goes on in the text around
	return string(secret)
}

// TestNoSpellingShowsASecret spells secrets in up to three ways, one over the other, and wants nothing of them left and all else as it was.
func TestNoSpellingShowsASecret(t *testing.T) {
	seed := seeds.For(t)
	r := rand.New(rand.NewPCG(seed, 0))
	names := make([]string, 0, len(spellings))
	for _, name := range []string{"plain", "URL", "form", "JSON", "HTML", "XML", "small letters", "base64", "Basic", "base64 for URLs"} {
		if spellings[name] == nil {
			t.Fatalf("no spelling %q", name)
		}
		names = append(names, name)
	}
	for round := range 500 {
		secret := secretOf(r)
		text, how := secret, []string{}
		for range 1 + r.IntN(3) {
			name := names[r.IntN(len(names))]
			if (strings.HasPrefix(strings.ToLower(name), "bas") || name == "small letters") && len(how) > 0 { // that is done to what was sent
				continue
			}
			text, how = spellings[name](r, text), append(how, name)
		}
		const before, after = `<Message>The value "`, `" is refused: 100% of 3 & 4 \ 5</Message>`
		if got := New("another value", secret).HideText(before + text + after); got != before+Hidden+after {
			t.Fatalf("seed %d, round %d: %q as %v:\n%q shows as\n%q", seed, round, secret, how, text, got)
		}
	}
}

// TestWhatNamesItselfIsHidden: signatures that nobody told of, as servers show them of the request.
func TestWhatNamesItselfIsHidden(t *testing.T) {
	const sig, mac = "Zm9v8+Jh/cjEyMzQ1Njc4OTA=", "c29636c9a1b2c3d4e5f60718293a4b5c6d7e8f90"
	for _, text := range []string{
		"q-sign-algorithm=sha1&q-sign-time=1;2&q-signature=" + mac, "Authorization: AWS4-HMAC-SHA256 SignedHeaders=host, Signature=" + mac,
		"X-Amz-Signature=" + mac, "x-oss-signature=" + mac + "&x-oss-date=1", "sign=" + sig, "?sv=2025&sig=" + url.QueryEscape(sig), "Authorization: OSS " + sig,
		"Authorization: AWS key:" + sig, "Authorization:[Qiniu key:" + sig + "]", "authorization: UPYUN user:" + sig, "Authorization: bce-auth-v1/key/2026/1800/host/" + mac,
		"SharedKey account:" + sig, `{"Signature": "` + sig + `"}`, "Invalid JWT: eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJhIn0." + mac,
		"<SignatureProvided>" + sig + "</SignatureProvided>", "Authorization: Bearer " + sig,
		"?a=1&amp;sig=" + strings.ReplaceAll(sig, "+", "&#43;"), `{\"Signature\":\"` + strings.ReplaceAll(sig, "/", `\/`) + `\"}`, "%3Fsig%3D" + url.QueryEscape(url.QueryEscape(sig)),
	} {
		got := new(Secrets).HideText("refused: " + text + " for eu-west-1")
		if strings.Contains(got, mac[len(mac)-6:]) || strings.Contains(got, "OTA") || !strings.Contains(got, Hidden) ||
			!strings.HasPrefix(got, "refused: ") || !strings.HasSuffix(got, " for eu-west-1") {
			t.Errorf("%s shows as %s", text, got)
		}
	}
}

// TestCutSecretsAreHidden: a text that breaks a token off shows none of it.
func TestCutSecretsAreHidden(t *testing.T) {
	token := "FwoGZXIvYXdzEJr//////////wEaDKx8" + strings.Repeat("aB3/", 60)
	for _, text := range []string{
		token[:40] + "...", strings.ReplaceAll(token[:40], "/", `\/`) + `..`, url.QueryEscape(token[:100]), "..." + token[60:], token[:30] + "..." + token[len(token)-20:],
		token[:76] + "\r\n" + token[76:152] + "\r\n" + token[152:], token[:64] + "\n" + token[64:100],
	} {
		if got := New(token).HideText("token " + text + " is malformed"); strings.Contains(got, "FwoG") || strings.Contains(got, "aB3") || !strings.HasSuffix(got, "is malformed") {
			t.Errorf("%s shows as %s", text, got)
		}
	}
}

// TestOtherTextStays: what servers say helps nobody without its words.
func TestOtherTextStays(t *testing.T) {
	hide := New("send", "text", "AWS4-HMAC-SHA256 Credential=AKID1234/20261218/eu-west-1/s3/aws4_request, SignedHeaders=host, Signature=abcdef0123456789", "abc", "")
	for _, text := range []string{
		"The request signature we calculated does not match the signature you provided. Check your key and signing method.",
		"The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.", "context: sender unknown, abc", "token: is malformed",
		"sign: 10 bytes are missing", "100% sure & done; 5 > 4 \\ 3 \\u12 %zz &#; &bogus; &", "a basic understanding, bearer of bad news", strings.Repeat("\x00\xff", 9),
		"https://host/a%20b?page=2&amp;continuation-token=next", "MD5 d41d8cd98f00b204e9800998ecf8427e", "",
	} {
		if got := hide.HideText(text); got != text {
			t.Errorf("%q shows as %q", text, got)
		}
	}
	if got := hide.HideText("cannot send."); got != "cannot ***." {
		t.Errorf("a short value that is a word shows: %q", got)
	}
}

// TestSecretsInLongTexts: one is found wherever a text is looked at in pieces.
func TestSecretsInLongTexts(t *testing.T) {
	const secret = "aB3/dE6+gH9/jK2"
	text := bytes.Repeat([]byte("0123456789 %41"), (window+2*overlap)/14)
	for _, at := range []int{0, window - 7, window + 50, window + overlap - 3, len(text) - 100} {
		copy(text[at:], " "+strings.ReplaceAll(secret, "/", `\/`)+" ")
	}
	got := New(secret).Hide(text)
	if n := bytes.Count(got, []byte(Hidden)); n != 5 || bytes.Contains(got, []byte("dE6")) {
		t.Errorf("%d of 5 are hidden", n)
	}
}

// BenchmarkHide is for texts that were made to take long: each place might begin a value, a name or an escape.
func BenchmarkHide(b *testing.B) {
	hide := New(strings.Repeat("aB3/", 500), "AKID1234567890", "%25252525")
	for name, piece := range map[string]string{"values": "aB3/", "names": "sig:", "web tokens": "eyJ", "equals": "=",
		"percent": "%25", "entities": "&amp;", "backslashes": `\`, "blanks": " ", "base64": "YUIz"} {
		text := bytes.Repeat([]byte(piece), 64<<10/len(piece))
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				hide.Hide(text)
			}
		})
	}
}
