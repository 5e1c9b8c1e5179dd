kvorum_library(raft
  SRCS
    codec.cc config.cc errors.cc membership.cc message_check.cc progress.cc quorum.cc raft.cc raft_election.cc
    raft_follower.cc raft_leader.cc raft_log.cc raft_membership.cc raw_node.cc read_index.cc storage.cc types.cc
    unstable_log.cc
  USES base
  TESTS
    codec_test.cc message_check_test.cc progress_test.cc quorum_test.cc raft_paper_test.cc raft_safety_test.cc raw_node_test.cc
    storage_test.cc unstable_log_test.cc
    testing/safety_checker.cc testing/simulated_group.cc testing/test_member.cc
  TEST_LIBS kvorum_log_proto)

kvorum_fuzzer(raft_codec_fuzzer SRCS codec_fuzzer.cc LIBS kvorum_raft CORPUS fuzz_corpus)
