package oldtools

import (
	"cmp"
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/node"
)

// probeTimeout limits a connection to a listed machine, or the lookup of its name.
const probeTimeout = 3 * time.Second

// machineList is machines_ip.cfg as one machine sees it.
type machineList struct {
	hosts  []conf.Host
	self   int      // the index of this machine, or -1 if it is not listed
	selfIP string   // the address at which this machine is listed; "" if only its name matches
	others []string // the gossip addresses of the other machines, as host:port
}

// locate finds the node that cfg describes among the hosts.
func locate(ctx context.Context, hosts []conf.Host, cfg *node.Config) machineList {
	l := machineList{hosts: hosts, self: -1}
	own := ownAddresses(ctx, cfg)
	name, _ := os.Hostname() // Without a name, only addresses are compared.
	for i, h := range hosts {
		port := cfg.GossipPort
		if h.User == "" { // Otherwise the port is that of SSH.
			port = cmp.Or(h.Port, port)
		}
		ips := lookUp(ctx, h.Name)
		match := slices.IndexFunc(ips, func(ip string) bool { return slices.Contains(own, ip) })
		named := strings.EqualFold(h.Name, name) // Debian resolves a machine's own name to loopback.
		isSelf := match >= 0 || named
		ownPort := port == cfg.GossipPort || port == cfg.PeerPort
		switch {
		case !isSelf || !ownPort:
			l.others = append(l.others, net.JoinHostPort(h.Name, strconv.Itoa(port)))
		case l.self >= 0: // The machine is listed twice.
		case match < 0, named && client.IsLoopback(ips[match]):
			l.self = i
		default:
			l.self, l.selfIP = i, ips[match]
		}
	}
	return l
}

// ownAddresses returns the address that the node is configured with, or else all of this machine's.
func ownAddresses(ctx context.Context, cfg *node.Config) (ips []string) {
	if cfg.Advertise != "" {
		return lookUp(ctx, cfg.Advertise)
	}
	if isSet(cfg, "bind") && !net.ParseIP(cfg.Bind).IsUnspecified() {
		return lookUp(ctx, cfg.Bind)
	}
	addresses, _ := net.InterfaceAddrs() // Without them, the machine counts as not listed.
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok {
			ips = append(ips, network.IP.String())
		}
	}
	return ips
}

// lookUp returns the IP addresses of a host, or none if it has none.
func lookUp(ctx context.Context, host string) []string {
	if ip := net.ParseIP(host); ip != nil {
		return []string{ip.String()}
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupHost(ctx, host)
	return ips
}

// isPlaceholder reports whether the list is osstransfer's default, which stands for one machine.
func isPlaceholder(hosts []conf.Host) bool {
	if len(hosts) != 1 {
		return len(hosts) == 0
	}
	return hosts[0].Port == 0 && slices.Contains([]string{"127.0.0.1", "localhost", "::1"}, hosts[0].Name)
}

// mixesLoopback reports whether the list has both loopback addresses and others. Each machine would
// take the former for itself.
func mixesLoopback(hosts []conf.Host) bool {
	return slices.ContainsFunc(hosts, func(h conf.Host) bool {
		return client.IsLoopback(h.Name) != client.IsLoopback(hosts[0].Name)
	})
}

// anyListens reports whether a node at one of the addresses belongs to a cluster. A standalone node
// does not open that port.
func anyListens(ctx context.Context, addresses []string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var found atomic.Bool
	var probes sync.WaitGroup
	for _, address := range addresses {
		probes.Go(func() {
			if conn, err := new(net.Dialer).DialContext(ctx, "tcp", address); err == nil {
				found.Store(true)
				cancel()
				_ = conn.Close() // Nothing was written.
			}
		})
	}
	probes.Wait()
	return found.Load()
}

// sourceIP returns the address from which this machine reaches another, or "". It sends no packet.
func sourceIP(ctx context.Context, address string) string {
	conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "udp", address)
	if err != nil {
		return ""
	}
	defer conn.Close()
	host, _, _ := net.SplitHostPort(conn.LocalAddr().String())
	return host
}

// originOf returns where the value of a node's flag comes from; see node.ConfigValue.
func originOf(cfg *node.Config, flag string) string {
	return cfg.Values[slices.IndexFunc(cfg.Values, func(v node.ConfigValue) bool { return v.Name == flag })].Origin
}

func isSet(cfg *node.Config, flag string) bool { return originOf(cfg, flag) != "default" }
