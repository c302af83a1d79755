package servers

import (
	"context"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/netlab"
)

// nodePort is the port of a MinIO node on its own host.
const nodePort = ":9000"

// StartDistributedMinIO starts one MinIO deployment of four nodes with one drive each, and returns
// the nodes. They have the same keys and serve the same buckets.
//
// In a container, MinIO does not accept peers with loopback addresses. Each node therefore has its
// own network namespace, which needs root, and its URL is that of a relay on the loopback interface.
func StartDistributedMinIO(t testing.TB) []*S3Server {
	t.Helper()
	s := newSite(t)
	minio := s.tool("minio")
	hosts := netlab.New(t, 4).Hosts
	var nodes []*S3Server
	var drives []string
	for _, host := range hosts {
		node := *s.S3Server
		node.URL, node.Dir = "http://"+startRelay(t, host), s.mkdir(host.Name)
		nodes = append(nodes, &node)
		drives = append(drives, "http://"+host.Address()+nodePort+node.Dir)
	}
	// Without MINIO_CI_CD, MinIO rejects drives on the root file system.
	env := append(s.minioVariables(), "MINIO_CI_CD=1", "NO_PROXY=*")
	server := []string{minio, "server", "--address", nodePort, "--quiet", "--certs-dir", s.mkdir("certs")}
	for i, host := range hosts {
		line := slices.Concat(host.Prefix(), server, drives)
		s.start(env, line[0], line[1:]...)
		nodes[i].process = s.process
	}
	for _, node := range nodes {
		// The parameter requires a quorum without this node, so all other drives must be online.
		if err := node.process.waitHealthy(node.URL + "/minio/health/cluster?maintenance=true"); err != nil {
			t.Fatalf("start minio: %v", err)
		}
	}
	return nodes
}

// startRelay returns a loopback address that leads to a host's MinIO node.
func startRelay(t testing.TB, host *netlab.Host) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relayToNode(client, host)
		}
	}()
	return listener.Addr().String()
}

// relayToNode copies data in both directions until either side closes its connection.
func relayToNode(client net.Conn, host *netlab.Host) {
	defer client.Close()
	node, err := host.Dial(context.Background(), "tcp", host.Address()+nodePort)
	if err != nil {
		return
	}
	go func() {
		defer node.Close()
		io.Copy(node, client)
	}()
	io.Copy(client, node)
}
