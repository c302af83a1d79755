package nodecmd

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/text/width"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/internal/node"
)

const defaultHTTPPort = 7460

// The values of --http-tls.
const (
	tlsAuto   = "auto"
	tlsAlways = "always"
)

// nodeFlags holds the flags of node start. Each can also be set in the configuration file or as an
// environment variable.
type nodeFlags struct {
	cfg node.Config // receives the flags that need no parsing

	data, name, join, httpTLS, memory, stopTimeout string
	logMaxSize                                     string
	log                                            cli.LogFlags
	paths, tokenHosts                              string
	labels                                         labelFlag
}

func (f *nodeFlags) register(fs *pflag.FlagSet) {
	fs.StringVar(&f.data, "data", "", "data directory (default /var/lib/brigade for root, otherwise $XDG_STATE_HOME/brigade/node)")
	fs.StringVar(&f.name, "name", "", "node name shown in status output and logs (default: this machine's host name)")
	fs.Var(&f.labels, "label", "label used for job placement, as KEY=VALUE; may be repeated")
	fs.StringVar(&f.join, "join", "", "addresses of nodes to join, as HOST[:PORT],... or a file with one address per line")
	fs.BoolVar(&f.cfg.Temporary, "worker", false, "join as a temporary worker, which never votes and may vanish at any moment")
	fs.StringVar(&f.cfg.InvitationFile, "invitation-file", "", "file containing the invitation token for the first start with --join (default: $BRIGADE_INVITATION, or a prompt)")
	fs.StringVar(&f.cfg.Bind, "bind", "", "IP address for the peer and gossip ports; without --join or a key file, one other than loopback "+
		"creates a cluster (default: all interfaces in a cluster)")
	fs.StringVar(&f.cfg.Advertise, "advertise", "", "IP address or host name that other nodes use to reach this one (default: detected automatically)")
	fs.StringVar(&f.cfg.HTTP, "http", "127.0.0.1:7460", "listen address of the API and web UI, as ADDR[:PORT]; a non-loopback address requires a cluster key")
	fs.StringVar(&f.httpTLS, "http-tls", tlsAuto, "when the API uses TLS: auto (unless it listens on loopback) or always")
	fs.BoolVar(&f.cfg.MetricsOpen, "metrics-open", false, "serve /metrics without a token; anyone who can reach the API port can then see job and store names")
	fs.IntVar(&f.cfg.PeerPort, "peer-port", cluster.DefaultPeerPort, "TCP port for Raft and for requests between nodes")
	fs.IntVar(&f.cfg.GossipPort, "gossip-port", cluster.DefaultGossipPort, "TCP and UDP port for gossip")
	fs.StringVar(&f.cfg.KeyFile, "cluster-key-file", "", "file containing the cluster key, if you distribute it yourself instead of using invitations")
	fs.IntVar(&f.cfg.BootstrapExpect, "bootstrap-expect", 1, "number of nodes to wait for before forming a new cluster")
	fs.IntVar(&f.cfg.Concurrency, "concurrency", machine.DefaultConcurrency, machine.ConcurrencyUsage)
	fs.StringVar(&f.memory, "memory", machine.Auto, machine.MemoryUsage)
	fs.StringVar(&f.log.Level, "log-level", "info", "log level: debug, info, warn or error")
	fs.StringVar(&f.log.Format, "log-format", cli.LogText, "log format: text (name=value pairs) or json (one object per line)")
	fs.StringVar(&f.log.File, "log-file", "", "write the log to this file and rotate it by size (default stderr)")
	fs.StringVar(&f.logMaxSize, "log-max-size", "100MiB", "size at which the log file is rotated, in whole MiB up to 10GiB")
	fs.IntVar(&f.cfg.LogMaxFiles, "log-max-files", 10, "number of log files to keep, including the current one: 2 to 1000")
	fs.StringVar(&f.log.Dump, "dump", cli.DumpNone, cli.DumpUsage)
	fs.StringVar(&f.stopTimeout, "stop-timeout", "25s", "time limit for a graceful shutdown, 1s to 1h; after that the process exits immediately")
	fs.StringVar(&f.paths, "paths", "", "directories that jobs may read and write on this machine, as /DIR,... (default: all except the node's own)")
	fs.StringVar(&f.tokenHosts, "token-hosts", "", "additional hosts that may receive this machine's cloud tokens, "+
		"as HOST or .DOMAIN,... (default: only the vendor's hosts)")
	fs.BoolVar(&f.cfg.CoreDumps, "core-dumps", false, "allow core dumps and debuggers, which can expose the keys and credentials in the node's memory")
}

// labelFlag is the value of --label. Repeating the flag adds to it.
type labelFlag struct{ texts []string }

// Set implements pflag.Value.
func (f *labelFlag) Set(text string) error {
	f.texts = append(f.texts, text)
	return nil
}

// String implements pflag.Value.
func (f *labelFlag) String() string { return strings.Join(f.texts, ",") }

// Type implements pflag.Value.
func (*labelFlag) Type() string { return "string" }

// normalizeValue converts common spellings to the form that the flag expects. It accepts yes and no
// for booleans, leading zeros in numbers, and various separators between join addresses.
func normalizeValue(flag *pflag.Flag, value string) string {
	value = strings.TrimSpace(value)
	switch {
	case flag.Value.Type() == "bool":
		switch strings.ToLower(value) {
		case "yes", "on":
			return "true"
		case "no", "off":
			return "false"
		}
	case flag.Value.Type() == "int":
		if trimmed := strings.TrimLeft(value, "0"); trimmed != "" && trimmed[0] >= '1' && trimmed[0] <= '9' {
			return trimmed // A leading zero would be parsed as octal.
		}
	case flag.Name == "join":
		// The name of a host list file may contain separators.
		if _, err := os.Stat(value); err == nil {
			return value
		}
		addresses := strings.FieldsFunc(width.Narrow.String(value), func(r rune) bool { return strings.ContainsRune(",;|､、 \t\r\n", r) })
		for i, address := range addresses {
			addresses[i] = trimLeadingZeros(apiURL.ReplaceAllString(address, "$1"))
		}
		return strings.Join(addresses, ",")
	}
	return value
}

// apiURL matches the URL of a node's API or web UI, and captures its host and port.
var apiURL = lazyre.New(`^https?://([^/@]+:\d+)/?$`)

// paddedIPv4 matches an IPv4 address with an optional port, either of which may have leading zeros.
var paddedIPv4 = lazyre.New(`^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})(?::0*(\d+))?$`)

// trimLeadingZeros removes zero padding from an IPv4 address, because the system resolver would
// parse padded numbers as octal.
func trimLeadingZeros(address string) string {
	parts := paddedIPv4.FindStringSubmatch(address)
	if parts == nil {
		return address
	}
	for i, part := range parts[1:5] {
		parts[i+1] = cmp.Or(strings.TrimLeft(part, "0"), "0")
	}
	if host, port := strings.Join(parts[1:5], "."), parts[5]; port != "" {
		return host + ":" + port
	}
	return strings.Join(parts[1:5], ".")
}

// parseError returns the error for a value that a boolean or integer flag could not parse.
func parseError(flag *pflag.Flag, value string) error {
	if flag.Value.Type() == "bool" {
		return fmt.Errorf("%q is neither true nor false", value)
	}
	return fmt.Errorf("%q is not a whole number", value)
}

var windowsPath = lazyre.New(`^([A-Za-z]:[\\/]|\\\\)`)

// shellExpansion matches a tilde or a variable reference in a path. A shell would expand it, but in
// a configuration file or environment variable it stays literal.
var shellExpansion = lazyre.New(`(?:^|,)\s*(?:[~～$＄]|%[A-Za-z_]+%)|\$\{`)

// invitationToken matches the part of a token that precedes its secret.
var invitationToken = lazyre.New(`brigade1\.[0-9a-f]{16}\.[\w-]{16}`)

// checkValue rejects string values that are almost certainly mistakes if taken literally.
func checkValue(flag *pflag.Flag, value string) error {
	bad := func(format string, args ...any) error { return exitcode.BadFlag(flag.Name, format, args...) }
	if flag.Value.Type() != "string" {
		return nil
	}
	if invitationToken.MatchString(value) {
		return bad("the value contains a token, which must stay secret; type it at the prompt, or use " +
			invitationVariable + " or a file")
	}
	if strings.ContainsAny(value, "“”„‘’＂＇") {
		return bad("%.100q contains typographic quotes, which would become part of the value; use plain quotes (\"text\") or none", value)
	}
	isPath := slices.Contains([]string{"data", "log-file", "cluster-key-file", "invitation-file", "paths"}, flag.Name)
	switch {
	case isPath && runtime.GOOS != "windows" && windowsPath.MatchString(value):
		return bad("%.100s looks like a Windows path; use a path on this machine, such as /srv/brigade", value)
	case isPath && strings.IndexAny(value, `"'`) == 0:
		return bad("%.100q starts with a quote, which would become part of the path; remove the quotes", value)
	case isPath && strings.Contains(value, "://"):
		return bad("expected a path on this machine, such as /srv/brigade, not a URL")
	case flag.Name == "join" && strings.Contains(value, "://"):
		return bad("%.100q is a URL; expected HOST[:PORT], or a file with one address per line", value)
	case isPath && shellExpansion.MatchString(value):
		return bad("%.100q: only a shell expands ~ and variables; use the full path, such as /home/NAME/brigade, or "+
			"./~ for a directory with that name", value)
	case flag.Name == "paths" && len(splitList(value)) == 0:
		// probably an unset variable
		return bad("an empty value would let jobs use every directory; list the allowed directories, or omit the setting")
	case flag.Name == "paths" && strings.Contains(value, ":/"):
		return bad("%.100q: separate directories with commas, not colons: /DIR,/DIR", value)
	case flag.Name == "advertise" && strings.ContainsAny(value, "/ ,") || flag.Name == "advertise" && hasPort(value):
		return bad("invalid address %.100q: expected one IP address or host name, without a scheme or port", value)
	}
	return nil
}

func hasPort(address string) bool {
	_, _, err := net.SplitHostPort(address)
	return err == nil
}

// nextPath matches a separator other than a comma that is followed by an absolute path.
var nextPath = lazyre.New(`[;|，；｜､、\s\p{Zs}]/`)

// looksLikePathList reports whether path does not exist and looks like several paths. The caller
// rejects such a value instead of splitting it, because a wrong guess could give jobs access to
// more directories.
func looksLikePathList(path string) bool {
	if !nextPath.MatchString(path) {
		return false
	}
	_, err := os.Stat(path)
	return err != nil
}
