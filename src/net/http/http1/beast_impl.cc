// Compiles the only part of Beast's and Asio's sources that Kvorum uses: the HTTP/1 parser. Compiling all of
// those sources would take a fifth as long as src/net/http.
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
