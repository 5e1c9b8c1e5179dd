# The load generator; scripts/bench drives it against Kvorum and etcd, alternating.
kvorum_program(kvorum-bench
  SRCS corpus.cc kubernetes_load.cc load.cc main.cc nothing_server.cc options.cc replicate.cc requests.cc sockets.cc
    waiter_bench.cc watch_bench.cc
  LIBS kvorum_base kvorum_http kvorum_grpc)

# The client library; bench/clients.py compares it with etcd's.
kvorum_program(client_gets SRCS client_gets.cc LIBS kvorum_public_client)
# For bench/recipes.py.
kvorum_program(client_mirror SRCS client_mirror.cc LIBS kvorum_public_client)

if(KVORUM_TESTS)
  kvorum_add_test(bench.report PART checks COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/report_test.py)
  # Alone: their load would starve the others, and they cannot keep them from taking their ports.
  set(alone ALONE TIMEOUT 300 ENVIRONMENT KVORUM_BIN=${PROJECT_BINARY_DIR}/bin)
  kvorum_add_test(bench.training PART features ${alone}
    COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/training.py $<TARGET_FILE:kvorum> --scale=0.02)
  kvorum_add_test(bench.kubernetes_load ${alone} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes_load_test.py)
  kvorum_add_test(bench.kubernetes_work ${alone} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes_work_test.py)
  kvorum_add_test(bench.matrix_work ${alone} COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/matrix_work_test.py)
endif()
