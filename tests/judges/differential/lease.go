package main

import (
	"bytes"
	"cmp"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

const maxLeaseTTL = 9_000_000_000

func (r *run) leaseRequest() {
	id := r.leaseID()
	r.doOneOf(
		action{6, func() {
			request := &pb.LeaseGrantRequest{ID: id, TTL: pick[int64](&r.generator, 100_000, 200_000)} // no lease expires
			if r.isFaulty() {
				request.TTL = maxLeaseTTL + 1
			}
			exact[pb.LeaseGrantResponse](r, pb.Lease_LeaseGrant_FullMethodName, request)
		}},
		action{2, func() {
			exact[pb.LeaseRevokeResponse](r, pb.Lease_LeaseRevoke_FullMethodName, &pb.LeaseRevokeRequest{ID: id})
		}},
		action{3, func() { r.timeToLive(id) }},
		action{2, func() { r.renew(id) }},
		action{1, r.listLeases})
}

func (r *run) timeToLive(id int64) {
	const method = pb.Lease_LeaseTimeToLive_FullMethodName
	request := &pb.LeaseTimeToLiveRequest{ID: id, Keys: !r.oneIn(4)}
	if responses, ok := unary[pb.LeaseTimeToLiveResponse](r, method, request); ok {
		for _, response := range responses {
			response.TTL = min(response.TTL, 1)           // depends on the time
			slices.SortFunc(response.Keys, bytes.Compare) // etcd's order is random
		}
		expectEqual(r, method, request, responses)
	}
}

func (r *run) renew(id int64) {
	const method = pb.Lease_LeaseKeepAlive_FullMethodName
	request := &pb.LeaseKeepAliveRequest{ID: id}
	streams, cancel := r.shortStreams(method, request)
	defer cancel()
	nextResponses[pb.LeaseKeepAliveResponse](r, method, request, streams)
}

// renewAllLeases makes the order of expiry independent of restarts before this run.
func (r *run) renewAllLeases() {
	for id := range int64(leaseIDs) {
		r.renew(id + 1)
	}
}

func (r *run) listLeases() {
	const method = pb.Lease_LeaseLeases_FullMethodName
	request := &pb.LeaseLeasesRequest{}
	if responses, ok := unary[pb.LeaseLeasesResponse](r, method, request); ok {
		if !r.members[etcd].isLeader { // the order is that of expiry on etcd's leader, and random on a follower
			for _, response := range responses {
				slices.SortFunc(response.Leases, func(a, b *pb.LeaseStatus) int { return cmp.Compare(a.ID, b.ID) })
			}
		}
		expectEqual(r, method, request, responses)
	}
}
