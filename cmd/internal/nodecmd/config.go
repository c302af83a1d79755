package nodecmd

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/deploy"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/logging"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/internal/node"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

// nodeName validates the node name given by the user. If none was given, it returns the machine's
// host name, truncated to the maximum length, or "" if that is not a valid name.
func nodeName(given string) (string, error) {
	const maxLength = 63 // the length limit of a DNS label
	if given == "" {
		host, err := os.Hostname()
		if err != nil || !conf.ValidID(host) {
			return "", nil // The node is shown by its ID instead.
		}
		return host[:min(len(host), maxLength)], nil
	}
	if !conf.ValidID(given) || len(given) > maxLength {
		return "", exitcode.BadFlag("name", "invalid name %q: expected 1 to %d characters from a-z A-Z 0-9 . _ -", given, maxLength)
	}
	return given, nil
}

// VariableOf returns the name of the environment variable that sets a flag.
func VariableOf(flag string) string {
	return "BRIGADE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// config validates the flags and returns the node's configuration, with derived values filled in.
func (f *nodeFlags) config(getenv func(string) string) (*node.Config, error) {
	c := new(f.cfg)
	var err error
	if c.DataDir, err = process.DataDir(getenv, f.data); err != nil {
		return nil, err
	}
	if c.Name, err = nodeName(f.name); err != nil {
		return nil, err
	}
	c.Labels, err = placement.ParseLabels(f.labels.texts...)
	if err != nil {
		return nil, exitcode.BadFlag("label", "%w", err)
	}
	if err := checkLog(c, f); err != nil {
		return nil, err
	}
	c.LogFile = cmp.Or(c.LogFile, getenv(deploy.DefaultLogVariable))
	for _, port := range []struct {
		flag string
		n    int
	}{{"peer-port", c.PeerPort}, {"gossip-port", c.GossipPort}} {
		if port.n < 0 || port.n > 65535 {
			return nil, exitcode.BadFlag(port.flag, "%d is not a valid port number", port.n)
		}
	}
	if c.Concurrency < 1 || c.Concurrency > job.MaxConcurrency {
		return nil, exitcode.BadFlag("concurrency", "%d is out of range; allowed: 1 to %d", c.Concurrency, job.MaxConcurrency)
	}
	c.AutoMemory = f.memory == machine.Auto
	if c.Memory, err = machine.ParseMemory(f.memory); err != nil || c.Memory < job.MinMemory || c.Memory > job.MaxMemory {
		return nil, exitcode.BadFlag("memory", "%q is not a size from 8MiB to 1TiB", f.memory)
	}
	if c.Join, err = joinAddresses(f.join, c.GossipPort); err != nil {
		return nil, exitcode.BadFlag("join", "%w", err)
	}
	if c.StopTimeout, err = time.ParseDuration(f.stopTimeout); err != nil || c.StopTimeout < time.Second || c.StopTimeout > time.Hour {
		return nil, exitcode.BadFlag("stop-timeout", "%q is not a duration from 1s to 1h", f.stopTimeout)
	}
	if err := checkJobAccess(c, f); err != nil {
		return nil, err
	}
	if keyring.LooksLikeKey(c.KeyFile) {
		return nil, exitcode.BadFlag("cluster-key-file", "expected the path of a key file, not the key itself")
	}
	if err := checkBootstrap(c); err != nil {
		return nil, err
	}
	return c, checkAddresses(c, f.httpTLS)
}

// checkLog validates the logging flags and stores their values in c.
func checkLog(c *node.Config, f *nodeFlags) error {
	log, err := f.log.Config()
	if err != nil {
		return err
	}
	c.LogLevel, c.LogJSON, c.LogFile, c.DumpHeaders = log.Level, log.JSON, log.File, f.log.Dump == cli.DumpHeaders
	c.LogMaxSize, err = conf.ParseSize(f.logMaxSize)
	if err != nil || c.LogMaxSize < logging.SizeUnit || c.LogMaxSize > maxLogSize || c.LogMaxSize%logging.SizeUnit != 0 {
		return exitcode.BadFlag("log-max-size", "%q is not a whole number of MiB from 1MiB to 10GiB", f.logMaxSize)
	}
	if c.LogMaxFiles < 2 || c.LogMaxFiles > maxLogFiles {
		return exitcode.BadFlag("log-max-files", "%d is out of range; allowed: 2 to %d", c.LogMaxFiles, maxLogFiles)
	}
	return nil
}

// checkJobAccess validates --paths and --token-hosts, which restrict the directories and cloud
// tokens that jobs may use, and stores their values in c.
func checkJobAccess(c *node.Config, f *nodeFlags) error {
	for _, path := range splitList(f.paths) {
		if !filepath.IsAbs(path) {
			return exitcode.BadFlag("paths", "%q is not an absolute path", path)
		}
		if looksLikePathList(path) {
			return exitcode.BadFlag("paths", "%.100q does not exist and looks like a list of directories; separate them with commas: /DIR,/DIR", path)
		}
		c.Paths = append(c.Paths, filepath.Clean(path))
	}
	for _, host := range splitList(f.tokenHosts) {
		if strings.ContainsAny(host, "/:@* ") || strings.Trim(host, ".") == "" {
			return exitcode.BadFlag("token-hosts", "invalid host %q: expected a name such as proxy.example.com, or .example.com for a whole domain", host)
		}
		c.TokenHosts = append(c.TokenHosts, host)
	}
	return nil
}

// splitList splits a comma-separated list and drops empty elements.
func splitList(text string) (all []string) {
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			all = append(all, part)
		}
	}
	return all
}

// checkBootstrap validates --bootstrap-expect. A node that belongs in a cluster but was given no
// key file gets the managed one. A loopback address for --bind leaves the node standalone.
func checkBootstrap(c *node.Config) error {
	switch {
	case c.BootstrapExpect < 1 || c.BootstrapExpect > cluster.MaxServers:
		return exitcode.BadFlag("bootstrap-expect", "%d is out of range; allowed: 1 to %d", c.BootstrapExpect, cluster.MaxServers)
	case c.Temporary && len(c.Join) == 0:
		return exitcode.BadFlag("worker", "a temporary worker cannot run alone; add --join with the address of a permanent node")
	case c.KeyFile != "":
	case nodekeys.HasManagedFile(c.DataDir):
		c.KeyFile = nodekeys.ManagedFile(c.DataDir)
	case c.BootstrapExpect > 1:
		return exitcode.BadFlag("bootstrap-expect", "nodes that form a cluster together require --cluster-key-file (see brigade keygen)")
	case len(c.Join) > 0, c.Bind != "" && !client.IsLoopback(c.Bind):
		c.KeyFile = nodekeys.ManagedFile(c.DataDir)
	}
	return nil
}

// checkAddresses validates the listen addresses and fills in their defaults. A node without a
// cluster key may only listen on loopback.
func checkAddresses(c *node.Config, tls string) error {
	host, port, err := splitAddress(c.HTTP, defaultHTTPPort)
	if err != nil {
		return exitcode.BadFlag("http", "%w", err)
	}
	c.HTTP = net.JoinHostPort(host, port)
	if err := checkTLS(c, host, tls); err != nil {
		return err
	}
	if c.Bind == "" {
		c.Bind = "127.0.0.1"
		if c.KeyFile != "" {
			c.Bind = "0.0.0.0"
		}
	}
	if net.ParseIP(c.Bind) == nil {
		return exitcode.BadFlag("bind", "%q is not an IP address", c.Bind)
	}
	return nil
}

// joinAddresses parses a comma-separated list of HOST[:PORT] entries and returns the distinct
// addresses. An entry that names a file is replaced by the hosts listed in that file.
func joinAddresses(list string, port int) (all []string, err error) {
	texts, named := splitList(list), []string(nil)
	if _, err := os.Stat(list); err == nil { // The file name may contain a space or a comma.
		texts = []string{list}
	}
	for _, text := range texts {
		addresses, err := expandHostsFile(text)
		if err != nil {
			return nil, err
		}
		named = append(named, addresses...)
	}
	for _, text := range named {
		host, p, err := splitAddress(text, port)
		if err != nil {
			return nil, err
		}
		if address := net.JoinHostPort(host, p); !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	return all, nil
}

// expandHostsFile returns the gossip addresses in the host list file named by text. If text is
// neither an existing file nor a path, it is returned as a single address.
func expandHostsFile(text string) ([]string, error) {
	if _, err := os.Stat(text); err != nil && !strings.ContainsRune(text, filepath.Separator) {
		return []string{text}, nil
	}
	hosts, err := conf.LoadHosts(text)
	return conf.GossipAddresses(hosts), err
}

// splitAddress splits HOST[:PORT], using port as the default. An IPv6 address must be in brackets
// if it has a port.
func splitAddress(text string, port int) (host, p string, err error) {
	host, p, err = net.SplitHostPort(text)
	if err != nil {
		host, p = strings.Trim(text, "[]"), strconv.Itoa(port)
		if strings.Contains(host, ":") && net.ParseIP(host) == nil {
			return "", "", fmt.Errorf("invalid address %q: expected HOST[:PORT]", text)
		}
	}
	if n, err := strconv.Atoi(p); err != nil || n < 0 || n > 65535 || host == "" || host[0] == '-' || strings.ContainsAny(host, "/ @。｡") {
		return "", "", fmt.Errorf("invalid address %q: expected HOST[:PORT]", text)
	}
	return host, p, nil
}

const howToGetKey = "add --bind with this machine's IP address to create one, or pass --cluster-key-file"

// checkTLS decides whether the API uses TLS. TLS requires a cluster key, because the CA is derived
// from it.
func checkTLS(c *node.Config, host, mode string) error {
	if mode != tlsAuto && mode != tlsAlways {
		return exitcode.BadFlag("http-tls", "unknown TLS mode %q; allowed: auto, always", mode)
	}
	c.TLS = mode == tlsAlways || !client.IsLoopback(host)
	switch {
	case !c.TLS || c.KeyFile != "":
		return nil
	case mode == tlsAlways:
		return exitcode.BadFlag("http-tls", "TLS requires a cluster key; "+howToGetKey)
	}
	return exitcode.BadFlag("http", "%s is not a loopback address, so it requires a cluster key; "+howToGetKey, host)
}

// Upper limits for --log-max-size, in bytes, and --log-max-files.
const (
	maxLogSize  = 10 << 30
	maxLogFiles = 1000
)
