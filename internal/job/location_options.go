package job

import (
	"context"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var (
	// optionInPath matches NAME= after a character that separates options in a URL or a connection string.
	optionInPath = lazyre.New(`([?？&＆;,# ])([A-Za-z][\w.-]*)=`)
	// flagInPath matches a flag that misplaced quotes have made part of a path.
	flagInPath = lazyre.New(`(?:^|[ /])--[a-z][a-z0-9-]+`)
)

// strayOption returns the start of the first option or flag in a path, without its value, or "". certain
// is set if a store has such an option, and a question mark precedes it.
func (a *Env) strayOption(path string) (text string, certain bool) {
	for _, m := range optionInPath.FindAllStringSubmatch(path, -1) {
		known := false
		for _, provider := range a.Stores {
			_, has := provider.Options[strings.ToLower(m[2])]
			known = known || has
		}
		before, _, _ := strings.Cut(path, m[0])
		isPartition := strings.Contains(before[strings.LastIndexByte(before, '/')+1:], "=") // year=2024,region=eu
		if isQuery := m[1] == "?" || m[1] == "？"; isQuery || known && !isPartition {
			return m[0], isQuery && known
		}
	}
	return strings.TrimLeft(flagInPath.FindString(path), " /"), false
}

// checkRemoteOptions rejects an option after the prefix of a destination in a remote. The objects would
// be stored without the encryption or the ACL that it asks for.
func (a *Env) checkRemoteOptions(s *Side) error {
	if option, certain := a.strayOption(s.At.Path); certain && s.Role == store.RoleDestination {
		return fmt.Errorf("a location in remote %s cannot have options such as %q; change the remote, or use a URL",
			s.Remote, option)
	}
	return nil
}

// warnOfStrayOption warns about a new location whose path seems to contain an option or a flag. In a URL,
// an escape shows that the name is intended.
func (a *Env) warnOfStrayOption(ctx context.Context, key string, s *Side, typed string) {
	if s.Remote != "" {
		typed = s.At.Path
	} else if strings.Contains(typed, "://") || strings.HasPrefix(typed, s.At.Scheme+":") {
		typed, _, _ = strings.Cut(typed, "?")
	}
	if option, _ := a.strayOption(typed); option != "" && !exists(typed) {
		if has, _ := a.hasObjects(ctx, s.At.String(), s); !has { // Opening the side reports any error.
			a.warnOfOptionInFolder(key, typed)
		}
	}
}

// warnOfOptionInFolder warns if the name of a folder seems to contain an option or a flag.
func (a *Env) warnOfOptionInFolder(key, folder string) {
	if option, _ := a.strayOption(folder); option != "" {
		a.Warnf("%s: %q is used as part of the name, not as an option", key, option)
	}
}
