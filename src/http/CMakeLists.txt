kvorum_library(http
  SRCS
    beast_impl.cc byte_stream.cc bytes_queue.cc client.cc client_connection.cc client_exchange.cc connecting.cc connection.cc dialer.cc handler.cc host_lookup.cc hpack_decoder.cc hpack_encoder.cc hpack_huffman.cc
    http1_head.cc http1_session.cc http2_client.cc http2_client_connection.cc http2_connections.cc http2_frame_reader.cc http2_known_heads.cc http2_output.cc http2_rules.cc http2_sender.cc http2_session.cc http2_stream.cc listener.cc loop.cc output_queue.cc path.cc poller.cc proxy_tunnel.cc redirect.cc server.cc tcp_address.cc tls_certificate.cc tls_chain.cc
    tls_constraints.cc tls_context.cc tls_error.cc tls_files.cc tls_names.cc tls_pem.cc tls_stream.cc tls_tickets.cc url.cc
  USES base
  LIBS Boost::headers PkgConfig::NGHTTP2 OpenSSL::SSL
  TESTS
    byte_stream_test.cc client_pipeline_test.cc client_test.cc host_lookup_test.cc hpack_test.cc http1_session_test.cc http2_client_test.cc http2_frames_test.cc http2_session_test.cc loop_test.cc output_queue_test.cc path_test.cc
    server_test.cc tls_pem_test.cc tls_stream_test.cc tls_test.cc url_test.cc
)

kvorum_fuzzer(hpack_fuzzer SRCS hpack_fuzzer.cc LIBS kvorum_http CORPUS corpus/hpack)
kvorum_fuzzer(http1_fuzzer SRCS session_fuzzer.cc LIBS kvorum_http CORPUS corpus/http1)
kvorum_fuzzer(http2_fuzzer SRCS session_fuzzer.cc LIBS kvorum_http CORPUS corpus/http2)
kvorum_fuzzer(http_client_fuzzer SRCS client_fuzzer.cc LIBS kvorum_http CORPUS corpus/client)
kvorum_fuzzer(http2_client_fuzzer SRCS http2_client_fuzzer.cc LIBS kvorum_http CORPUS corpus/http2_client)
kvorum_fuzzer(tls_fuzzer SRCS tls_fuzzer.cc LIBS kvorum_http CORPUS corpus/tls)
