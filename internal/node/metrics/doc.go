// Package metrics exports the metrics of a node and its cluster to Prometheus.
//
// Each node has its own registry. Events, such as requests to stores, are counted through the
// observer interfaces of other packages. State, such as the jobs, is read at scrape time. Labels
// never contain keys, secrets or whole URLs, and their cardinality is bounded.
package metrics
