// Package request is the path that every request of a task takes to a store. The engine holds a
// Client and calls the job's stores through it. There are three levels, from the outside in:
//
// An operation is work that can be repeated as a whole, such as reading an object and checking its
// checksum. Client.Retry and its variants run it:
//
//	retry.go        attempts and backoff
//	outage.go       waits while a circuit breaker is open, without using up attempts
//	object.go       waits while the key's scope is blamed, and sets a waiting or hanging key aside
//	throttled.go    grants more attempts while a store is throttling
//	parallel.go     runs the parts of an object within the adaptive concurrency limit
//	bandwidth.go    charges content to the job's bandwidth limit
//	quota.go        admits objects against the job's stop_after quota
//
// A call is one method call on a store. Store passes it through a stack of Layer values:
//
//	store.go        the calls
//	content.go      the bytes that they read and write
//	layer.go        the Layer interface, and the layers for breakers and stall detection
//	metrics.go      the layer for counters and the Observer
//
// An HTTP request is sent by the store, which may need several for one call. It goes through the hooks
// that Client.WithHooks puts in the context:
//
//	pace.go         the job's request rate, and the throttle of an overloaded endpoint
//
// hub.go assembles a Client for a task. flow.go and bottleneck.go sample what each job waits for.
//
// Retries wrap operations instead of calls because a streamed body cannot be rewound: a second
// attempt to write has to open the source again.
//
// This package is not a supported API; only api/client is.
package request
