kvorum_library(peer
  SRCS
    calls.cc
    calls_format.cc
    calls_handler.cc
    compressed_entries.cc
    greetings.cc
    hub.cc
    identity.cc
    message_codec.cc
    message_stats.cc
    msgapp_codec.cc
    peer.cc
    peer_handler.cc
    peer_metrics.cc
    pipeline.cc
    prober.cc refusal.cc
    snapshot_file.cc
    snapshot_receiver.cc
    snapshot_sender.cc
    stop_turn.cc
    stream_codec.cc
    stream_reader.cc
    stream_writer.cc
    transport.cc
    transport_core.cc
    transport_handler.cc
  USES base compression raft backend bbolt snap http cluster lease mvcc member
  LIBS kvorum_proto Boost::json
  TESTS
    calls_test.cc
    message_stats_test.cc
    snapshot_test.cc
    stream_codec_test.cc
    transport_test.cc)

kvorum_fuzzer(peer_calls_fuzzer SRCS calls_fuzzer.cc LIBS kvorum_peer CORPUS calls_corpus)
kvorum_fuzzer(peer_stream_fuzzer SRCS stream_codec_fuzzer.cc LIBS kvorum_peer CORPUS stream_corpus)
