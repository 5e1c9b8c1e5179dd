package embed

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// startFaultyProxy serves gRPC with an injected bug: RangeStream ignores the requested revision.
func startFaultyProxy(address, target string) (*http.Server, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	server := &http.Server{Protocols: &protocols, Handler: &httputil.ReverseProxy{
		Transport:      &http.Transport{Protocols: &protocols},
		FlushInterval:  -1,
		ModifyResponse: moveStatusToTrailers,
		Rewrite: func(request *httputil.ProxyRequest) {
			request.SetURL(&url.URL{Scheme: "http", Host: target})
			if request.In.URL.Path == pb.KV_RangeStream_FullMethodName {
				request.Out.Body = io.NopCloser(bytes.NewReader(withoutRevision(request.In.Body)))
			}
		},
	}}
	go server.Serve(listener)
	return server, nil
}

// moveStatusToTrailers rewrites a response that consists of headers alone. The proxy may flush headers before
// the stream ends, and a gRPC client then looks for the status only in the trailers.
func moveStatusToTrailers(response *http.Response) error {
	if response.Header.Get("Grpc-Status") == "" {
		return nil
	}
	response.Trailer = http.Header{}
	for _, name := range []string{"Grpc-Status", "Grpc-Message"} {
		response.Trailer[name] = response.Header[name]
		response.Header.Del(name)
	}
	return nil
}

// withoutRevision rewrites the gRPC frame of a range request.
func withoutRevision(body io.Reader) []byte {
	const prefixBytes = 5
	var request pb.RangeRequest
	frame, err := io.ReadAll(body)
	if err != nil || len(frame) < prefixBytes || proto.Unmarshal(frame[prefixBytes:], &request) != nil {
		return frame
	}
	request.Revision = 0
	message, _ := proto.Marshal(&request)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
}
