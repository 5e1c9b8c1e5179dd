package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math"
	"net/http"
	"os"
	"path"
	"path/filepath"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

const leaderIDField = 5 // of ResponseHeader, from etcd 3.8 on

type member struct {
	side     int
	address  string
	tls      *tls.Config // nil without TLS
	conn     *grpc.ClientConn
	http     *http.Client
	header   *pb.ResponseHeader // has the member's IDs
	isLeader bool
}

func loadCertificates(folder string) *tls.Config {
	pair, err := tls.LoadX509KeyPair(filepath.Join(folder, "client.pem"), filepath.Join(folder, "client.key"))
	must(err)
	ca, err := os.ReadFile(filepath.Join(folder, "ca.pem"))
	must(err)
	config := &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	return config
}

// connect does not use etcd's client library, because the library rewrites some options and retries calls.
func connect(side int, address, certificates string) *member {
	m := &member{side: side, address: address}
	if certificates != "" {
		m.tls = loadCertificates(certificates)
	}
	m.conn = m.dial()
	m.http = &http.Client{Transport: &http.Transport{TLSClientConfig: m.tls}}
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	response, err := pb.NewMaintenanceClient(m.conn).Status(ctx, &pb.StatusRequest{})
	must(err)
	m.header, m.isLeader = response.Header, response.Leader == response.Header.MemberId
	return m
}

func (m *member) dial(options ...grpc.DialOption) *grpc.ClientConn {
	security := insecure.NewCredentials()
	if m.tls != nil {
		security = credentials.NewTLS(m.tls)
	}
	conn, err := grpc.NewClient("passthrough:///"+m.address, append(options, grpc.WithTransportCredentials(security), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))...)
	must(err)
	return conn
}

// receiver reads the next response of a stream.
type receiver func(proto.Message) error

func openGRPC(ctx context.Context, conn *grpc.ClientConn, method string, request proto.Message) (grpc.ClientStream, error) {
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
	if err == nil {
		err = stream.SendMsg(request)
	}
	if err == io.EOF {
		err = nil // RecvMsg reports the error
	}
	return stream, err
}

// open starts a stream with a single request.
func (r *run) open(ctx context.Context, m *member, method string, request proto.Message) (receiver, error) {
	if r.origin.json != nil {
		return m.openJSON(ctx, r.origin.json, method, request)
	}
	stream, err := openGRPC(ctx, m.conn, method, request)
	return func(response proto.Message) error { return stream.RecvMsg(response) }, err
}

// both calls the two members at the same time, and compares their errors. The result is true if both calls succeeded.
func both[T any](r *run, method string, request proto.Message, call func(context.Context, *member) (T, error)) ([2]T, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	var responses [2]T
	var errs [2]error
	done := make(chan struct{})
	go func() {
		responses[etcd], errs[etcd] = call(r.origin.context(ctx, etcd), r.members[etcd])
		close(done)
	}()
	responses[kvorum], errs[kvorum] = call(r.origin.context(ctx, kvorum), r.members[kvorum])
	<-done
	name := path.Base(method)
	r.counts[name]++
	if r.origin.json != nil {
		r.counts["calls through the gateway"]++
	}
	if !sameError(errs[kvorum], errs[etcd]) {
		r.differ(request, "%s: Kvorum: %v; etcd: %v", name, errs[kvorum], errs[etcd])
	} else if errs[etcd] != nil && r.origin.json == nil {
		r.counts["same error: "+status.Convert(errs[etcd]).Message()]++
	} else if errs[etcd] == nil && r.isAuthEnabled && r.origin.name != rootName {
		r.counts["successful calls by other users than root"]++
	}
	return responses, errs[kvorum] == nil && errs[etcd] == nil
}

func sameError(a, b error) bool {
	return status.Code(a) == status.Code(b) && status.Convert(a).Message() == status.Convert(b).Message()
}

type response interface {
	proto.Message
	GetHeader() *pb.ResponseHeader
}

type responseOf[T any] interface {
	*T
	response
}

// anonymise replaces the members' own IDs and terms in the headers with 1.
func anonymise[P response](r *run, responses [2]P) {
	for side, m := range r.members {
		header := responses[side].GetHeader()
		if header == nil {
			continue
		}
		if header.ClusterId == m.header.ClusterId && header.MemberId == m.header.MemberId {
			header.ClusterId, header.MemberId = 1, 1
		}
		header.RaftTerm = min(header.RaftTerm, 1)
		unknown := header.ProtoReflect().GetUnknown()
		if number, _, size := protowire.ConsumeField(unknown); number == leaderIDField {
			r.accept(rowHeaders)
			header.ProtoReflect().SetUnknown(unknown[size:])
		}
	}
	r.revision = max(r.revision, responses[etcd].GetHeader().GetRevision())
}

// unary returns the anonymised responses. The result is true if both calls succeeded.
func unary[T any, P responseOf[T]](r *run, method string, request proto.Message) ([2]P, bool) {
	responses, ok := both(r, method, request, func(ctx context.Context, m *member) (P, error) {
		response := P(new(T))
		return response, r.invoke(ctx, m, method, request, response)
	})
	if ok {
		anonymise(r, responses)
	}
	return responses, ok
}

func (r *run) invoke(ctx context.Context, m *member, method string, request, response proto.Message) error {
	if r.origin.json != nil {
		return m.invokeJSON(ctx, r.origin.json, method, request, response)
	}
	return m.conn.Invoke(ctx, method, request, response)
}

func expectEqual[P proto.Message](r *run, method string, request proto.Message, responses [2]P) {
	if problem := firstDifference(responses[:1], responses[1:]); problem != "" {
		r.differ(request, "%s: %s", path.Base(method), problem)
	}
}

// exact sends a request whose responses must be equal. The result is etcd's response, or nil after an error.
func exact[T any, P responseOf[T]](r *run, method string, request proto.Message) P {
	responses, ok := unary[T, P](r, method, request)
	if !ok {
		return nil
	}
	expectEqual(r, method, request, responses)
	return responses[etcd]
}

// nextResponses compares the next response of two streams. The result is etcd's response, or nil after an error.
func nextResponses[T any, P responseOf[T]](r *run, method string, request proto.Message, stream func(*member) (receiver, error)) P {
	responses, ok := both(r, method, request, func(_ context.Context, m *member) (P, error) {
		response := P(new(T))
		receive, err := stream(m)
		if err == nil {
			err = receive(response)
		}
		return response, err
	})
	if !ok {
		return nil
	}
	anonymise(r, responses)
	expectEqual(r, method, request, responses)
	return responses[etcd]
}

// shortStreams returns a function for nextResponses, which opens each member's stream at its first use.
func (r *run) shortStreams(method string, request proto.Message) (func(*member) (receiver, error), context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	var receivers [2]receiver
	return func(m *member) (receiver, error) {
		var err error
		if receivers[m.side] == nil {
			receivers[m.side], err = r.open(r.origin.context(ctx, m.side), m, method, request)
		}
		return receivers[m.side], err
	}, cancel
}
