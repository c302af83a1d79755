package conf

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// maxSecretFile is the maximum size of a secret file in bytes.
const maxSecretFile = 64 << 10

// masked is the placeholder printed instead of a secret.
const masked = "***"

// Secret is a credential or a reference to one (env:NAME or file:PATH). It is masked when it is
// printed, logged or marshaled.
type Secret struct{ ref string }

// IsZero reports whether the secret is unset.
func (s Secret) IsZero() bool { return s.ref == "" }

// String returns a placeholder instead of the secret.
func (s Secret) String() string { return masked }

// GoString returns a placeholder instead of the secret.
func (s Secret) GoString() string { return masked }

// Format writes a placeholder instead of the secret, for every verb.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, masked) }

// MarshalJSON returns a placeholder instead of the secret.
func (s Secret) MarshalJSON() ([]byte, error) { return []byte(`"` + masked + `"`), nil }

// MarshalText returns a placeholder instead of the secret.
func (s Secret) MarshalText() ([]byte, error) { return []byte(masked), nil }

// MarshalYAML returns a placeholder instead of the secret.
func (s Secret) MarshalYAML() (any, error) { return masked, nil }

// LogValue returns a placeholder instead of the secret.
func (s Secret) LogValue() slog.Value { return slog.StringValue(masked) }

// IsReference reports whether the secret refers to an environment variable or a file.
func (s Secret) IsReference() bool {
	return strings.HasPrefix(s.ref, "env:") || strings.HasPrefix(s.ref, "file:")
}

// CanReread reports whether revealing the secrets again may give new values. That requires a
// reference to a regular file, and none to a pipe or device, which can be read only once.
func CanReread(secrets ...Secret) (ok bool) {
	for _, s := range secrets {
		if path, isFile := strings.CutPrefix(s.ref, "file:"); isFile {
			if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
				return false
			}
			ok = true
		}
	}
	return ok
}

// nearReference matches a reference in shell or template syntax, or an env: or file: reference with
// a typo.
var nearReference = lazyre.New(`^(?:\$\{\w+\}$|\$[A-Z]+(?:_[A-Z]+)+$|(?i:env|file)[:：])`)

// IsMistypedReference reports whether the secret is a literal value that was probably meant as a
// reference.
func (s Secret) IsMistypedReference() bool {
	return !s.IsReference() && nearReference.MatchString(s.ref)
}

// Reveal returns the secret's value, reading the environment variable or file if it is a reference.
// Relative paths are resolved against the working directory. Errors may include the reference, but
// never the value.
func (s Secret) Reveal() (string, error) {
	if name, ok := strings.CutPrefix(s.ref, "env:"); ok {
		name = strings.TrimSpace(name)
		v := TrimSecret(os.Getenv(name))
		if v == "" && !variableName.MatchString(name) {
			return "", errors.New("the environment variable is not set; " + nameWithheld)
		}
		if v == "" {
			return "", fmt.Errorf("environment variable %s is not set", name)
		}
		return v, nil
	}
	if path, ok := strings.CutPrefix(s.ref, "file:"); ok {
		return readSecret(path)
	}
	return s.ref, nil
}

// If the user writes env:$KEY or file:$KEY, the shell substitutes the secret for the name. These
// patterns ensure that errors only quote text that looks like a name.
var (
	variableName = lazyre.New(`^[${]*(?:[A-Z][A-Z0-9_]*|[a-z]+(?:_[a-z0-9]+)+)\}?$`)
	generatedKey = lazyre.New(`^[A-Za-z0-9+][A-Za-z0-9+/]{29,}=*$`)
)

const nameWithheld = "the name is not shown because it may be the secret itself"

func readSecretFile(path string) ([]byte, error) {
	f, err := fsutil.OpenInput(path)
	if err != nil && generatedKey.MatchString(path) {
		return nil, fmt.Errorf("open secret: %w; %s", errors.Unwrap(err), nameWithheld)
	}
	if err != nil {
		return nil, fmt.Errorf("open secret: %w", err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxSecretFile+1))
	if err != nil {
		return nil, fmt.Errorf("read secret: %w", err)
	}
	if len(data) > maxSecretFile {
		return nil, fmt.Errorf("read secret %s: the file is larger than %d bytes", path, maxSecretFile)
	}
	return data, nil
}

func readSecret(path string) (string, error) {
	data, err := readSecretFile(path)
	if err != nil {
		return "", err
	}
	text := TrimSecret(string(fsutil.Text(data)))
	if text == "" {
		return "", fmt.Errorf("read secret %s: the file is empty", path)
	}
	if strings.Contains(text, "\x00") {
		return "", fmt.Errorf("read secret %s: the file is not UTF-8; save it as UTF-8", path)
	}
	// JSON and PEM keys span multiple lines
	if strings.Contains(text, "\n") && text[0] != '{' && !strings.Contains(text, "-----BEGIN ") {
		return "", fmt.Errorf("read secret %s: the file has multiple lines; it must contain only the value", path)
	}
	return text, nil
}

// TrimSecret removes the characters that editors, shells and secret stores add around a secret:
// line endings, spaces, invisible characters and one pair of quotes.
func TrimSecret(text string) string {
	text = strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
	if n := len(text); n >= 2 && (text[0] == '"' || text[0] == '\'') && text[n-1] == text[0] {
		return text[1 : n-1]
	}
	if hasSmartQuotes(text) && utf8.RuneCountInString(text) > 2 {
		return strings.Trim(text, smartQuote)
	}
	return text
}

// Reference parses text as env:NAME or file:PATH. ok is false for any other text.
func Reference(text string) (s Secret, ok bool) {
	s = Secret{ref: text}
	return s, s.IsReference() && text != "env:" && text != "file:"
}
