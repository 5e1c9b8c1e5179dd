// The clients of the overload benchmark and the overload tests. storms.py runs this program.
//
//	fill      writes the data set
//	storm     prepares a storm, prints "ready", starts the storm after a line on standard input, and prints a report
//	observe   is the well-behaved client: prints "ready", runs until standard input ends, and prints a report
//	clean     removes what a storm has left, and compacts the history
//
// Small requests use etcd's client library. Large requests and responses use gRPC directly over HTTP/2, because the
// library holds a copy of each message, and the generator would then need more memory and CPU time than the members.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	listedPrefix   = "/listed/" // 10 MB in large values
	listedKeys     = 2000
	smallPrefix    = "/small/" // 10 MB in small values
	smallKeys      = 100_000
	fillerPrefix   = "/filler/" // the rest of the data set
	stormPrefix    = "/storm/"
	observerPrefix = "/observer/"
	valueBytes     = 5000

	slowLinkBytesPerSecond    = 125_000
	slowWatcherBytesPerSecond = 20_000
	loginUsers                = 10
	password                  = "storm-password"

	// A storm has made progress after this many requests or after a number of received bytes. Bytes count because a
	// member that serves many lists evenly completes none for a long time.
	progressRequests  = 10
	fastProgressBytes = progressRequests * listedKeys * valueBytes
	slowProgressBytes = 1_000_000
)

var (
	folder       = flag.String("certificates", "", "folder with ca.pem, and the certificates root, storm and observer")
	grpcTargets  = flag.String("grpc", "", "gRPC addresses; a storm uses the first")
	httpTarget   = flag.String("http", "", "HTTPS address of the first member")
	probeTargets = flag.String("probes", "", "addresses that serve /livez")
	stormName    = flag.String("storm", "", "name of the storm")
	size         = flag.Int("size", 0, "number of concurrent clients or leases")
	megabytes    = flag.Int("megabytes", 100, "size of the data set; at least 20")
	duration     = flag.Duration("duration", 0, "how long a storm lasts")
	extension    = flag.Duration("extension", 0, "how much longer a storm may last until it has made progress")
	timeout      = flag.Duration("timeout", 5*time.Second, "time limit for a request of the well-behaved client")
	leaseSeconds = flag.Int64("lease-seconds", 5, "TTL of the well-behaved client's leases")

	background = context.Background()
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func noise(length int) string {
	data := make([]byte, length)
	rand.Read(data)
	return base64.RawURLEncoding.EncodeToString(data)[:length]
}

// Connections.

func tlsConfig(name string) *tls.Config {
	path := filepath.Join(*folder, name)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(filepath.Join(*folder, "ca.pem"))))
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(path+".pem", path+".key"))}}
}

var stormTLS = sync.OnceValue(func() *tls.Config { return tlsConfig("storm") })

func firstTarget() string { return strings.Split(*grpcTargets, ",")[0] }

// dialAsStorm connects from a second loopback address, so that a member sees the storm as another machine.
func dialAsStorm(ctx context.Context, address string) (net.Conn, error) {
	const bindAddressNoPort = 24 // IP_BIND_ADDRESS_NO_PORT: without this option, reconnects use up the local ports
	dialer := net.Dialer{
		LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)},
		Control: func(_, _ string, socket syscall.RawConn) error {
			return socket.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort, 1) })
		},
	}
	return dialer.DialContext(ctx, "tcp", address)
}

func libraryClient(target string, config *tls.Config, options ...grpc.DialOption) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: []string{"https://" + target}, TLS: config, Logger: zap.NewNop(), DialOptions: options}))
}

var admin = sync.OnceValue(func() *clientv3.Client { return libraryClient(firstTarget(), tlsConfig("root")) })

// stormClients returns a library client for each of the storm's workers. `sharing` workers use one connection.
func stormClients(sharing int) []*clientv3.Client {
	clients := make([]*clientv3.Client, *size)
	for i := range clients {
		if i%sharing == 0 {
			clients[i] = libraryClient(firstTarget(), stormTLS(), grpc.WithContextDialer(dialAsStorm))
		} else {
			clients[i] = clients[i-1]
		}
	}
	return clients
}

func pause(transferred, bytesPerSecond int) {
	time.Sleep(time.Duration(transferred) * time.Second / time.Duration(bytesPerSecond))
}

type slowLink struct{ net.Conn }

func (link slowLink) Read(buffer []byte) (int, error) {
	count, err := link.Conn.Read(buffer[:min(len(buffer), 32<<10)])
	pause(count, slowLinkBytesPerSecond)
	return count, err
}

// directClient has one connection, and discards large responses as they arrive.
type directClient struct {
	transport      *http.Transport
	bytesPerSecond int // how fast the application reads; 0 for no limit
}

func newHTTP1Client() *directClient {
	return &directClient{transport: &http.Transport{
		TLSClientConfig:     stormTLS().Clone(),
		TLSHandshakeTimeout: 20 * time.Second, // as in gRPC
		DisableCompression:  true,
		DialContext:         func(ctx context.Context, _, address string) (net.Conn, error) { return dialAsStorm(ctx, address) },
	}}
}

func newHTTP2Client(windowBytes int) *directClient {
	client := newHTTP1Client()
	client.transport.ForceAttemptHTTP2 = true
	client.transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: windowBytes}
	return client
}

// unavailable classifies a broken connection or stream as gRPC does.
func unavailable(err error) error { return status.Error(codes.Unavailable, err.Error()) }

var buffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// discard reads `body` to its end, and returns the number of bytes.
func (client *directClient) discard(body io.Reader) (int64, error) {
	whole := buffers.Get().(*[32 << 10]byte)
	defer buffers.Put(whole)
	buffer := whole[:]
	if client.bytesPerSecond > 0 {
		buffer = buffer[:client.bytesPerSecond/4]
	}
	for total := int64(0); ; {
		count, err := body.Read(buffer)
		total += int64(count)
		receivedBytes.Add(int64(count))
		if err == io.EOF {
			return total, nil
		} else if err != nil {
			return total, unavailable(err)
		}
		if client.bytesPerSecond > 0 {
			pause(count, client.bytesPerSecond)
		}
	}
}

// send returns a response with a status of success, or else an error with a gRPC code.
func (client *directClient) send(method, address, contentType string, body io.Reader) (*http.Response, error) {
	request := must(http.NewRequest(method, "https://"+address, body))
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("TE", "trailers")
	response, err := client.transport.RoundTrip(request)
	if err != nil {
		return nil, unavailable(err)
	}
	if response.StatusCode < 300 {
		return response, nil
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1000))
	code := codes.Unknown
	if response.StatusCode == http.StatusTooManyRequests || response.StatusCode == http.StatusServiceUnavailable {
		code = codes.Unavailable
	}
	return nil, status.Errorf(code, "HTTP %d: %s", response.StatusCode, bytes.TrimSpace(text))
}

// fetch makes a request to the JSON gateway or the v2 API, and returns the size of the response.
func (client *directClient) fetch(method, path, contentType, body string) (int64, error) {
	response, err := client.send(method, *httpTarget+path, contentType, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	return client.discard(response.Body)
}

func framed(message proto.Message) []byte {
	data := must(proto.Marshal(message))
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data))), data...)
}

// call makes a gRPC call. `onMessage` gets the length of each response, and its content if the response is small.
func (client *directClient) call(method string, body io.Reader, onMessage func(length int64, content []byte) error) error {
	response, err := client.send("POST", firstTarget()+"/etcdserverpb."+method, "application/grpc", body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	for {
		var prefix [5]byte
		if _, err := io.ReadFull(response.Body, prefix[:]); err == io.EOF {
			return statusOf(response)
		} else if err != nil {
			return unavailable(err)
		}
		length := int64(binary.BigEndian.Uint32(prefix[1:]))
		var content []byte
		var count int64
		if length < valueBytes {
			content, err = io.ReadAll(io.LimitReader(response.Body, length))
			count = int64(len(content))
		} else {
			count, err = client.discard(io.LimitReader(response.Body, length))
		}
		if err != nil || count < length {
			return unavailable(errors.Join(io.ErrUnexpectedEOF, err))
		}
		if err := onMessage(length, content); err != nil {
			return err
		}
	}
}

func statusOf(response *http.Response) error {
	for _, fields := range []http.Header{response.Trailer, response.Header} {
		if code, err := strconv.Atoi(fields.Get("Grpc-Status")); err == nil {
			return status.Error(codes.Code(code), fields.Get("Grpc-Message"))
		}
	}
	return status.Error(codes.Internal, "the response has no gRPC status")
}

func (client *directClient) unary(method string, request []byte) (length int64, err error) {
	err = client.call(method, bytes.NewReader(request), func(received int64, _ []byte) error {
		length = received
		return nil
	})
	return length, err
}

// Counting and retrying.

var completed, refused, failed, receivedBytes atomic.Int64

// errorLog keeps the first few different messages.
type errorLog struct {
	mutex    sync.Mutex
	messages []string
}

func (l *errorLog) add(message string) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if len(l.messages) < 3 && !slices.Contains(l.messages, message) {
		l.messages = append(l.messages, message)
	}
}

func (l *errorLog) list() []string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return append([]string{}, l.messages...)
}

var refusals, failures errorLog

func isRefusal(err error) bool {
	code := status.Code(err)
	if known := (rpctypes.EtcdError{}); errors.As(err, &known) {
		code = known.Code()
	}
	return code == codes.ResourceExhausted || code == codes.Unavailable
}

// backoff waits for about 50 ms after the first attempt, and twice as long after each further one, up to 800 ms.
func backoff(attempt int) {
	mean := 50 * time.Millisecond << min(attempt, 4)
	time.Sleep(mean/2 + mathrand.N(mean))
}

// retry repeats a request of the storm until the request succeeds, and counts the errors.
func retry(request func() error) {
	for attempt := 0; ; attempt++ {
		err := request()
		if err == nil {
			return
		} else if isRefusal(err) {
			refused.Add(1)
			refusals.add(err.Error())
		} else {
			failed.Add(1)
			failures.add(err.Error())
		}
		backoff(attempt)
	}
}

func repeat(request func() error) {
	for {
		retry(request)
		completed.Add(1)
	}
}

// forEach makes `count` requests that prepare or clean up, a few at a time. Any error but a refusal ends the program.
func forEach(count, concurrent int, request func(i int) error) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range concurrent {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				err := request(i)
				for attempt := 0; isRefusal(err) && attempt < 10; attempt++ {
					backoff(attempt)
					err = request(i)
				}
				check(err)
			}
		})
	}
	workers.Wait()
}

func errorOf[T any](_ T, err error) error { return err }

// The data set.

func putValues(prefix string, count int) {
	forEach(count, 64, func(i int) error {
		return errorOf(admin().Put(background, fmt.Sprintf("%s%08d", prefix, i), noise(valueBytes)))
	})
}

func fill() {
	const batch = 100
	forEach(smallKeys/batch, 8, func(i int) error {
		puts := make([]clientv3.Op, batch)
		for j := range puts {
			puts[j] = clientv3.OpPut(fmt.Sprintf("%s%08d", smallPrefix, i*batch+j), noise(100))
		}
		return errorOf(admin().Txn(background).Then(puts...).Commit())
	})
	putValues(listedPrefix, listedKeys)
	putValues(fillerPrefix, (*megabytes-20)*1_000_000/valueBytes)
}

func grantLeases() []clientv3.LeaseID {
	leases := make([]clientv3.LeaseID, *size)
	forEach(*size, 64, func(i int) error {
		response, err := admin().Grant(background, 600)
		if err == nil {
			leases[i] = response.ID
		}
		return err
	})
	return leases
}

func currentRevision() int64 { return must(admin().Get(background, stormPrefix)).Header.Revision }

func clean() {
	if cleanUp := storms[*stormName].cleanUp; cleanUp != nil {
		cleanUp()
	}
	leases := must(admin().Leases(background)).Leases
	forEach(len(leases), 64, func(i int) error {
		if _, err := admin().Revoke(background, leases[i].ID); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
		return nil
	})
	must(admin().Delete(background, stormPrefix, clientv3.WithPrefix()))
	must(admin().Compact(background, currentRevision(), clientv3.WithCompactPhysical()))
}

// The storms. Each function prepares a storm, and returns what worker number i does until the program ends.

type worker func(i int)

var storms = map[string]struct {
	prepare     func() worker
	cleanUp     func()
	readsSlowly bool
}{
	"lists":            {prepare: lists},
	"slow-lists":       {prepare: slowLists, readsSlowly: true},
	"json-lists":       {prepare: jsonLists},
	"v2-lists":         {prepare: v2Lists, cleanUp: deleteV2Keys},
	"watchers":         {prepare: watchers, readsSlowly: true},
	"transactions":     {prepare: transactions},
	"lock-waiters":     {prepare: lockWaiters},
	"renewals":         {prepare: renewals},
	"logins":           {prepare: logins, cleanUp: disableAuthentication},
	"reconnects":       {prepare: reconnects},
	"idle-connections": {prepare: idleConnections},
	"large-puts":       {prepare: largePuts},
}

var (
	listedEnd   = clientv3.GetPrefixRangeEnd(listedPrefix)
	listRequest = framed(&pb.RangeRequest{Key: []byte(listedPrefix), RangeEnd: []byte(listedEnd)})
	getRequest  = framed(&pb.RangeRequest{Key: []byte(smallPrefix + "00000000")})
)

// wholeList keeps a truncated list from counting as completed.
func wholeList(length int64, err error) error {
	if err == nil && length < listedKeys*valueBytes {
		return fmt.Errorf("the list has only %d bytes", length)
	}
	return err
}

// connected returns a client for each worker, and opens the connections. Otherwise, handshakes would take up much of a
// short storm. A client that the member does not accept now tries again during the storm.
func connected(newClient func() *directClient) []*directClient {
	clients := make([]*directClient, *size)
	for i := range clients {
		clients[i] = newClient()
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		forEach(len(clients), 32, func(i int) error {
			if clients[i].transport.ForceAttemptHTTP2 {
				clients[i].unary("KV/Range", getRequest)
			} else {
				clients[i].fetch("GET", "/version", formType, "")
			}
			return nil
		})
	}()
	select {
	case <-done:
	case <-time.After(15 * time.Second):
	}
	return clients
}

func listOverGRPC(clients []*directClient) worker {
	return func(i int) {
		repeat(func() error { return wholeList(clients[i].unary("KV/Range", listRequest)) })
	}
}

func lists() worker {
	return listOverGRPC(connected(func() *directClient { return newHTTP2Client(1 << 20) }))
}

// slowLists are limited by TCP. As in the library, the HTTP/2 window has room for the whole response.
func slowLists() worker {
	return listOverGRPC(connected(func() *directClient {
		client := newHTTP2Client(16 << 20)
		client.transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
			connection, err := dialAsStorm(ctx, address)
			if err != nil {
				return nil, err
			}
			return slowLink{connection}, connection.(*net.TCPConn).SetReadBuffer(128 << 10)
		}
		return client
	}))
}

func jsonLists() worker {
	body := string(must(json.Marshal(map[string][]byte{"key": []byte(listedPrefix), "range_end": []byte(listedEnd)})))
	clients := connected(newHTTP1Client)
	return func(i int) {
		repeat(func() error { return wholeList(clients[i].fetch("POST", "/v3/kv/range", "application/json", body)) })
	}
}

const formType = "application/x-www-form-urlencoded"

func v2Lists() worker {
	writer := newHTTP1Client()
	writer.transport.MaxIdleConnsPerHost = 32
	forEach(listedKeys, 32, func(i int) error {
		form := url.Values{"value": {noise(valueBytes)}}.Encode()
		return errorOf(writer.fetch("PUT", fmt.Sprintf("/v2/keys%s%08d", listedPrefix, i), formType, form))
	})
	writer.transport.CloseIdleConnections()
	clients := connected(newHTTP1Client)
	return func(i int) {
		repeat(func() error {
			return wholeList(clients[i].fetch("GET", "/v2/keys/listed?recursive=true", formType, ""))
		})
	}
}

func deleteV2Keys() {
	must(newHTTP1Client().fetch("DELETE", "/v2/keys/listed?recursive=true", formType, ""))
}

// watchers start at different revisions, about 10 MB behind, and are limited by HTTP/2 flow control.
func watchers() worker {
	first := currentRevision() + 1
	putValues(listedPrefix, listedKeys)
	onMessage := func(_ int64, content []byte) error {
		var response pb.WatchResponse
		if content == nil {
			completed.Add(1)
		} else if err := proto.Unmarshal(content, &response); err != nil {
			return err
		} else if response.Canceled {
			return status.Error(codes.Unavailable, "the watch was cancelled: "+response.CancelReason)
		}
		return nil
	}
	clients := connected(func() *directClient {
		client := newHTTP2Client(64 << 10)
		client.bytesPerSecond = slowWatcherBytesPerSecond
		return client
	})
	return func(i int) {
		create := &pb.WatchCreateRequest{Key: []byte(listedPrefix), RangeEnd: []byte(listedEnd), StartRevision: first + int64(i%200)}
		request := framed(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
		retry(func() error {
			body, writer := io.Pipe() // keeps the stream open
			defer writer.Close()
			go writer.Write(request)
			if err := clients[i].call("Watch/Watch", body, onMessage); err != nil {
				return err
			}
			return errors.New("the watch stream ended")
		})
	}
}

func largePuts() worker {
	request := framed(&pb.PutRequest{Key: []byte(stormPrefix + "large"), Value: []byte(noise(1_000_000))})
	clients := connected(func() *directClient { return newHTTP2Client(64 << 10) })
	return func(i int) {
		repeat(func() error { return errorOf(clients[i].unary("KV/Put", request)) })
	}
}

// transactions are small requests that make every member read all small keys.
func transactions() worker {
	clients := stormClients(100)
	unchanged := clientv3.Compare(clientv3.ModRevision(smallPrefix), "<", 1<<40).WithPrefix()
	return func(i int) {
		repeat(func() error {
			return errorOf(clients[i].Txn(background).If(unchanged).Then(clientv3.OpPut(stormPrefix+"summary", "v")).Commit())
		})
	}
}

func lockWaiters() worker {
	clients, leases := stormClients(20), grantLeases()
	return func(i int) {
		session := must(concurrency.NewSession(clients[i], concurrency.WithLease(leases[i])))
		mutex := concurrency.NewMutex(session, stormPrefix+"lock")
		for {
			retry(func() error { return mutex.Lock(background) })
			retry(func() error { return mutex.Unlock(background) })
			completed.Add(1)
		}
	}
}

// renewals renew every lease once a second. As in the library, the leases of one connection share a stream.
func renewals() worker {
	const sharing = 100
	clients, leases := stormClients(sharing), grantLeases()
	return func(i int) {
		if i%sharing == 0 {
			retry(func() error { return renew(clients[i], leases[i:min(i+sharing, len(leases))]) })
		}
	}
}

func renew(client *clientv3.Client, leases []clientv3.LeaseID) error {
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	for ticks := time.Tick(time.Second); ; <-ticks {
		for _, lease := range leases {
			if stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(lease)}) != nil {
				break // Recv returns the reason
			}
		}
		for range leases {
			if response, err := stream.Recv(); err != nil {
				return err
			} else if response.TTL <= 0 {
				return errors.New("a renewal did not find its lease")
			}
			completed.Add(1)
		}
	}
}

func loginUser(i int) string { return fmt.Sprintf("user-%d", i%loginUsers) }

// logins enable authentication. The administrator and the well-behaved client are identified by their certificates.
func logins() worker {
	forEach(loginUsers, 2, func(i int) error { return errorOf(admin().UserAdd(background, loginUser(i), password)) })
	for _, name := range []string{"root", "observer"} {
		must(admin().UserAddWithOptions(background, name, "", &clientv3.UserAddOptions{NoPassword: true}))
		must(admin().RoleAdd(background, name))
		must(admin().UserGrantRole(background, name, name))
	}
	must(admin().RoleGrantPermission(background, "observer", observerPrefix, clientv3.GetPrefixRangeEnd(observerPrefix),
		clientv3.PermissionType(clientv3.PermReadWrite)))
	must(admin().AuthEnable(background))
	clients := stormClients(10)
	return func(i int) {
		auth := pb.NewAuthClient(clients[i].ActiveConnection())
		repeat(func() error {
			return errorOf(auth.Authenticate(background, &pb.AuthenticateRequest{Name: loginUser(i), Password: password}))
		})
	}
}

func disableAuthentication() {
	must(admin().AuthDisable(background))
	for _, user := range must(admin().UserList(background)).Users {
		must(admin().UserDelete(background, user))
	}
	for _, role := range must(admin().RoleList(background)).Roles {
		must(admin().RoleDelete(background, role))
	}
}

// reconnects make a full TLS handshake for every get.
func reconnects() worker {
	return func(int) {
		client := newHTTP2Client(64 << 10)
		client.transport.DisableKeepAlives = true
		repeat(func() error { return errorOf(client.unary("KV/Range", getRequest)) })
	}
}

// idleConnections make one get each, and then stay open.
func idleConnections() worker {
	return func(int) {
		client := newHTTP2Client(64 << 10)
		retry(func() error { return errorOf(client.unary("KV/Range", getRequest)) })
		completed.Add(1)
	}
}

func runStorm() {
	storm, isKnown := storms[*stormName]
	if !isKnown {
		log.Fatalf("there is no storm %q", *stormName)
	}
	work := storm.prepare()
	receivedBytes.Store(0)
	fmt.Println("ready")
	must(bufio.NewReader(os.Stdin).ReadString('\n'))
	for i := range *size {
		go work(i)
	}
	progressBytes := int64(fastProgressBytes)
	if storm.readsSlowly {
		progressBytes = slowProgressBytes
	}
	hasProgressed := func() bool { return completed.Load() >= progressRequests || receivedBytes.Load() >= progressBytes }
	time.Sleep(*duration)
	for end := time.Now().Add(*extension); !hasProgressed() && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"completed": completed.Load(), "refused": refused.Load(), "failed": failed.Load(), "received_bytes": receivedBytes.Load(),
		"has_progressed": hasProgressed(), "refusals": refusals.list(), "failures": failures.list(),
	}))
}

func main() {
	log.SetFlags(0)
	debug.SetGCPercent(400) // saves CPU time, which the members need
	flag.Parse()
	command, isKnown := map[string]func(){"fill": fill, "storm": runStorm, "observe": observe, "clean": clean}[flag.Arg(0)]
	if !isKnown {
		log.Fatal("usage: storm_clients [FLAG...] fill|storm|observe|clean")
	}
	command()
}
