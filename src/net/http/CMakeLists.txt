kvorum_library(http
  SRCS
    browser.cc connection.cc connection_limit.cc handler.cc path.cc redirect.cc request_memory.cc server.cc url.cc
    client/client.cc client/connection.cc client/exchange.cc client/http2_client.cc
    client/http2_client_connection.cc client/http2_connections.cc client/http2_output.cc client/shared_dials.cc
    http1/beast_impl.cc http1/head.cc http1/session.cc
    http2/frame_reader.cc http2/hpack_decoder.cc http2/hpack_encoder.cc http2/hpack_huffman.cc http2/known_heads.cc
    http2/rules.cc http2/sender.cc http2/session.cc http2/stream.cc
    io/byte_stream.cc io/bytes_queue.cc io/connecting.cc io/dialer.cc io/file_reads.cc io/host_lookup.cc
    io/listener.cc io/loop.cc io/output_queue.cc io/poller.cc io/proxy_tunnel.cc io/system_loop.cc
    io/tcp_address.cc
    tls/certificate.cc tls/chain.cc tls/constraints.cc tls/context.cc tls/error.cc tls/expiry.cc tls/files.cc
    tls/issuer.cc tls/names.cc tls/pem.cc tls/secret.cc tls/stream.cc tls/system_cas.cc tls/tickets.cc
  USES base admission
  LIBS Boost::headers PkgConfig::NGHTTP2 OpenSSL::SSL
  TESTS
    connection_limit_test.cc path_test.cc server_test.cc url_test.cc
    client/client_test.cc client/http2_client_test.cc client/pipeline_test.cc client/shared_dials_test.cc
    http1/session_test.cc
    http2/admission_test.cc http2/frames_test.cc http2/hpack_test.cc http2/session_test.cc
    io/byte_stream_test.cc io/host_lookup_test.cc io/output_queue_test.cc io/system_loop_test.cc
    tls/pem_test.cc tls/stream_test.cc tls/tls_test.cc
)

kvorum_fuzzer(hpack_fuzzer SRCS http2/hpack_fuzzer.cc LIBS kvorum_http CORPUS corpus/hpack)
kvorum_fuzzer(http1_fuzzer SRCS session_fuzzer.cc LIBS kvorum_http CORPUS corpus/http1)
kvorum_fuzzer(http2_fuzzer SRCS session_fuzzer.cc LIBS kvorum_http CORPUS corpus/http2)
kvorum_fuzzer(http_client_fuzzer SRCS client/client_fuzzer.cc LIBS kvorum_http CORPUS corpus/client)
kvorum_fuzzer(http2_client_fuzzer SRCS client/http2_client_fuzzer.cc LIBS kvorum_http CORPUS corpus/http2_client)
kvorum_fuzzer(tls_fuzzer SRCS tls/tls_fuzzer.cc LIBS kvorum_http CORPUS corpus/tls)
