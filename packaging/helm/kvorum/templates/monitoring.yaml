{{- include "kvorum.defaults" . }}
{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "kvorum.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (include "kvorum.selector" . | fromYaml) .Values.monitoring.labels (include "kvorum.labels" . | fromJson) | toJson }}
  annotations: {{ toJson .Values.commonAnnotations }}
spec:
  selector:
    matchLabels: {{ include "kvorum.selector" . }}
  podMetricsEndpoints:
    - port: metrics
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
{{- /* The operator names a PodMonitor's job like this. Each rule is limited to that job, so that releases do not repeat each other's alerts. */}}
{{- $job := printf "%s/%s" .Release.Namespace (include "kvorum.name" .) }}
{{- $alerts := .Files.Get "files/alerts.yml" | replace `job=~".*(kvorum|etcd).*"` (printf `job="%s"` $job) | fromYaml }}
{{- range $alerts.groups }}
  {{- range .rules }}
    {{- $_ := set . "expr" (printf `(%s) and on (job) label_replace(vector(1), "job", "%s", "", "")` (trim .expr) $job) }}
  {{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kvorum.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (include "kvorum.selector" . | fromYaml) .Values.monitoring.labels (include "kvorum.labels" . | fromJson) | toJson }}
  annotations: {{ toJson .Values.commonAnnotations }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
