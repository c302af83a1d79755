package deploy

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// credentialName matches the names of variables that hold or select credentials.
var credentialName = lazyre.New(`KEY|SECRET|TOKEN|PASSWORD|CREDENTIAL|PROFILE|ROLE`)

// restartEnviron returns the environment in which to restart the host's node from a shell, and a
// note for the user, which may be "". Only Linux shows the node's environment, and only to root,
// unless the node runs with --core-dumps; see process.Harden.
func (h *host) restartEnviron(ctx context.Context, shell []string) (environ []string, note string) {
	text, err := h.script(ctx, nil, "environ", h.data)
	if err != nil {
		return shell, "the node restarts with this shell's environment, including any credentials in it, " +
			"because its own cannot be read"
	}
	environ, changed := mergeEnviron(strings.Split(text, "\x00"), shell)
	if len(changed) > 0 {
		note = "this shell changes the node's credentials: " + display.Printable(strings.Join(changed, ", "))
	}
	return environ, note
}

// mergeEnviron returns the shell's variables and those of the node that the shell lacks, and the
// names of the credential variables that differ from the node's. The shell wins, because a script
// may set a variable for the restart. Its credentials replace all of the node's for that provider,
// since a new key does not work with an old session token.
func mergeEnviron(node, shell []string) (merged, changed []string) {
	old, given := inheritable(node), inheritable(shell)
	replaced := map[string]bool{} // by provider
	for name, value := range given {
		if credentialName.MatchString(name) && value != old[name] {
			changed = append(changed, name)
			replaced[providerOf(name)] = true
		}
	}
	merged = slices.Clone(shell)
	for _, name := range slices.Sorted(maps.Keys(old)) {
		switch _, set := given[name]; {
		case set:
		case credentialName.MatchString(name) && replaced[providerOf(name)]:
			changed = append(changed, name)
		default:
			merged = append(merged, name+"="+old[name])
		}
	}
	slices.Sort(changed)
	return merged, changed
}

// inheritable returns the variables that may pass to the node's next process. It omits Brigade's
// options, which the node remembers by its own rules, and the variables with which systemd
// addresses one process.
func inheritable(environ []string) map[string]string {
	all := map[string]string{}
	for _, entry := range environ {
		name, value, ok := strings.Cut(entry, "=")
		provider := providerOf(name)
		option := strings.HasPrefix(name, "BRIGADE_") && provider != "SRC" && provider != "DST"
		if ok && !option && name != "NOTIFY_SOCKET" && provider != "WATCHDOG" {
			all[name] = value
		}
	}
	return all
}

// providerOf returns the word that a variable shares with related ones, such as AWS.
func providerOf(name string) string {
	word, _, _ := strings.Cut(strings.TrimPrefix(name, "BRIGADE_"), "_")
	return word
}
