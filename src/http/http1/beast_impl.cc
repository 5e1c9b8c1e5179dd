// The one place where what we use of Beast's and Asio's sources is compiled: the parser of HTTP/1. All of
// them would take as long as a fifth of src/http.
#define BOOST_BEAST_SOURCE  // instantiates the parser
#include "boost/beast/core/impl/error.ipp"
#include "boost/beast/core/impl/string.ipp"
#include "boost/beast/http/detail/basic_parser.ipp"
#include "boost/beast/http/detail/rfc7230.ipp"
#include "boost/beast/http/impl/basic_parser.ipp"
#include "boost/beast/http/impl/error.ipp"
#include "boost/beast/http/impl/field.ipp"
#include "boost/beast/http/impl/rfc7230.ipp"
#include "boost/beast/http/impl/status.ipp"
#include "boost/beast/http/impl/verb.ipp"
