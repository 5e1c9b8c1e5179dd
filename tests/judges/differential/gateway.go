package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"google.golang.org/genproto/googleapis/api/annotations"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// gatewayPath takes the path from etcd's .proto file.
func gatewayPath(method string) string {
	descriptor, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	must(err)
	return proto.GetExtension(descriptor.Options(), annotations.E_Http).(*annotations.HttpRule).GetPost()
}

// canonical removes white space and sorts the fields. Text that is not JSON stays as it is.
func canonical(text []byte) string {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&value) == nil {
		text, _ = json.Marshal(value)
	}
	return string(text)
}

// post returns the body of a successful response. The text of an error has all that must be equal on both members.
func (m *member) post(ctx context.Context, format *protojson.MarshalOptions, method string, request proto.Message) (io.ReadCloser, error) {
	body, err := format.Marshal(request)
	must(err)
	scheme := "http://"
	if m.tls != nil {
		scheme = "https://"
	}
	call, err := http.NewRequestWithContext(ctx, http.MethodPost, scheme+m.address+gatewayPath(method), bytes.NewReader(body))
	must(err)
	headers, _ := metadata.FromOutgoingContext(ctx)
	for name, values := range headers {
		if name != "authorization" {
			name = "Grpc-Metadata-" + name
		}
		call.Header.Set(name, values[0])
	}
	response, err := m.http.Do(call)
	if err != nil {
		return nil, err
	}
	contentType := response.Header.Get("Content-Type")
	if response.StatusCode == http.StatusOK && contentType == "application/json" {
		return response.Body, nil
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("HTTP %d, %s, WWW-Authenticate %q: %s", response.StatusCode, contentType, response.Header.Get("WWW-Authenticate"), canonical(body))
}

// decode accepts only one spelling of each message, so equal messages imply equal JSON. etcd passes the same check.
func decode(text []byte, response proto.Message) error {
	if err := protojson.Unmarshal(text, response); err != nil {
		return err
	}
	expected, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(response)
	must(err)
	if got, want := canonical(text), canonical(expected); got != want {
		return fmt.Errorf("the JSON is %.1000s, not %.1000s", got, want)
	}
	return nil
}

func (m *member) invokeJSON(ctx context.Context, format *protojson.MarshalOptions, method string, request, response proto.Message) error {
	body, err := m.post(ctx, format, method, request)
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return decode(text, response)
}

// openJSON starts a stream, which ends with `ctx`.
func (m *member) openJSON(ctx context.Context, format *protojson.MarshalOptions, method string, request proto.Message) (receiver, error) {
	body, err := m.post(ctx, format, method, request)
	if err != nil {
		return nil, err
	}
	lines := bufio.NewReader(body)
	return func(response proto.Message) error {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return err
		}
		var fields map[string]json.RawMessage
		if json.Unmarshal(line, &fields) != nil || len(fields) != 1 || fields["result"] == nil {
			return fmt.Errorf("the line %s", canonical(line))
		}
		return decode(fields["result"], response)
	}, nil
}
