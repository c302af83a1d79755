//go:build linux

package main

import (
	"net"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/test/ports"
)

// maxDelayedChunks limits the data that one direction of a relayed connection holds.
const maxDelayedChunks = 256

// startRelay forwards the connections to a new loopback port to target. Connecting takes one round
// trip, and the data in each direction half of one. Closing the listener stops new connections, and
// the others end with their clients.
func startRelay(target string, roundTrip time.Duration) (net.Listener, error) {
	address, err := ports.Address()
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go relay(client, target, roundTrip)
		}
	}()
	return listener, nil
}

func relay(client net.Conn, target string, roundTrip time.Duration) {
	time.Sleep(roundTrip)
	server, err := net.Dial("tcp", target)
	if err != nil {
		client.Close()
		return
	}
	go forward(server, client, roundTrip/2)
	forward(client, server, roundTrip/2)
}

// forward writes each chunk that it reads after a delay, and continues to read meanwhile. It closes
// to at the end, which ends the opposite direction too.
func forward(to, from net.Conn, delay time.Duration) {
	defer to.Close()
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, maxDelayedChunks)
	go func() {
		defer close(chunks)
		buffer := make([]byte, 64<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		_, _ = to.Write(c.data) // After a failure, the opposite direction closes from.
	}
}
