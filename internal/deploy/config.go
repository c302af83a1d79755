package deploy

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	files "github.com/bucketbrigade/brigade/deploy"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// maxJoin is the maximum number of join addresses in a node's configuration. At least one of those
// nodes must be up for it to join.
const maxJoin = 5

// addedMarker precedes the lines that deploy adds to a configuration file.
const addedMarker = "# Added by brigade deploy."

// addedJoin matches a join line that deploy added. It captures the added lines before it, and the
// list of addresses.
var addedJoin = lazyre.New(`(?m)(^` + regexp.QuoteMeta(addedMarker) + `\n(?:[^\n]+\n)*?)join: \[(.*)\]$`)

// hasStaleJoin reports whether config has a join line added by deploy that lists none of the given
// members.
func hasStaleJoin(config string, members []string) bool {
	match := addedJoin.FindStringSubmatch(config)
	return match != nil && len(members) > 0 && !slices.ContainsFunc(members, func(at string) bool { return strings.Contains(match[2], strconv.Quote(at)) })
}

// renderConfig returns a node's configuration file. It starts from the file given by the user, the
// host's existing file or the example, in that order of preference, and adds the keys that the node
// needs to join the cluster. Existing keys are kept, so manual edits survive.
func renderConfig(g *payload, existing string, h *host, join []string) []byte {
	text := existing
	if g.config != nil {
		text = string(g.config)
	} else if text == "" {
		text = string(files.Config)
	}
	text = strings.TrimRight(text, "\n") + "\n"
	needed := [][2]string{{"cluster-key-file", strconv.Quote(h.key)}}
	if !h.service {
		needed = append(needed, [2]string{"data", strconv.Quote(h.data)}, [2]string{"log-file", strconv.Quote(h.logs + "/node.log")})
	}
	if address, err := netip.ParseAddr(h.address); err == nil && address.Is6() {
		needed = append(needed, [2]string{"bind", `"::"`}, [2]string{"advertise", strconv.Quote(h.address)})
	}
	if existing == "" && g.config == nil && g.threads > 0 {
		needed = append(needed, [2]string{"concurrency", strconv.FormatInt(min(g.threads, job.MaxConcurrency), 10)})
	}
	if len(join) > 0 {
		quoted := make([]string, min(len(join), maxJoin))
		for i := range quoted {
			quoted[i] = strconv.Quote(join[i])
		}
		value := "[" + strings.Join(quoted, ", ") + "]"
		if h.leaderless && hasStaleJoin(text, join) {
			text = addedJoin.ReplaceAllLiteralString(text, addedJoin.FindStringSubmatch(text)[1]+"join: "+value)
		}
		needed = append(needed, [2]string{"join", value})
	}
	added := ""
	for _, line := range needed {
		if !hasKey(text, line[0]) {
			added += fmt.Sprintf("%s: %s\n", line[0], line[1])
		}
	}
	if added != "" {
		text += "\n" + addedMarker + "\n" + added
	}
	return []byte(text)
}

// hasKey reports whether the configuration text sets key.
func hasKey(text, key string) bool {
	return regexp.MustCompile(`(?m)^["']?` + strings.ReplaceAll(key, "-", "[-_]") + `["']?\s*:`).MatchString(text)
}
