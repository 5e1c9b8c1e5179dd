kvorum_library(compression
  SRCS dictionary.cc entry_codec.cc frame_compressor.cc sampler.cc training.cc
  USES base
  LIBS zstd
  TESTS entry_codec_test.cc frame_compressor_test.cc)

kvorum_fuzzer(compressed_entry_fuzzer SRCS entry_fuzzer.cc LIBS kvorum_compression CORPUS entry_corpus)
