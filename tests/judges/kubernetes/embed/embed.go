// Package embed has the part of etcd's embedding API that Kubernetes' tests use, and starts a Kvorum process instead of etcd.
//
// kubernetes_test.py sets these variables:
//
//	KVORUM_PROGRAM        the server
//	KVORUM_JUDGE_PORTS    three reserved ports: for clients, for peers and for the faulty proxy
//	KVORUM_JUDGE_STREAMS  "true" if lists use RangeStream, in the tests that do not choose for themselves
//	KVORUM_JUDGE_FAULTY   "true" if clients connect through the faulty proxy
package embed

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"
	"k8s.io/apiserver/pkg/features"
	"k8s.io/apiserver/pkg/util/feature"
)

func init() {
	gates := map[string]bool{string(features.EtcdRangeStream): os.Getenv("KVORUM_JUDGE_STREAMS") == "true"}
	if err := feature.DefaultMutableFeatureGate.SetFromMap(gates); err != nil {
		panic(err)
	}
}

type Config struct {
	Dir                         string
	UnsafeNoFsync               bool
	QuotaBackendBytes           int64
	WatchProgressNotifyInterval time.Duration
	ZapLoggerBuilder            *zap.Logger // writes to the output of the test
	ClientTLSInfo               transport.TLSInfo

	// These fields are ignored, because the tests choose ports without reserving them.
	Name, InitialCluster                                                     string
	ListenPeerUrls, AdvertisePeerUrls, ListenClientUrls, AdvertiseClientUrls []url.URL
}

func NewConfig() *Config                                 { return &Config{} }
func (*Config) InitialClusterFromName(string) string     { return "" }
func NewZapLoggerBuilder(logger *zap.Logger) *zap.Logger { return logger }

// Etcd is a Kvorum process. The type also stands for etcd's server and cluster objects.
type Etcd struct {
	Server *Etcd

	process   *exec.Cmd
	logger    *zap.Logger
	logPath   string
	address   string
	clientURL string
	proxy     *http.Server
	ready     chan struct{}
	exited    chan struct{}
	errors    chan error
}

func (e *Etcd) ReadyNotify() <-chan struct{} { return e.ready }
func (e *Etcd) Err() <-chan error            { return e.errors }
func (e *Etcd) Cluster() *Etcd               { return e }
func (e *Etcd) ClientURLs() []string         { return []string{e.clientURL} }

var started atomic.Int32

// newHost returns an unused loopback address. The tests never close their clients, which must not reach a later server.
func newHost() string {
	number := started.Add(1)
	return fmt.Sprintf("127.1.%d.%d", number/250, number%250+1)
}

func StartEtcd(config *Config) (*Etcd, error) {
	host, ports := newHost(), strings.Fields(os.Getenv("KVORUM_JUDGE_PORTS"))
	e := &Etcd{logger: config.ZapLoggerBuilder, logPath: filepath.Join(config.Dir, "log"), address: net.JoinHostPort(host, ports[0]),
		ready: make(chan struct{}), exited: make(chan struct{}), errors: make(chan error)}
	e.Server, e.clientURL = e, "http://"+e.address
	peerURL := "http://" + net.JoinHostPort(host, ports[1])
	e.process = exec.Command(os.Getenv("KVORUM_PROGRAM"), "--data-dir="+filepath.Join(config.Dir, "data"),
		"--listen-client-urls="+e.clientURL, "--advertise-client-urls="+e.clientURL, "--listen-peer-urls="+peerURL,
		"--initial-advertise-peer-urls="+peerURL, "--initial-cluster=default="+peerURL,
		"--quota-backend-bytes="+strconv.FormatInt(config.QuotaBackendBytes, 10), "--unsafe-no-fsync="+strconv.FormatBool(config.UnsafeNoFsync))
	if interval := config.WatchProgressNotifyInterval; interval != 0 {
		e.process.Args = append(e.process.Args, "--watch-progress-notify-interval="+interval.String())
	}
	log, err := os.Create(e.logPath)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	e.process.Stderr = log
	e.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Getenv("KVORUM_JUDGE_FAULTY") == "true" {
		address := net.JoinHostPort(host, ports[2])
		if e.proxy, err = startFaultyProxy(address, e.address); err != nil {
			return nil, err
		}
		e.clientURL = "http://" + address
	}
	if err := e.process.Start(); err != nil {
		return nil, err
	}
	go func() {
		e.process.Wait()
		close(e.exited)
	}()
	go e.awaitReadiness()
	return e, nil
}

func (e *Etcd) fetch(path string) ([]byte, error) {
	response, err := (&http.Client{Timeout: time.Minute}).Get("http://" + e.address + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", path, response.Status)
	}
	return io.ReadAll(response.Body)
}

func (e *Etcd) awaitReadiness() {
	for {
		if _, err := e.fetch("/readyz"); err == nil {
			close(e.ready)
			return
		}
		select {
		case <-e.exited:
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func (e *Etcd) Stop() {
	e.process.Process.Kill()
	<-e.exited
}

var streamCalls = regexp.MustCompile(`(?m)^grpc_server_started_total\{.*grpc_method="RangeStream".*\} (\d+)$`)

// Close writes the server's count of RangeStream calls to the output of the test. A server that has died ends the whole run.
func (e *Etcd) Close() {
	metrics, err := e.fetch("/metrics")
	e.Stop()
	close(e.errors)
	if e.proxy != nil {
		e.proxy.Close()
	}
	calls := streamCalls.FindSubmatch(metrics)
	if calls == nil {
		log, _ := os.ReadFile(e.logPath)
		panic(fmt.Sprintf("the server does not report its RangeStream calls: %v\n%s", err, log))
	}
	e.logger.Error("RangeStream calls: " + string(calls[1])) // the logger drops lower levels
}
