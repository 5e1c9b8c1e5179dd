package main

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

func (r *run) maintenanceRequest() {
	r.doOneOf(
		// These two responses describe the member, so only the errors are compared.
		action{1, func() { unary[pb.StatusResponse](r, pb.Maintenance_Status_FullMethodName, &pb.StatusRequest{}) }},
		action{1, func() {
			unary[pb.MemberListResponse](r, pb.Cluster_MemberList_FullMethodName, &pb.MemberListRequest{Linearizable: r.oneIn(2)})
		}},
		action{1, func() { r.alarm(pb.AlarmRequest_GET, pb.AlarmType(r.IntN(3))) }},
		action{1, func() { r.alarm(pb.AlarmRequest_ACTIVATE, pb.AlarmType_NONE) }},
		action{1, func() {
			exact[pb.HashKVResponse](r, pb.Maintenance_HashKV_FullMethodName, &pb.HashKVRequest{Revision: r.revision + 1})
		}},
		// No watcher loses events by such a compaction.
		action{2, func() { r.compactTo(pick(&r.generator, -1, 0, r.compacted, r.revision+1)) }})
}

// alarm sends a request for the alarms of each member itself.
func (r *run) alarm(action pb.AlarmRequest_AlarmAction, kind pb.AlarmType) {
	const method = pb.Maintenance_Alarm_FullMethodName
	request := &pb.AlarmRequest{Action: action, Alarm: kind}
	responses, ok := both(r, method, request, func(ctx context.Context, m *member) (*pb.AlarmResponse, error) {
		response := &pb.AlarmResponse{}
		err := r.invoke(ctx, m, method, &pb.AlarmRequest{Action: action, Alarm: kind, MemberID: m.header.MemberId}, response)
		for _, alarm := range response.Alarms {
			alarm.MemberID ^= m.header.MemberId
		}
		return response, err
	})
	if ok {
		anonymise(r, responses)
		expectEqual(r, method, request, responses)
	}
}

// requestsDuringAlarm lets an alarm's error compete with the requests' own errors.
func (r *run) requestsDuringAlarm() {
	kind := pick(&r.generator, pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT)
	r.alarm(pb.AlarmRequest_ACTIVATE, kind)
	for range 25 {
		r.someRequest()
	}
	r.alarm(pb.AlarmRequest_DEACTIVATE, kind)
}
