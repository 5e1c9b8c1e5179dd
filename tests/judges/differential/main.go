// Differential sends one seeded random sequence of requests to a Kvorum member and to an etcd 3.7 member, and
// compares every response. README.md describes the usage.
package main

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// The indexes of everything that exists once for each member.
const (
	kvorum = 0
	etcd   = 1
)

var (
	timeout     = flag.Duration("timeout", time.Minute, "for one request")
	withUsers   = flag.Bool("users", false, "enable authentication, change users and roles, and call as those users")
	withGateway = flag.Bool("gateway", false, "send half of the requests through the JSON gateway")
)

func must(err error) {
	if err != nil {
		fmt.Println("cannot run:", err)
		os.Exit(2)
	}
}

// origin says who sends a request, and how.
type origin struct {
	caller
	json *protojson.MarshalOptions // nil for gRPC
}

type run struct {
	generator
	users
	members [2]*member
	origin  origin // of the current request
	step    int
	streams []*watchStream
	slow    []*slowRead
	allowed int // differences until the run ends
	failed  bool
}

func (r *run) differ(request proto.Message, format string, arguments ...any) {
	fmt.Printf("step %d, revision %d, compacted %d, caller %q, JSON %t: %s\n  request: %s\n", r.step, r.revision, r.compacted,
		r.origin.name, r.origin.json != nil, fmt.Sprintf(format, arguments...), brief(request))
	r.failed = true
	if r.allowed--; r.allowed <= 0 {
		os.Exit(1)
	}
}

// from sends the requests of `do` from another origin.
func (r *run) from(other origin, do func()) {
	before := r.origin
	r.origin = other
	do()
	r.origin = before
}

// asRoot is for the requests that the comparison itself needs.
func (r *run) asRoot(do func()) { r.from(origin{caller: r.root}, do) }

// asAnybody chooses the caller, the protocol, and the faults of the requests that `do` generates.
func (r *run) asAnybody(do func()) {
	chosen := origin{caller: r.someCaller()}
	if *withGateway && r.oneIn(2) {
		if r.isAuthEnabled && r.members[etcd].tls != nil {
			r.avoid(rowCommonName)
		} else {
			chosen.json = &protojson.MarshalOptions{UseProtoNames: r.oneIn(2), UseEnumNumbers: r.oneIn(2), EmitUnpopulated: r.oneIn(4)}
		}
	}
	if r.oneIn(6) {
		r.faults = pick(&r.generator, stateFaults, allFaults)
	}
	r.needsPermissions = r.isAuthEnabled && chosen.name != rootName
	r.from(chosen, do)
	r.faults, r.needsPermissions = noFaults, false
}

type action struct {
	weight int
	do     func()
}

func (r *run) doOneOf(actions ...action) {
	total := 0
	for _, action := range actions {
		total += action.weight
	}
	chosen := r.IntN(total)
	for _, action := range actions {
		if chosen -= action.weight; chosen < 0 {
			action.do()
			return
		}
	}
}

func weightIf(condition bool, weight int) int {
	if condition {
		return weight
	}
	return 0
}

// someRequest sends a request that may fail without consequences for the comparison.
func (r *run) someRequest() {
	r.asAnybody(func() {
		r.doOneOf(
			action{160, func() { r.put(r.newLonePut()) }},
			action{35, func() { r.delete(r.newDelete()) }},
			action{170, func() { r.txn(r.newTxn()) }},
			action{340, func() { r.get(r.newRange()) }},
			action{70, func() { r.getStream(r.newStreamedRange()) }},
			action{50, r.leaseRequest},
			action{15, r.shortWatch},
			action{10, r.maintenanceRequest},
			action{weightIf(*withUsers, 250), r.authRequest})
	})
}

func (r *run) oneStep() {
	r.asRoot(func() {
		r.doOneOf(
			action{850, r.someRequest},
			action{r.fillWeight, func() { r.txn(r.newFill()) }},
			action{12, r.beginSlowRead},
			action{40, r.changeWatchers},
			action{4, r.compareWatchers},
			action{5, r.compareDivision},
			action{8, r.compact},
			action{3, r.requestsDuringAlarm},
			action{weightIf(*withUsers && r.isAuthEnabled, 1), r.disableAuth},
			action{weightIf(*withUsers && !r.isAuthEnabled, 30), r.enableAuth})
		r.advanceSlowReads(false)
	})
}

func everything() *pb.RangeRequest { return &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}} }

func (r *run) begin() {
	r.get(everything())
	r.compacted = r.findCompacted()
	r.firstRevision = r.revision
	r.renewAllLeases()
	for filled := 0; filled < r.keys*2/3; filled += r.fillKeys {
		r.txn(r.newFill())
	}
	r.openWatchStreams()
	if *withUsers {
		r.addUsers()
	}
}

// end compares the whole state, and leaves authentication disabled for the next run.
func (r *run) end() {
	// A short run may not have drawn these rare steps.
	r.get(&pb.RangeRequest{})
	r.beginSlowRead()
	r.compareDivision()
	r.compareFragments()
	r.advanceSlowReads(true)
	r.closeWatchStreams()
	r.get(everything())
	exact[pb.HashKVResponse](r, pb.Maintenance_HashKV_FullMethodName, &pb.HashKVRequest{Revision: r.revision})
	r.compareUsers()
	exact[pb.AuthDisableResponse](r, pb.Auth_AuthDisable_FullMethodName, &pb.AuthDisableRequest{})
}

func main() {
	addresses := [2]*string{
		flag.String("kvorum", "127.0.0.1:2379", "Kvorum's client address"),
		flag.String("etcd", "127.0.0.1:12379", "etcd's client address")}
	certificates := [2]*string{
		flag.String("kvorum-tls", "", "a folder with ca.pem, client.pem and client.key for Kvorum"),
		flag.String("etcd-tls", "", "the same for etcd")}
	seed := flag.Uint64("seed", 1, "of the requests")
	steps := flag.Int("steps", 5000, "how many requests")
	name := flag.String("profile", "dense", fmt.Sprint("one of ", slices.Sorted(maps.Keys(profiles))))
	allowed := flag.Int("differences", 1, "end after so many")
	listsRows := flag.Bool("rows", false, "only print the rows of docs/reference/etcd-differences.md that the program relies on")
	flag.Parse()
	if *listsRows {
		printRows()
		return
	}
	if profiles[*name].keys == 0 {
		must(fmt.Errorf("no profile %q", *name))
	}
	r := &run{generator: newGenerator(rand.New(rand.NewPCG(*seed, 0)), profiles[*name]), users: newUsers(), allowed: *allowed}
	for side := range r.members {
		r.members[side] = connect(side, *addresses[side], *certificates[side])
	}
	r.begin()
	for ; r.step < *steps; r.step++ {
		r.oneStep()
	}
	r.asRoot(r.end)
	fmt.Printf("profile %s, seed %d: %d steps, revision %d\n", *name, *seed, r.step, r.revision)
	for _, what := range slices.Sorted(maps.Keys(r.counts)) {
		fmt.Printf("%10d %s\n", r.counts[what], what)
	}
	if r.failed {
		os.Exit(1)
	}
}
