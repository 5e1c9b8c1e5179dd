{{- include "kvorum.defaults" . }}
{{- $name := include "kvorum.name" . }}
{{- $pod := include "kvorum.pod" . }}
{{- $step := dict "root" . "sum" (sha256sum $pod) "live" (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- include "kvorum.checkValues" . }}
{{- include "kvorum.checkStorage" $step }}
{{- include "kvorum.checkAuthorities" $step }}
{{- include "kvorum.checkPeerSecret" $step }}
{{- include "kvorum.checkMajority" $step }}

{{- $members := int .Values.members }}
# Read at each start. A cluster is founded only if all of these are empty.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-members
  {{ include "kvorum.metadata" (list . (dict "kvorum/budgets-request" (include "kvorum.budgetsRequest" .))) }}
data:
  {{- range until 7 }}
  pod-{{ . }}: {{ printf "%s-%d" $name (min . (sub $members 1)) | b64enc }}
  {{- end }}
  voters: {{ eq $members 1 | ternary "1" "0" | b64enc }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{ include "kvorum.metadata" (list . (dict "kvorum/pod" $step.sum)) }}
spec:
  replicas: {{ $members }}
  serviceName: {{ $name }}-members
  podManagementPolicy: Parallel
  minReadySeconds: 3
  updateStrategy:
    type: {{ .Values.updateStrategy }}
    {{- if eq .Values.updateStrategy "RollingUpdate" }}
    rollingUpdate: {partition: 0}
    {{- else }}
    rollingUpdate: null
    {{- end }}
  selector:
    matchLabels: {{ include "kvorum.selector" . }}
  template:
    {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ include "kvorum.storageSize" $step }}
