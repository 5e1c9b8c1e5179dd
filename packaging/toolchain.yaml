# The tools that build Kvorum, for scripts/toolchain. The libraries come from the system.
channels:
  - conda-forge
dependencies:
  - gxx=16
  - cmake=4.4
  - python=3.15
