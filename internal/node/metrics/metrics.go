package metrics

import (
	"net/http"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const (
	maxConcurrentScrapes = 4
	scrapeTimeout        = 30 * time.Second
)

// Metrics holds the metrics of one node. It implements request.Observer and cluster.Watcher to
// count events. Call Observe to add the metrics that are read at scrape time.
type Metrics struct {
	registry *prometheus.Registry

	requestTime             *prometheus.HistogramVec
	requests                *prometheus.CounterVec
	retries                 *prometheus.CounterVec
	bytesRead, bytesWritten *prometheus.CounterVec
	endpoints               labelSet
	classes                 labelSet

	commitTime     prometheus.Observer
	commitFailures prometheus.Counter
	peerTime       *prometheus.HistogramVec
	peerCalls      *prometheus.CounterVec
	calls          labelSet

	deliveries *prometheus.CounterVec
}

// New returns the metrics of a node that runs the given version, in a new registry.
func New(version string) *Metrics {
	latency := []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300}
	m := &Metrics{
		registry:    prometheus.NewRegistry(),
		requestTime: requestTime.histogram(latency), requests: requests.counter(), retries: retries.counter(),
		bytesRead: bytesRead.counter(), bytesWritten: bytesWritten.counter(),
		endpoints: labelSet{limit: maxEndpoints}, classes: labelSet{limit: maxClasses},
		peerTime: peerTime.histogram(latency), peerCalls: peerCalls.counter(), calls: labelSet{limit: maxCalls},
		deliveries: deliveries.counter(),
	}
	commits, failures := commitTime.histogram(latency), commitFailures.counter()
	m.commitTime, m.commitFailures = commits.WithLabelValues(), failures.WithLabelValues()
	build := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: buildInfo.Name, Help: buildInfo.Help}, buildInfo.Labels)
	build.WithLabelValues(version, runtime.Version()).Set(1)
	m.registry.MustRegister(
		build, m.requestTime, m.requests, m.retries, m.bytesRead, m.bytesWritten, commits, failures, m.peerTime, m.peerCalls, m.deliveries,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return m
}

// Handler returns the HTTP handler for scrapes. If a metric cannot be collected, the handler omits
// it and serves the rest.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{
		ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: maxConcurrentScrapes, Timeout: scrapeTimeout,
		ProcessStartTime: time.Now(),
	})
}
