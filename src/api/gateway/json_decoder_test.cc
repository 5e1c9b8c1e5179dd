#include "api/gateway/json_decoder.h"

#include "api/gateway/transcoder.h"
#include "gtest/gtest.h"
#include "proto/rpc.pb.h"

namespace kvorum::api_gateway {
namespace {

using Type = const google::protobuf::Descriptor* (*)();

/// A request body and the expected result.
struct Row {
  Type type;
  std::string_view body;
  std::string_view message;  ///< in protobuf text format, or '!' and the error
};

constexpr Type kRange = &etcdserverpb::RangeRequest::descriptor;
constexpr Type kLease = &etcdserverpb::LeaseGrantRequest::descriptor;
constexpr Type kTxn = &etcdserverpb::TxnRequest::descriptor;
constexpr Type kUser = &etcdserverpb::AuthUserAddRequest::descriptor;
constexpr Type kWatch = &etcdserverpb::WatchRequest::descriptor;
constexpr Type kMember = &etcdserverpb::MemberAddRequest::descriptor;
constexpr Type kAlarm = &etcdserverpb::AlarmRequest::descriptor;

// Made with the packages that etcd 3.7.3 is built from: encoding/json, and protojson 1.36 with
// DiscardUnknown.
// clang-format off
const Row kRows[] = {
    {kRange, "", ""},
    {kRange, " \r\n\t", ""},
    {kRange, "{}", ""},
    {kRange, "null", "!proto: syntax error (line 1:1): unexpected token null"},
    {kRange, "[]", "!proto: syntax error (line 1:1): unexpected token ["},
    {kRange, "1", "!proto: syntax error (line 1:1): unexpected token 1"},
    {kRange, R"("a")", R"(!proto: syntax error (line 1:1): unexpected token "a")"},
    {kRange, "true", "!proto: syntax error (line 1:1): unexpected token true"},
    {kRange, "{", "!unexpected EOF"},
    {kRange, "{}x", ""},
    {kRange, R"({} {"key":"YQ=="})", ""},
    {kRange, "x", "!invalid character 'x' looking for beginning of value"},
    {kRange, "\357\273\277{}", "!invalid character 'ï' looking for beginning of value"},
    {kRange, R"({"key":"YQ=="})", R"(key: "a")"},
    {kRange, R"({"key":"YQ"})", R"(key: "a")"},
    {kRange, R"({"key":"YR=="})", R"(key: "a")"},
    {kRange, R"({"key":"YR"})", R"(key: "a")"},
    {kRange, R"({"key":"YQ="})", R"(!proto: (line 1:8): invalid value for bytes field key: "YQ=")"},
    {kRange, R"({"key":"YQ==="})", R"(!proto: (line 1:8): invalid value for bytes field key: "YQ===")"},
    {kRange, R"({"key":"Y"})", R"(!proto: (line 1:8): invalid value for bytes field key: "Y")"},
    {kRange, R"({"key":""})", ""},
    {kRange, R"({"key":"+/+/"})", R"(key: "\373\377\277")"},
    {kRange, R"({"key":"-_-_"})", R"(key: "\373\377\277")"},
    {kRange, R"({"key":"-/-/"})", R"(!proto: (line 1:8): invalid value for bytes field key: "-/-/")"},
    {kRange, R"({"key":"+_8="})", R"(!proto: (line 1:8): invalid value for bytes field key: "+_8=")"},
    {kRange, R"({"key":"_w"})", R"(key: "\377")"},
    {kRange, R"({"key":"_w=="})", R"(key: "\377")"},
    {kRange, R"({"key":"Zm9v\nYmFy"})", R"(key: "foobar")"},
    {kRange, R"({"key":"Zm9v\r\nYmFy"})", R"(key: "foobar")"},
    {kRange, R"({"key":"Zm9vYmFy\n"})", R"(key: "foobar")"},
    {kRange, R"({"key":"Zm8=\n"})", R"(!proto: (line 1:8): invalid value for bytes field key: "Zm8=\n")"},
    {kRange, R"({"key":"Zm8\n=\n\n\n"})", R"(key: "fo")"},
    {kRange, R"({"key":"Zm8=\n\n\n\n"})", R"(key: "fo")"},
    {kRange, R"({"key":"Zg\n==\n\n\n"})", R"(key: "f")"},
    {kRange, R"({"key":"Zg=\n=\n\n\n"})", R"(key: "f")"},
    {kRange, R"({"key":"Zm9v YmFy"})", R"(!proto: (line 1:8): invalid value for bytes field key: "Zm9v YmFy")"},
    {kRange, R"({"key":" YQ=="})", R"(!proto: (line 1:8): invalid value for bytes field key: " YQ==")"},
    {kRange, R"({"key":"YQ==YQ=="})", R"(!proto: (line 1:8): invalid value for bytes field key: "YQ==YQ==")"},
    {kRange, R"({"key":"Zm8=Zg=="})", R"(!proto: (line 1:8): invalid value for bytes field key: "Zm8=Zg==")"},
    {kRange, R"({"key":"\n\r"})", ""},
    {kRange, R"({"key":"===="})", R"(!proto: (line 1:8): invalid value for bytes field key: "====")"},
    {kRange, R"({"key":"Zm9v\n"})", R"(key: "foo")"},
    {kRange, R"({"key":"\u0059\u0051=="})", R"(key: "a")"},
    {kRange, R"({"key":"Y\/8="})", R"(key: "c\377")"},
    {kRange, R"({"key":1})", "!proto: (line 1:8): invalid value for bytes field key: 1"},
    {kRange, R"({"key":null})", ""},
    {kRange, R"({"key":[89]})", "!proto: (line 1:8): invalid value for bytes field key: ["},
    {kRange, R"({"key":true})", "!proto: (line 1:8): invalid value for bytes field key: true"},
    {kRange, R"({"key":{}})", "!proto: (line 1:8): invalid value for bytes field key: {"},
    {kRange, R"({"range_end":"YQ=="})", R"(range_end: "a")"},
    {kRange, R"({"rangeEnd":"YQ=="})", R"(range_end: "a")"},
    {kRange, R"({"RangeEnd":"YQ=="})", ""},
    {kRange, R"({"Key":"YQ=="})", ""},
    {kRange, R"({"KEY":"YQ=="})", ""},
    {kRange, R"({"range_end":"YQ==","rangeEnd":"Yg=="})", R"(!proto: (line 1:21): duplicate field "rangeEnd")"},
    {kRange, R"({"key":"YQ==","key":"Yg=="})", R"(!proto: (line 1:15): duplicate field "key")"},
    {kRange, R"({"key":null,"key":"Yg=="})", R"(!proto: (line 1:13): duplicate field "key")"},
    {kRange, R"({"nope":1,"nope":2})", ""},
    {kRange, R"({"nope":{"a":[1,{"b":null}]},"key":"YQ=="})", R"(key: "a")"},
    {kRange, R"({"nope":{"a":1,"a":2},"key":"YQ=="})", R"(key: "a")"},
    {kRange, R"({"[a.b]":1})", ""},
    {kRange, R"({"":1})", ""},
    {kRange, R"({"k\u0065y":"YQ=="})", R"(key: "a")"},
    {kRange, R"({"limit":5})", "limit: 5"},
    {kRange, R"({"limit":"5"})", "limit: 5"},
    {kRange, R"({"limit":5.0})", "limit: 5"},
    {kRange, R"({"limit":"5.0"})", "limit: 5"},
    {kRange, R"({"limit":5e0})", "limit: 5"},
    {kRange, R"({"limit":5e2})", "limit: 500"},
    {kRange, R"({"limit":"5e2"})", "limit: 500"},
    {kRange, R"({"limit":0.5e1})", "limit: 5"},
    {kRange, R"({"limit":50e-1})", "limit: 5"},
    {kRange, R"({"limit":55e-1})", "!proto: (line 1:10): invalid value for int64 field limit: 55e-1"},
    {kRange, R"({"limit":5.5})", "!proto: (line 1:10): invalid value for int64 field limit: 5.5"},
    {kRange, R"({"limit":-5})", "limit: -5"},
    {kRange, R"({"limit":-0})", ""},
    {kRange, R"({"limit":"-0"})", ""},
    {kRange, R"({"limit":-0.0})", ""},
    {kRange, R"({"limit":05})", "!invalid character '5' after object key:value pair"},
    {kRange, R"({"limit":"05"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "05")"},
    {kRange, R"({"limit":+5})", "!invalid character '+' looking for beginning of value"},
    {kRange, R"({"limit":"+5"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "+5")"},
    {kRange, R"({"limit":" 5"})", R"(!proto: (line 1:10): invalid value for int64 field limit: " 5")"},
    {kRange, R"({"limit":"5 "})", R"(!proto: (line 1:10): invalid value for int64 field limit: "5 ")"},
    {kRange, R"({"limit":""})", R"(!proto: (line 1:10): invalid value for int64 field limit: "")"},
    {kRange, R"({"limit":"a"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "a")"},
    {kRange, R"({"limit":0x5})", "!invalid character 'x' after object key:value pair"},
    {kRange, R"({"limit":"0x5"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "0x5")"},
    {kRange, R"({"limit":true})", "!proto: (line 1:10): invalid value for int64 field limit: true"},
    {kRange, R"({"limit":"true"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "true")"},
    {kRange, R"({"limit":null})", ""},
    {kRange, R"({"limit":"null"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "null")"},
    {kRange, R"({"limit":"5,"})", "limit: 5"},
    {kRange, R"({"limit":"5 6"})", "limit: 5"},
    {kRange, R"({"limit":"5}"})", "limit: 5"},
    {kRange, R"({"limit":"[5]"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "[5]")"},
    {kRange, R"({"limit":9223372036854775807})", "limit: 9223372036854775807"},
    {kRange, R"({"limit":9223372036854775808})", "!proto: (line 1:10): invalid value for int64 field limit: 9223372036854775808"},
    {kRange, R"({"limit":"9223372036854775807"})", "limit: 9223372036854775807"},
    {kRange, R"({"limit":-9223372036854775808})", "limit: -9223372036854775808"},
    {kRange, R"({"limit":-9223372036854775809})", "!proto: (line 1:10): invalid value for int64 field limit: -9223372036854775809"},
    {kRange, R"({"limit":9.223372036854775807e18})", "limit: 9223372036854775807"},
    {kRange, R"({"limit":1e18})", "limit: 1000000000000000000"},
    {kRange, R"({"limit":1e19})", "!proto: (line 1:10): invalid value for int64 field limit: 1e19"},
    {kRange, R"({"limit":1e20})", "!proto: (line 1:10): invalid value for int64 field limit: 1e20"},
    {kRange, R"({"limit":1e400})", "!proto: (line 1:10): invalid value for int64 field limit: 1e400"},
    {kRange, R"({"limit":0e400})", ""},
    {kRange, R"({"limit":0e99999999999})", ""},
    {kRange, R"({"limit":1e-400})", "!proto: (line 1:10): invalid value for int64 field limit: 1e-400"},
    {kRange, R"({"limit":0e-400})", ""},
    {kRange, R"({"limit":10e99999999999})", "!proto: (line 1:10): invalid value for int64 field limit: 10e99999999999"},
    {kRange, R"({"limit":1E2})", "limit: 100"},
    {kRange, R"({"limit":1e+2})", "limit: 100"},
    {kRange, R"({"limit":1.e2})", "!invalid character 'e' after decimal point in numeric literal"},
    {kRange, R"({"limit":.5})", "!invalid character '.' looking for beginning of value"},
    {kRange, R"({"limit":1e})", "!invalid character '}' in exponent of numeric literal"},
    {kRange, R"({"limit":"1e"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "1e")"},
    {kRange, R"({"limit":"1e+"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "1e+")"},
    {kRange, R"({"limit":1.50e1})", "limit: 15"},
    {kRange, R"({"limit":100e-2})", "limit: 1"},
    {kRange, R"({"limit":0.00})", ""},
    {kRange, R"({"limit":"0.00"})", ""},
    {kRange, R"({"limit":0.10e1})", "limit: 1"},
    {kRange, R"({"limit":0.001e3})", "limit: 1"},
    {kRange, R"({"limit":00})", "!invalid character '0' after object key:value pair"},
    {kRange, R"({"limit":"1."})", R"(!proto: (line 1:10): invalid value for int64 field limit: "1.")"},
    {kRange, R"({"limit":"1.5e1"})", "limit: 15"},
    {kRange, R"({"limit":NaN})", "!invalid character 'N' looking for beginning of value"},
    {kRange, R"({"limit":"NaN"})", R"(!proto: (line 1:10): invalid value for int64 field limit: "NaN")"},
    {kRange, R"({"sort_order":"ASCEND"})", "sort_order: ASCEND"},
    {kRange, R"({"sort_order":"ascend"})", ""},
    {kRange, R"({"sort_order":1})", "sort_order: ASCEND"},
    {kRange, R"({"sort_order":"1"})", ""},
    {kRange, R"({"sort_order":7})", "sort_order: 7"},
    {kRange, R"({"sort_order":"NOPE"})", ""},
    {kRange, R"({"sort_order":1.0})", "sort_order: ASCEND"},
    {kRange, R"({"sort_order":1.5})", "!proto: (line 1:15): invalid value for enum field sortOrder: 1.5"},
    {kRange, R"({"sort_order":4294967296})", "!proto: (line 1:15): invalid value for enum field sortOrder: 4294967296"},
    {kRange, R"({"sort_order":-1})", "sort_order: -1"},
    {kRange, R"({"sort_order":null})", ""},
    {kRange, R"({"sort_order":true})", "!proto: (line 1:15): invalid value for enum field sortOrder: true"},
    {kRange, R"({"sort_order":""})", ""},
    {kRange, R"({"serializable":true})", "serializable: true"},
    {kRange, R"({"serializable":"true"})", R"(!proto: (line 1:17): invalid value for bool field serializable: "true")"},
    {kRange, R"({"serializable":1})", "!proto: (line 1:17): invalid value for bool field serializable: 1"},
    {kRange, R"({"serializable":false})", ""},
    {kRange, R"({"serializable":null})", ""},
    {kRange, R"({"serializable":True})", "!invalid character 'T' looking for beginning of value"},
    {kRange, R"({"serializable":truex})", "!invalid character 'x' after object key:value pair"},
    {kRange, R"({"serializable":tru})", "!invalid character '}' in literal true (expecting 'e')"},
    {kLease, R"({"ID":5,"TTL":6})", "TTL: 6 ID: 5"},
    {kLease, R"({"id":5,"ttl":6})", ""},
    {kLease, R"({"ID":"5","TTL":"6"})", "TTL: 6 ID: 5"},
    {kLease, R"({"Id":5})", ""},
    {kUser, R"({"name":"a","password":"b"})", R"(name: "a" password: "b")"},
    {kUser, R"({"name":5})", "!proto: (line 1:9): invalid value for string field name: 5"},
    {kUser, R"({"name":null})", ""},
    {kUser, R"({"options":{"no_password":true}})", "options { no_password: true }"},
    {kUser, R"({"options":{"noPassword":true}})", "options { no_password: true }"},
    {kUser, R"({"options":null})", ""},
    {kUser, R"({"options":[]})", "!proto: syntax error (line 1:12): unexpected token ["},
    {kUser, R"({"options":{}})", "options { }"},
    {kUser, R"({"hashedPassword":"x"})", R"(hashedPassword: "x")"},
    {kUser, R"({"name":"\ud83d\ude00"})", R"(name: "\360\237\230\200")"},
    {kUser, R"({"name":"\ud83d"})", "!proto: unexpected EOF"},
    {kUser, R"({"name":"\ude00a"})", "!proto: unexpected EOF"},
    {kUser, R"({"name":"\ud83dabcdefgh"})", R"(!proto: syntax error (line 1:9): invalid escape code "abcdef" in string)"},
    {kUser, R"({"name":"\ud83d\u0041"})", R"(!proto: syntax error (line 1:9): invalid escape code "\\u0041" in string)"},
    {kUser, R"({"name":"\u00e9"})", R"(name: "\303\251")"},
    {kUser, R"({"name":"é"})", R"(name: "\303\251")"},
    {kUser, "{\"name\":\"\351\"}", "!proto: syntax error (line 1:9): invalid UTF-8 in string"},
    {kUser, "{\"nope\":\"\351\"}", "!proto: syntax error (line 1:9): invalid UTF-8 in string"},
    {kUser, "{\"\351\":\"a\"}", "!proto: syntax error (line 1:2): invalid UTF-8 in string"},
    {kUser, "{\"name\":\"\355\240\200\"}", "!proto: syntax error (line 1:9): invalid UTF-8 in string"},
    {kUser, "{\"name\":\"\364\220\200\200\"}", "!proto: syntax error (line 1:9): invalid UTF-8 in string"},
    {kUser, "{\"name\":\"\300\200\"}", "!proto: syntax error (line 1:9): invalid UTF-8 in string"},
    {kUser, {"{\"name\":\"a\000\"}", 13}, R"(!invalid character '\x00' in string literal)"},
    {kUser, "{\"name\":\"a\tb\"}", R"(!invalid character '\t' in string literal)"},
    {kUser, "{\"name\":\"a\nb\"}", R"(!invalid character '\n' in string literal)"},
    {kUser, R"({"name":"\x41"})", "!invalid character 'x' in string escape code"},
    {kUser, R"({"name":"\u12"})", R"(!invalid character '"' in \u hexadecimal character escape)"},
    {kUser, R"({"name":"\u12G4"})", R"(!invalid character 'G' in \u hexadecimal character escape)"},
    {kUser, R"({"name":"\u+123"})", R"(!invalid character '+' in \u hexadecimal character escape)"},
    {kUser, R"({"name":"\u0000"})", R"(name: "\000")"},
    {kUser, R"({"name":"\b\f\n\r\t\"\\\/"})", R"(name: "\010\014\n\r\t\"\\/")"},
    {kUser, "{\"name\":\"\177\"}", R"(name: "\177")"},
    {kUser, "{'name':'a'}", R"(!invalid character '\'' looking for beginning of object key string)"},
    {kUser, R"({name:"a"})", "!invalid character 'n' looking for beginning of object key string"},
    {kUser, R"({"name":"a",})", "!invalid character '}' looking for beginning of object key string"},
    {kUser, R"({"name":"a" "password":"b"})", R"(!invalid character '"' after object key:value pair)"},
    {kUser, R"({"name" "a"})", R"(!invalid character '"' after object key)"},
    {kUser, R"({"name":})", "!invalid character '}' looking for beginning of value"},
    {kUser, R"({,"name":"a"})", "!invalid character ',' looking for beginning of object key string"},
    {kUser, R"({"name":"a")", "!unexpected EOF"},
    {kUser, R"({"name":"a)", "!unexpected EOF"},
    {kUser, R"({"name")", "!unexpected EOF"},
    {kUser, R"({"name":"a"}})", R"(name: "a")"},
    {kUser, R"({"name":"a"])", "!invalid character ']' after object key:value pair"},
    {kUser, R"(/*a*/{"name":"a"})", "!invalid character '/' looking for beginning of value"},
    {kUser, R"({"name":"a"}//)", R"(name: "a")"},
    {kUser, "{\"name\"\n:\n\"a\"\n}", R"(name: "a")"},
    {kUser, "{\n  \"name\": 5\n}", "!proto: (line 2:11): invalid value for string field name: 5"},
    {kUser, "\n\n{\"\303\251\":1, \"name\": 5}", "!proto: (line 1:17): invalid value for string field name: 5"},
    {kUser, R"({"name":"a\)", "!unexpected EOF"},
    {kUser, "{\"name\":\"a\"\013}", R"(!invalid character '\v' after object key:value pair)"},
    {kUser, "{\"name\":\"a\"\302\240}", "!invalid character 'Â' after object key:value pair"},
    {kMember, R"({"peerURLs":["http://a:1","http://b:2"]})", R"(peerURLs: "http://a:1" peerURLs: "http://b:2")"},
    {kMember, R"({"peer_urls":["a"]})", ""},
    {kMember, R"({"peerURLs":"a"})", R"(!proto: syntax error (line 1:13): unexpected token "a")"},
    {kMember, R"({"peerURLs":[null]})", "!proto: (line 1:14): invalid value for string field peerURLs: null"},
    {kMember, R"({"peerURLs":["a",]})", "!invalid character ']' looking for beginning of value"},
    {kMember, R"({"peerURLs":[]})", ""},
    {kMember, R"({"peerURLs":null})", ""},
    {kMember, R"({"peerURLs":[1]})", "!proto: (line 1:14): invalid value for string field peerURLs: 1"},
    {kMember, R"({"peerURLs":["a",["b"]]})", "!proto: (line 1:18): invalid value for string field peerURLs: ["},
    {kMember, R"({"peerURLs":{}})", "!proto: syntax error (line 1:13): unexpected token {"},
    {kMember, R"({"isLearner":true})", "isLearner: true"},
    {kMember, R"({"peerURLs":["a" "b"]})", R"(!invalid character '"' after array element)"},
    {kMember, R"({"peerURLs":[,"b"]})", "!invalid character ',' looking for beginning of value"},
    {kMember, R"({"peerURLs":["a"})", "!invalid character '}' after array element"},
    {kMember, R"({"peerURLs":["a"},"x":])", "!invalid character '}' after array element"},
    {kAlarm, R"({"memberID":"18446744073709551615","action":"GET","alarm":"NOSPACE"})", "memberID: 18446744073709551615 alarm: NOSPACE"},
    {kAlarm, R"({"memberID":18446744073709551616})", "!proto: (line 1:13): invalid value for uint64 field memberID: 18446744073709551616"},
    {kAlarm, R"({"memberID":-1})", "!proto: (line 1:13): invalid value for uint64 field memberID: -1"},
    {kAlarm, R"({"memberID":-0})", ""},
    {kAlarm, R"({"memberID":1e19})", "memberID: 10000000000000000000"},
    {kAlarm, R"({"memberID":"1e1"})", "memberID: 10"},
    {kTxn, R"({"compare":[{"result":"EQUAL","target":"VALUE","key":"YQ==","value":"Yg=="}],"success":[{"requestPut":{"key":"YQ==","value":"Yg=="}}],"failure":[{"request_range":{"key":"YQ=="}}]})", R"(compare { target: VALUE key: "a" value: "b" } success { request_put { key: "a" value: "b" } } failure { request_range { key: "a" } })"},
    {kTxn, R"({"success":[{"requestPut":{"key":"YQ=="},"requestRange":{"key":"YQ=="}}]})", R"(!proto: (line 1:42): error parsing "requestRange", oneof etcdserverpb.RequestOp.request is already set)"},
    {kTxn, R"({"success":[{"requestPut":null,"requestRange":{"key":"YQ=="}}]})", R"(success { request_range { key: "a" } })"},
    {kTxn, R"({"success":[{"requestPut":{}}]})", "success { request_put { } }"},
    {kTxn, R"({"success":[null]})", "!proto: syntax error (line 1:13): unexpected token null"},
    {kTxn, R"({"success":{}})", "!proto: syntax error (line 1:12): unexpected token {"},
    {kTxn, R"({"success":[]})", ""},
    {kTxn, R"({"success":[{}]})", "success { }"},
    {kTxn, R"({"compare":[{"version":0}]})", "compare { version: 0 }"},
    {kTxn, R"({"compare":[{"version":"1","mod_revision":"2"}]})", R"(!proto: (line 1:28): error parsing "mod_revision", oneof etcdserverpb.Compare.target_union is already set)"},
    {kTxn, R"({"compare":[{"version":null,"value":""}]})", R"(compare { value: "" })"},
    {kTxn, R"({"compare":[{"rangeEnd":"YQ==","createRevision":5}]})", R"(compare { create_revision: 5 range_end: "a" })"},
    {kTxn, R"({"success":[{"request_txn":{"success":[{"request_txn":{}}]}}]})", "success { request_txn { success { request_txn { } } } }"},
    {kWatch, R"({"create_request":{"key":"YQ==","filters":["NOPUT","NODELETE",1,"NOPE"]}})", R"(create_request { key: "a" filters: NOPUT filters: NODELETE filters: NODELETE })"},
    {kWatch, R"({"createRequest":{"startRevision":"3","prevKv":true,"watchId":1,"progressNotify":true}})", "create_request { start_revision: 3 progress_notify: true prev_kv: true watch_id: 1 }"},
    {kWatch, R"({"create_request":{"filters":"NOPUT"}})", R"(!proto: syntax error (line 1:30): unexpected token "NOPUT")"},
    {kWatch, R"({"cancel_request":{"watch_id":1}})", "cancel_request { watch_id: 1 }"},
    {kWatch, R"({"progress_request":{}})", "progress_request { }"},
    {kRange, R"({"nope":1e5,"a":tru})", "!invalid character '}' in literal true (expecting 'e')"},
    {kRange, R"({"nope":01})", "!invalid character '1' after object key:value pair"},
    {kRange, R"({"nope":"\ud83d"})", "!proto: unexpected EOF"},
    {kRange, R"({"nope":1.})", "!invalid character '}' after decimal point in numeric literal"},
    {kRange, R"({"nope":-})", "!invalid character '}' in numeric literal"},
};
// clang-format on

/// Decodes the body of a unary call as the gateway does.
absl::StatusOr<std::string> Take(const google::protobuf::Descriptor& type, std::string_view body) {
  JsonSplitter splitter(1 << 20);
  splitter.Feed(body);
  absl::StatusOr<std::optional<std::string>> object = splitter.Next();
  if (!object.ok()) return object.status();
  if (object->has_value()) return JsonToMessage(type, **object);
  if (absl::Status status = splitter.CheckEnd(); !status.ok()) return status;
  return std::string();
}

TEST(ApiGatewayJson, IsTakenAndRefusedAsByEtcd) {
  for (const Row& row : kRows) {
    const absl::StatusOr<std::string> taken = Take(*row.type(), row.body);
    std::string text;
    if (taken.ok()) {
      const std::unique_ptr<google::protobuf::Message> message(
          google::protobuf::MessageFactory::generated_factory()->GetPrototype(row.type())->New());
      ASSERT_TRUE(message->ParseFromString(*taken));
      text = message->ShortDebugString();
    } else {
      EXPECT_EQ(taken.status().code(), absl::StatusCode::kInvalidArgument);
      text = "!" + std::string(taken.status().message());
    }
    EXPECT_EQ(text, row.message) << row.type()->name() << " " << row.body;
  }
}

TEST(ApiGatewayJson, AnErrorShowsLittleOfALongValue) {
  const std::string error(
      Take(*kRange(), "{\"limit\":\"" + std::string(100'000, 'x') + "\"}").status().message());
  EXPECT_TRUE(error.starts_with("proto: (line 1:10): invalid value for int64 field limit: \"xxx"));
  EXPECT_LT(error.size(), 300u);
}

}  // namespace
}  // namespace kvorum::api_gateway
