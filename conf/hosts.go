package conf

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

var (
	hostName  = lazyre.New(`^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$`)
	loginName = lazyre.New(`^[A-Za-z0-9_][A-Za-z0-9._\\$-]*$`)
)

// NoHosts is the Error.Problem of a host list that has only comments and blank lines.
const NoHosts = "contains no hosts"

// Host is one entry of a host list, with its SSH login details.
type Host struct {
	User string // empty if not specified
	Name string // IP address or host name
	Port int    // 0 if not specified
}

// String formats the host as a line of a host list.
func (h Host) String() string {
	text := h.Name
	if h.Port != 0 {
		text = net.JoinHostPort(h.Name, strconv.Itoa(h.Port))
	}
	if h.User != "" {
		text = h.User + "@" + text
	}
	return text
}

// LoadHosts reads a host list from the named file.
func LoadHosts(name string) ([]Host, error) {
	if info, err := os.Stat(name); err == nil && info.IsDir() {
		return nil, &Error{Origin: name, Problem: "is a directory, not a host list"}
	}
	data, err := fsutil.ReadLimited(name, MaxFile)
	if err != nil {
		return nil, fmt.Errorf("read host list: %w", err)
	}
	return ReadHosts(name, data)
}

// ReadHosts parses a host list. Each line is an address or host name, as in ossimport's
// conf/workers and osstransfer's machines_ip.cfg, or has the form USER@HOST:PORT. Comments, blank
// lines and duplicates are ignored.
func ReadHosts(name string, data []byte) (hosts []Host, err error) {
	text, _, err := decodeLegacyText(name, data)
	if err != nil {
		return nil, err
	}
	const allowed = "one address or host name per line, as HOST or USER@HOST:PORT"
	number := 0
	for line := range strings.Lines(text) {
		number++
		line, _, _ = strings.Cut(line, "#")
		if line = trimBlanks(line); line == "" {
			continue
		}
		host, problem := parseHost(line)
		if problem != "" {
			return nil, &Error{Origin: name, Line: number, Column: 1, Problem: problem, Allowed: allowed}
		}
		same := func(other Host) bool { return other.Name == host.Name && other.Port == host.Port }
		if !slices.ContainsFunc(hosts, same) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == 0 {
		return nil, &Error{Origin: name, Problem: NoHosts, Allowed: allowed}
	}
	return hosts, nil
}

// parseHost parses one line of a host list. The problem text never includes anything that could be
// a password.
func parseHost(line string) (h Host, problem string) {
	rest := line
	if at := strings.LastIndexByte(line, '@'); at >= 0 {
		h.User, rest = line[:at], line[at+1:]
		if strings.Contains(h.User, ":") {
			return h, "a host list must not contain passwords"
		}
		if !loginName.MatchString(h.User) {
			return h, fmt.Sprintf("%q is not a valid user name", truncatePattern(h.User))
		}
	}
	h.Name = strings.TrimSuffix(strings.TrimPrefix(rest, "["), "]")
	if address, err := netip.ParseAddr(h.Name); err == nil && !strings.Contains(h.Name, "]") {
		h.Name = address.String()
		return h, ""
	}
	if name, port, err := net.SplitHostPort(rest); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return h, fmt.Sprintf("%q is not a valid port", truncatePattern(port))
		}
		h.Name, h.Port = name, int(n)
	}
	if _, err := netip.ParseAddr(h.Name); err != nil && !hostName.MatchString(h.Name) {
		return h, fmt.Sprintf("%q is not a valid host name or address", truncatePattern(line))
	}
	return h, ""
}

// GossipAddresses returns the addresses that nodes use to join the hosts. If an entry includes a
// user, its port is an SSH port and is dropped. Otherwise it is the gossip port.
func GossipAddresses(hosts []Host) (addresses []string) {
	for _, h := range hosts {
		if h.User != "" {
			h.User, h.Port = "", 0
		}
		addresses = append(addresses, h.String())
	}
	return addresses
}
