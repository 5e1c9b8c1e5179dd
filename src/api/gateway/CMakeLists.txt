kvorum_library(api_gateway
  SRCS
    gateway.cc
    json_decoder.cc
    json_printer.cc
    json_response.cc
    routes.cc
    transcoder.cc
    websocket.cc
  USES base api_methods admission http grpc
  LIBS kvorum_proto Boost::json OpenSSL::Crypto wslay
  TESTS
    gateway_test.cc
    json_decoder_test.cc
    json_printer_test.cc
    transcoder_test.cc)

kvorum_fuzzer(api_gateway_json_fuzzer SRCS json_fuzzer.cc LIBS kvorum_api_gateway CORPUS json_corpus)
