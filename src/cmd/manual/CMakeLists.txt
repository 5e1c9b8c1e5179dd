kvorum_program(kvorum_manual
  SRCS main.cc man_page.cc pages.cc
  LIBS kvorum_config kvorum_cmd_kvorumctl kvorum_cmd_kvorumutl UNSANITIZED)
