{{- include "kvorum.defaults" . }}
{{/* A flag and its variable do not go together. */}}
{{- define "kvorum.foundsOnce" }}
{{- if and .Values.foundOnce (not (contains "initial-cluster-state" (join " " .Values.extraArgs))) }}yes{{ end }}
{{- end }}

{{- define "kvorum.jobPod" -}}
metadata:
  labels: {{ merge (include "kvorum.jobSelector" .root | fromYaml) .root.Values.commonLabels | toJson }}
spec:
  restartPolicy: {{ .restart }}
  serviceAccountName: {{ .account }}
  {{- include "kvorum.placement" .root | nindent 2 }}
  affinity: {{ pick .root.Values.affinity "nodeAffinity" | toJson }}
  containers:
    - name: kvorumctl
      {{- include "kvorum.container" .root | nindent 6 }}
      command: {{ concat (list "kvorumctl" "pod") .words | toJson }}
      resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {cpu: 500m, memory: 128Mi}}
{{- end }}

{{- $name := include "kvorum.name" . }}
{{- $pods := list }}
{{- range untilStep (sub .Values.members 1 | int) 7 1 }}
  {{- $pods = append $pods (printf "%s-%d.%s." $name . (include "kvorum.members" $)) }}
{{- end }}
{{- $check := include "kvorum.jobPod" (dict "root" . "restart" "Never" "account" $name "words" (prepend $pods "check-rollback")) }}
# A rollback renders no template, so the checks of an upgrade do not see it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ trunc 45 $name }}-rollback-{{ sha256sum $check | trunc 8 }}
  {{ include "kvorum.metadata" (list . (dict "helm.sh/hook" "pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed")) }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600
  template:
    {{- $check | nindent 4 }}

{{- if include "kvorum.foundsOnce" . }}
{{- $founded := print $name "-founded" }}
{{- $pod := include "kvorum.jobPod" (dict "root" . "restart" "OnFailure" "account" $founded "words" (list "note-founding" $name $founded)) }}
---
# The job fills it when the cluster runs. Pods that have lost all their volumes then know that there was one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $founded }}
  {{ include "kvorum.metadata" (list . dict) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A job cannot be changed, and an upgrade with --force empties the ConfigMap. */}}
  name: {{ trunc 45 $name }}-founded-{{ print $pod .Release.Revision | sha256sum | trunc 8 }}
  {{ include "kvorum.metadata" (list . dict) }}
spec:
  backoffLimit: 1000
  template:
    {{- $pod | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $founded }}
  {{ include "kvorum.metadata" (list . dict) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $founded }}
  {{ include "kvorum.metadata" (list . dict) }}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $founded }}], verbs: [patch]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $founded }}
  {{ include "kvorum.metadata" (list . dict) }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $founded }}}
subjects:
  - {kind: ServiceAccount, name: {{ $founded }}, namespace: {{ .Release.Namespace }}}
{{- end }}
